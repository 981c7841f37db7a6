package log

import (
	"errors"
	"fmt"
	"math"

	"github.com/highwater-io/highwater/internal/storage/vfs"
)

// smallFilesBytes covers the blocks that a new segment's indexes and checkpoints occupy, however short they are.
const smallFilesBytes = 32 << 10

// room returns how many bytes a run may write before it has freed any, given those that other runs may still write.
//
// A full disk takes its replicas out of their ISRs, whereas compaction can wait. So a run leaves the reserve, and as much
// as it writes for concurrent appends, up to a twentieth of the volume. On a full volume there are no appends. Runs then
// share half of the free space, and the checkpoints and the metadata log keep the other half.
func (c *Clean) room(others int64) (int64, error) {
	space, err := vfs.SpaceOf(c.fsys, c.dir)
	switch {
	case errors.Is(err, errors.ErrUnsupported):
		return math.MaxInt64, nil
	case err != nil:
		return 0, err
	case c.options.VolumeFull:
		return space.FreeBytes/2 - others - smallFilesBytes, nil
	}
	spare := space.FreeBytes - c.options.MinFreeBytes - others
	return max(spare/2, spare-space.TotalBytes/20), nil
}

// roomNow is room for planning. It reserves nothing.
func (c *Clean) roomNow() (int64, error) { return c.room(c.options.Writing.Load()) }

// reserveRoom sets the limit of a group's file, and reserves the part of it that a copy of size bytes would use.
func (g *cleanedGroup) reserveRoom(size int64) (err error) {
	writing := g.clean.options.Writing
	g.limit, err = g.clean.room(writing.Add(size) - size)
	g.reserved = max(min(size, g.limit), 0)
	writing.Add(g.reserved - size)
	if err != nil {
		return err
	}
	return g.fits(1)
}

func (g *cleanedGroup) releaseRoom() { g.clean.options.Writing.Add(-g.reserved) }

// fits returns a noRoomError unless the group's file may grow to that size.
func (g *cleanedGroup) fits(size int64) error {
	if size > g.limit {
		return noRoomError{g.sources[0].segment, max(g.limit, 0)}
	}
	return nil
}

// noRoomError is ErrNoRoom for the records that remain of a segment.
type noRoomError struct {
	segment *segment
	limit   int64
}

func (e noRoomError) Error() string {
	return fmt.Sprintf("%v: segment %d needs more than the %d bytes that are available", ErrNoRoom, e.segment.base, e.limit)
}

func (noRoomError) Unwrap() error { return ErrNoRoom }
