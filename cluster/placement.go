package cluster

import (
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/parlor-sse/parlor/cluster/agree"
)

// seat is a place in the replica sets of a ring.
type seat struct {
	member *Member // nil if the seat is vacant
	hash   uint64  // of the node's name
	zone   uint64  // hash of its zone; 0 for none
}

func seatOf(m *Member, name, zone string) seat {
	s := seat{member: m, hash: hashName(name)}
	if zone != "" {
		s.zone = hashName(zone) | 1
	}
	return s
}

func hashName(s string) uint64 { return mix(xxhash.Sum64String(s)) }

// mix makes every bit of the result depend on every bit of x (the finalizer of SplitMix64). Without
// it, names that differ in one digit would have similar scores.
func mix(x uint64) uint64 {
	x ^= x >> 30
	x *= 0xbf58476d1ce4e5b9
	x ^= x >> 27
	x *= 0x94d049bb133111eb
	x ^= x >> 31
	return x
}

// hashRoom hashes kind and name separately, so that different pairs never have the same text.
func hashRoom(kind, name string) uint64 {
	return mix(hashName(kind) + xxhash.Sum64String(name))
}

// score returns the score of a seat for a room.
func score(room, seat uint64) uint64 { return mix(room ^ seat) }

// maxReplicas is the maximum size of a replica set.
const maxReplicas = 16

// Owner returns the member that owns the room, or nil if no member has replicas. It is the first
// one in the room's replica set. It does not allocate.
func (r *Ring) Owner(kind, name string) *Member {
	if r.holders == 0 {
		return nil
	}
	if m := next(r.seats, hashRoom(kind, name), nil).member; m != nil {
		return m
	}
	var set [maxReplicas]*Member
	return r.ReplicaSet(set[:0], kind, name, r.replicas)[0]
}

// ReplicaSet appends the room's replica set to dst, the owner first. The room has n seats: those with
// the highest scores, spread over the zones as evenly as possible. A vacant seat stays empty, unless
// a message would then be written to fewer disks. Then the next member stands in. If the ring has
// too few holders, the set has all of them. ReplicaSet allocates only if dst is too small.
func (r *Ring) ReplicaSet(dst []*Member, kind, name string, n int) []*Member {
	if n = min(n, maxReplicas); n < 1 {
		return dst
	}
	room := hashRoom(kind, name)
	var buf [maxReplicas]*seat
	taken := buf[:0]
	for range min(n, len(r.seats)) {
		taken = append(taken, next(r.seats, room, taken))
	}
	taken = slices.DeleteFunc(taken, func(s *seat) bool { return s.member == nil })
	for len(taken) < min(agree.SmallestSet(n), r.holders) {
		taken = append(taken, next(r.seats[:r.holders], room, taken))
	}
	for _, s := range taken {
		dst = append(dst, s.member)
	}
	return dst
}

// next returns the room's next seat: of those whose zone has the fewest seats so far, the one with
// the highest score. There must be one that is not taken.
func next(seats []seat, room uint64, taken []*seat) *seat {
	var best *seat
	var top uint64
	fewest := 0
seats:
	for i := range seats {
		s, inZone := &seats[i], 0
		for _, t := range taken {
			if t == s {
				continue seats
			}
			if s.zone != 0 && t.zone == s.zone {
				inZone++
			}
		}
		if points := score(room, s.hash); best == nil || inZone < fewest || inZone == fewest && points > top {
			best, top, fewest = s, points, inZone
		}
	}
	return best
}

// HomeSet is an earlier name of ReplicaSet.
//
// Deprecated: use [Ring.ReplicaSet].
func (r *Ring) HomeSet(dst []*Member, kind, name string, n int) []*Member {
	return r.ReplicaSet(dst, kind, name, n)
}
