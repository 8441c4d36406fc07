package backup

import (
	"errors"
	"fmt"
	"hash/crc32"
	"time"

	"github.com/parlor-sse/parlor/persistence"
)

// Format is the number of the format that a Writer writes. It is also the newest format that a
// Reader can read.
const Format = 1

// Header describes a backup.
type Header struct {
	Format  int       `json:"format"`
	Created time.Time `json:"created"`
	Program string    `json:"program,omitempty"` // version of the program that made it
	Node    string    `json:"node,omitempty"`    // name of the node that had the store
	Store   Store     `json:"store"`
	Cluster *Cluster  `json:"cluster,omitempty"` // nil for a single node
}

// NewHeader returns the header of a backup that begins now.
func NewHeader(program, node string) Header {
	return Header{Created: time.Now().UTC().Truncate(time.Millisecond), Program: program, Node: node}
}

// Store describes the store that was copied.
type Store struct {
	Format int              `json:"format"`
	Life   persistence.Life `json:"life"`
	Bytes  uint64           `json:"bytes"` // approximate size on disk
}

// Cluster describes the cluster that the node belonged to.
type Cluster struct {
	ID       string   `json:"id"`
	Replicas int      `json:"replicas"` // number of replicas that each room has at least
	Holders  []string `json:"holders"`  // nodes that hold rooms

	Zones   map[string]string `json:"zones,omitempty"`   // of the holders, if the replicas of each room are in different ones
	Earlier [][]string        `json:"earlier,omitempty"` // the holders of earlier rings, from which rooms are still moving
	Awaited []string          `json:"awaited,omitempty"` // absent nodes that may have the only replicas of some rooms
	Copying bool              `json:"copying,omitempty"` // the node did not have its rooms yet
}

// Damage says what a backup lacks. Each of its rooms that is not named here is whole, unless a remark says
// otherwise.
type Damage struct {
	Rooms   []persistence.RoomKey `json:"rooms,omitempty"`   // their messages or stored values could not all be read
	Remarks []string              `json:"remarks,omitempty"` // sentences about what can't be told room by room
	Unknown bool                  `json:"unknown,omitempty"` // rooms that are not named may be missing, or older than they should be
}

// IsZero reports whether nothing is lacking.
func (d Damage) IsZero() bool { return len(d.Rooms) == 0 && len(d.Remarks) == 0 && !d.Unknown }

// Summary says how much data a backup contains. A Reader compares it with what it has read.
type Summary struct {
	Entries int    `json:"entries"` // number of entries with keys and values
	Keys    uint64 `json:"keys"`
	Bytes   uint64 `json:"bytes"` // total size of all keys and values
}

// Errors of a Reader. They are wrapped in errors that say where the problem is.
var (
	// ErrDamaged is returned for a backup that is damaged or incomplete.
	ErrDamaged = errors.New("the backup is damaged")
	// ErrFormat is returned for a backup that was made by a newer version of the program.
	ErrFormat = errors.New("the backup is of a newer version of the program")
)

const (
	headerName = "parlor-backup.json"
	damageName = "damage.json"
	endName    = "end.json"

	// sumRecord is the PAX record with the checksum of an entry.
	sumRecord = "comment"

	// entryBytes is the approximate size of the keys and values in an entry. maxEntry is the size
	// of the largest entry that a Reader accepts, compressed or not.
	entryBytes = 4 << 20
	maxEntry   = 64 << 20
)

func entryName(n int) string { return fmt.Sprintf("%08d.zst", n) }

func sumOf(content []byte) string {
	return fmt.Sprintf("crc32c %08x", crc32.Checksum(content, crc32.MakeTable(crc32.Castagnoli)))
}
