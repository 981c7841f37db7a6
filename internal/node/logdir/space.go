package logdir

import (
	"fmt"
	"math"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// The default reserve is a share of the volume, up to a limit.
const (
	reserveShare    = 20
	maxReserveBytes = 256 << 20
)

// reserveBytes returns the reserve of a directory's volume. A negative configured value selects the default.
func reserveBytes(fsys vfs.FS, dir string, configured int64) int64 {
	if configured >= 0 {
		return configured
	}
	space, err := vfs.SpaceOf(fsys, dir)
	if err != nil {
		return 0
	}
	return min(space.TotalBytes/reserveShare, maxReserveBytes)
}

// MinFreeBytes returns the reserve: the free space that records may not use.
func (d *Dir) MinFreeBytes() int64 { return d.minFreeBytes }

// Rewriting counts the bytes that the compactions and splits in progress may still write (log.CleanOptions.Writing).
func (d *Dir) Rewriting() *atomic.Int64 { return &d.rewriting }

// SpareBytes returns the free space that records may use.
func (d *Dir) SpareBytes() int64 {
	if d.Full() != nil {
		return 0
	}
	space, err := d.space()
	if err != nil {
		return UnknownVolumeBytes
	}
	return max(space.FreeBytes-d.minFreeBytes, 0)
}

// Full returns why the directory admits no records, or nil. A full directory is online: the writes that deleting and
// uploading need use the reserve. It stays full for the rest of the incarnation.
func (d *Dir) Full() *Failure { return d.full.Load() }

// Filled returns a channel that is closed when the directory is full.
func (d *Dir) Filled() <-chan struct{} { return d.filled }

// Problem returns why the directory is offline or else full, or nil.
func (d *Dir) Problem() *Failure {
	if failure := d.Offline(); failure != nil {
		return failure
	}
	return d.Full()
}

func (d *Dir) markFull(cause error) {
	if d.full.CompareAndSwap(nil, &Failure{Dir: d.path, Reason: nodeapi.DiskFull, Err: cause, Since: time.Now()}) {
		close(d.filled)
	}
}

// roomRefreshBytes limits how much is written between 2 queries of the free space, because the volume has other writers.
const roomRefreshBytes = 64 << 20

// Admit reports whether n bytes of records may be appended. If they would use the reserve, the directory becomes full.
// It queries the free space only when the previous reading is used up. The write is charged to that reading again, so
// that a reading which was taken in between accounts for it too.
func (d *Dir) Admit(n int) bool {
	if d.Full() != nil {
		return false
	}
	if d.minFreeBytes <= 0 || d.room.Add(-int64(n)) > 0 {
		return true
	}
	d.roomLock.Lock()
	defer d.roomLock.Unlock()
	space, err := d.space()
	if err != nil {
		return true // The write will fail if there is no space.
	}
	left := space.FreeBytes - d.minFreeBytes - int64(n)
	if left < 0 {
		d.markFull(fmt.Errorf("the volume has %d bytes free and %d are reserved (--min-free-bytes): %w", space.FreeBytes, d.minFreeBytes, syscall.ENOSPC))
		return false
	}
	d.room.Store(min(left, roomRefreshBytes))
	return true
}

// RefreshSpace queries the free space, to notice that other writers have filled the volume.
func (d *Dir) RefreshSpace() {
	d.room.Store(0)
	d.Admit(0)
}

func (d *Dir) space() (vfs.Space, error) { return vfs.SpaceOf(d.under, d.path) }

// UnknownVolumeBytes is the size reported for a volume of unknown size. It is too large to lower any default.
const UnknownVolumeBytes = math.MaxInt64

// VolumeBytes returns the size of the directory's file system.
func (d *Dir) VolumeBytes() int64 {
	if space, err := d.space(); err == nil && space.TotalBytes > 0 {
		return space.TotalBytes
	}
	return UnknownVolumeBytes
}
