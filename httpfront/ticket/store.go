package ticket

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/actors"
)

// Keys in a room's storage. Each ticket has one with its digest and one with its deadline. The
// deadline has a fixed number of digits, so that the keys are sorted by time.
const (
	keyTicket   = "ticket/"
	keyDeadline = "deadline/"
	digits      = 16
)

// Maximum number of expired tickets that are removed for each new ticket, and for each alarm.
const (
	expiredPerIssue = 16
	expiredPerAlarm = 512
)

// ticketStore is the list of tickets in a room's storage.
type ticketStore struct {
	count int // stored tickets
}

// load counts the stored tickets.
func (s *ticketStore) load(storage *actors.Storage) error {
	all, err := storage.List(actors.ListOptions{Prefix: keyDeadline})
	s.count = len(all)
	return err
}

// atomically calls do. If do fails, the room's storage is rolled back, and so is the count.
func (s *ticketStore) atomically(do func() error) error {
	before := s.count
	err := do()
	if err != nil {
		s.count = before
	}
	return err
}

// put stores a ticket. If the storage has it already, this is a repeated request, since tickets are
// random.
func (s *ticketStore) put(storage *actors.Storage, digest string, t stored) error {
	if _, ok := storage.Get(keyTicket + digest); ok {
		return nil
	}
	value, err := json.Marshal(t)
	if err != nil {
		return fmt.Errorf("keep a ticket: %w", err)
	}
	if err := storage.PutAll(map[string][]byte{keyTicket + digest: value, deadlineKey(t.Deadline, digest): nil}); err != nil {
		return err
	}
	s.count++
	return nil
}

// get returns a ticket, if there is one.
func (s *ticketStore) get(storage *actors.Storage, digest string) (t stored, ok bool, err error) {
	ok, err = storage.GetJSON(keyTicket+digest, &t)
	return t, ok, err
}

// prolong stores a ticket with a later deadline.
func (s *ticketStore) prolong(storage *actors.Storage, digest string, t stored, deadline time.Time) error {
	if err := s.remove(storage, digest, deadlineKey(t.Deadline, digest)); err != nil {
		return err
	}
	t.Deadline = deadline.UnixMilli()
	return s.put(storage, digest, t)
}

func (s *ticketStore) remove(storage *actors.Storage, digest, deadline string) error {
	if _, err := storage.Delete(keyTicket+digest, deadline); err != nil {
		return err
	}
	s.count--
	return nil
}

// removeExpired removes at most limit expired tickets, the oldest first.
func (s *ticketStore) removeExpired(storage *actors.Storage, now time.Time, limit int) error {
	expired, err := storage.List(actors.ListOptions{
		Prefix: keyDeadline, End: deadlineKey(now.UnixMilli()+1, ""), Limit: limit,
	})
	if err != nil {
		return err
	}
	for _, item := range expired {
		_, digest, _ := parseDeadline(item.Key)
		if err := s.remove(storage, digest, item.Key); err != nil {
			return fmt.Errorf("forget a ticket: %w", err)
		}
	}
	return nil
}

// first returns the earliest deadline, if there are tickets.
func first(storage *actors.Storage) (at time.Time, ok bool, err error) {
	next, err := storage.List(actors.ListOptions{Prefix: keyDeadline, Limit: 1})
	if err != nil || len(next) == 0 {
		return at, false, err
	}
	at, _, ok = parseDeadline(next[0].Key)
	return at, ok, nil
}

func deadlineKey(millis int64, digest string) string {
	return fmt.Sprintf("%s%0*d/%s", keyDeadline, digits, millis, digest)
}

func parseDeadline(key string) (at time.Time, digest string, ok bool) {
	number, digest, ok := strings.Cut(strings.TrimPrefix(key, keyDeadline), "/")
	millis, err := strconv.ParseInt(number, 10, 64)
	return time.UnixMilli(millis), digest, ok && err == nil
}

// answerIfFull answers 503 if err means that the storage is full, and returns any other error.
func answerIfFull(w http.ResponseWriter, err error) error {
	if !errors.Is(err, actors.ErrStorageFull) {
		return err
	}
	w.WriteHeader(http.StatusServiceUnavailable)
	return nil
}
