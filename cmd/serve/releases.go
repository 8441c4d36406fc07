package serve

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/actors/durable"
	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/pebblestore"
)

const (
	// releaseTimeout is how long a purge waits until deleted streams have released their parts.
	releaseTimeout = 2 * time.Minute
	releasePoll    = 250 * time.Millisecond
)

// awaitReleases waits until the durable streams that were deleted before have told the rooms with their
// parts and their entries in the directory. Until then, such a room has an alarm but no state.
func awaitReleases(ctx context.Context, store *pebblestore.Store) error {
	var waiting []persistence.RoomKey
	for began, first := time.Now(), true; ; first = false {
		var left []persistence.RoomKey
		var failed error
		err := store.Alarms(time.Now().Add(time.Minute).UnixMilli(), func(room persistence.RoomKey, _ int64) bool {
			if room.Kind != durable.KindName || strings.HasPrefix(room.Name, "~~") || !first && !slices.Contains(waiting, room) {
				return true
			}
			failed = store.Sizes(pebblestore.SizeQuery{From: room, Item: durable.StateItem}, func(s pebblestore.RoomSize) bool {
				if s.Room == room && s.Item == nil {
					left = append(left, room)
				}
				return false
			})
			return failed == nil && len(left) < maxReleasing
		})
		if err = cmp.Or(err, failed); err != nil || len(left) == 0 && len(waiting) < maxReleasing {
			return err
		}
		if time.Since(began) > releaseTimeout {
			return fmt.Errorf("%d deleted streams have not released their data yet", len(left))
		}
		if len(left) == 0 { // there were more than the list holds
			return awaitReleases(ctx, store)
		}
		if !next(ctx.Done(), time.After(releasePoll)) {
			return ctx.Err()
		}
		if first {
			waiting = left
		}
	}
}

// maxReleasing is how many streams awaitReleases waits for at a time.
const maxReleasing = 1000
