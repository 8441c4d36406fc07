package durable

import (
	"errors"
	"net/http"
	"strconv"
	"time"

	"github.com/parlor-sse/parlor/actors"
)

// producerMark identifies a request of an idempotent producer.
type producerMark struct {
	ID    string `json:"id"`
	Epoch int64  `json:"epoch"`
	Seq   int64  `json:"seq"`
}

// producer is what a stream remembers of an idempotent producer: its last request, and when that was,
// in Unix milliseconds.
type producer struct {
	producerMark
	Used int64 `json:"used"`
}

// remember stores the last request of a producer.
func (s *state) remember(ctx *actors.Context, p *producerMark) error {
	key := producerPrefix + p.ID
	if _, known := ctx.Storage().Get(key); !known {
		s.Producers++
	}
	return ctx.Storage().PutJSON(key, producer{*p, time.Now().UnixMilli()})
}

// producerRetention is how long a producer is remembered after its last request, at least.
const producerRetention = 7 * 24 * time.Hour

// admit reports whether there is space for a new producer. Once a day, it forgets those that were not
// used for producerRetention.
func (s *state) admit(ctx *actors.Context, limit int) (bool, error) {
	now := time.Now()
	if now.Sub(time.UnixMilli(s.Swept)) >= 24*time.Hour {
		if err := s.sweep(ctx, now.Add(-producerRetention).UnixMilli()); err != nil {
			return false, err
		}
		s.Swept = now.UnixMilli()
	}
	if s.Producers < limit {
		return true, nil
	}
	return false, s.save(ctx)
}

// sweep forgets the producers that were last used before a time, and counts the others.
func (s *state) sweep(ctx *actors.Context, before int64) error {
	items, err := listJSON[producer](ctx, producerPrefix)
	if err != nil {
		return err
	}
	s.Producers = 0
	for _, it := range items {
		if it.value.Used >= before {
			s.Producers++
		} else if _, err := ctx.Storage().Delete(producerPrefix + it.name); err != nil {
			return err
		}
	}
	return nil
}

// maxNumber is the largest number that JavaScript can count to.
const maxNumber = 1<<53 - 1

// producerOf reads the headers of an idempotent producer, or returns nil if there are none.
func producerOf(h http.Header) (*producerMark, error) {
	headers := len(h.Values(headerProducer)) + len(h.Values(headerProducerEpoch)) + len(h.Values(headerProducerSeq))
	if headers == 0 {
		return nil, nil
	}
	p := &producerMark{ID: h.Get(headerProducer)}
	var ok bool
	if p.ID == "" || len(p.ID) > maxProducerID {
		return nil, badHeader(headerProducer, "has to have 1 to "+strconv.Itoa(maxProducerID)+" bytes, together with "+headerProducerEpoch+" and "+headerProducerSeq)
	}
	if p.Epoch, ok = wholeNumber(h.Get(headerProducerEpoch), maxNumber); !ok {
		return nil, badHeader(headerProducerEpoch, "has to be a whole number")
	}
	if p.Seq, ok = wholeNumber(h.Get(headerProducerSeq), maxNumber); !ok {
		return nil, badHeader(headerProducerSeq, "has to be a whole number")
	}
	return p, nil
}

const maxProducerID = 1024

// describe says which request of the producer was accepted last.
func (p *producerMark) describe(h http.Header, seq int64) {
	h.Set(headerProducerEpoch, strconv.FormatInt(p.Epoch, 10))
	h.Set(headerProducerSeq, strconv.FormatInt(seq, 10))
}

// checkProducer reports whether the request is the producer's next one. If it is not, checkProducer has
// written the answer, or returns an error.
func (b *stream) checkProducer(ctx *actors.Context, s *state, p *producerMark, w http.ResponseWriter) (accepted bool, err error) {
	var last producer
	known, err := ctx.Storage().GetJSON(producerPrefix+p.ID, &last)
	if err != nil {
		return false, err
	}
	if !known {
		if admitted, err := s.admit(ctx, b.MaxProducers); !admitted || err != nil {
			return false, errors.Join(err, refuse(w, errProducers))
		}
		last.producerMark = producerMark{Epoch: p.Epoch, Seq: -1}
	}
	h := w.Header()
	switch {
	case p.Epoch < last.Epoch:
		h.Set(headerProducerEpoch, strconv.FormatInt(last.Epoch, 10))
		return false, refuse(w, actors.Refuse(http.StatusForbidden, "old_epoch", "The producer has begun a later epoch."))
	case p.Epoch > last.Epoch && p.Seq != 0:
		return false, badHeader(headerProducerSeq, "has to be 0 for the first request of an epoch")
	case p.Epoch > last.Epoch:
	case p.Seq <= last.Seq:
		p.describe(h, last.Seq)
		s.answer(w, http.StatusNoContent)
		return false, nil
	case p.Seq > last.Seq+1:
		h.Set(headerProducerExpected, strconv.FormatInt(last.Seq+1, 10))
		h.Set(headerProducerReceived, strconv.FormatInt(p.Seq, 10))
		return false, conflict(w, "producer_gap", "An earlier request of this producer is missing.")
	}
	return true, nil
}
