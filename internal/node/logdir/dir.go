package logdir

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/highwater-io/highwater/internal/node/facts"
	"github.com/highwater-io/highwater/internal/node/fdcache"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// Dir is a data or metadata directory, and the vfs.FS through which it is accessed. It goes offline at the first I/O
// failure and rejects all later writes, so that no fsync, checkpoint or clean shutdown marker can vouch for data that
// may be lost. A Dir never comes back online: the node opens a new one and recovers its logs.
type Dir struct {
	under vfs.FS
	path  string

	failure atomic.Pointer[Failure]
	down    chan struct{} // closed when the directory is offline

	minFreeBytes int64   // the reserve, or 0
	ballast      ballast // of the node's data directory
	full         atomic.Pointer[Failure]
	filled       chan struct{} // closed when the directory is full
	room         atomic.Int64  // bytes that may be written before the free space is queried again
	roomLock     sync.Mutex

	rewriting atomic.Int64

	read atomic.Int64
}

// BytesRead counts the bytes read from the directory's files, except with sendfile.
func (d *Dir) BytesRead() int64 { return d.read.Load() }

// Unguarded returns the underlying file system, which accepts writes while the directory is offline.
func (d *Dir) Unguarded() vfs.FS { return d.under }

// Path returns the directory's path.
func (d *Dir) Path() string { return d.path }

// Down returns a channel that is closed when the directory goes offline.
func (d *Dir) Down() <-chan struct{} { return d.down }

// Failure is the error that took a directory offline or made it full.
type Failure struct {
	Dir    string
	Reason string // nodeapi.DiskFull, ReadOnly, IOError or Unreadable
	Err    error
	Since  time.Time
}

// New returns an online directory that admits records while its volume has minFreeBytes free.
func New(under vfs.FS, path string, minFreeBytes int64) *Dir {
	return &Dir{under: under, path: path, minFreeBytes: minFreeBytes, down: make(chan struct{}), filled: make(chan struct{})}
}

// NewCached is New for a directory whose files take their descriptors from a cache. A sync that fails when the cache
// evicts a file takes the directory offline like any other.
func NewCached(descriptors *fdcache.Cache, under vfs.FS, path string, minFreeBytes int64) *Dir {
	d := New(nil, path, minFreeBytes)
	d.under = descriptors.Wrap(under, func(err error) { _ = d.check(vfs.OpSync, err) })
	return d
}

// Offline returns why the directory is offline, or nil if it is online.
func (d *Dir) Offline() *Failure { return d.failure.Load() }

// Inherit takes the directory offline with a failure from an earlier incarnation in this process.
func (d *Dir) Inherit(f *Failure) {
	if d.failure.CompareAndSwap(nil, f) {
		close(d.down)
	}
}

// Fail takes the directory offline and returns err. Only the first failure is kept. op is a vfs operation, or empty if
// unknown.
func (d *Dir) Fail(op string, err error) error {
	d.Inherit(&Failure{Dir: d.path, Reason: offlineReason(op, err), Err: err, Since: time.Now()})
	return err
}

// offlineReason tells from the operation and its error what kind of failure it is. A sync that failed is one of the
// disk whatever the error: pages that could not be written count as clean afterwards, so also "no space left" means
// that records are gone that were taken for written (thin volumes, NFS).
func offlineReason(op string, err error) string {
	var path *fs.PathError
	if op == "" && errors.As(err, &path) {
		op = path.Op
	}
	switch {
	case op == vfs.OpSync || op == vfs.OpSyncDir || op == vfs.OpBack || op == vfs.OpClose:
		return nodeapi.IOError
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return nodeapi.DiskFull
	case errors.Is(err, syscall.EROFS):
		return nodeapi.ReadOnly
	case errors.Is(err, syscall.EIO):
		return nodeapi.IOError
	case op == vfs.OpWrite, op == vfs.OpTruncate, op == vfs.OpCreate, op == vfs.OpRename, op == vfs.OpRemove, op == vfs.OpMkdir:
		return nodeapi.IOError
	}
	return nodeapi.Unreadable
}

// comesBack says whether the directory can be used again without anybody's word once a probe succeeds. After an
// I/O error it can't: what a start would read from the page cache may not be on the disk.
func (f *Failure) comesBack() bool {
	return f.Reason == nodeapi.DiskFull || f.Reason == nodeapi.ReadOnly
}

// MayHaveLostWrites reports whether unsynced writes may never reach the disk. That includes a read-only file system,
// which is usually the result of an error (errors=remount-ro).
func (f *Failure) MayHaveLostWrites() bool { return f.Reason != nodeapi.DiskFull }

// Error says what failed and what to do about it.
func (f *Failure) Error() string {
	return fmt.Sprintf("%s is offline (%s): %v; %s", f.Dir, f.Reason, f.Err, f.remedy())
}

// Redacted is Error without the cause, whose path can name a topic.
func (f *Failure) Redacted() string {
	return fmt.Sprintf("%s is offline (%s); %s", f.Dir, f.Reason, f.remedy())
}

func (f *Failure) Unwrap() error { return f.Err }

func (f *Failure) remedy() string {
	if errors.Is(f.Err, log.ErrLaterVersion) {
		return "run the version that wrote it, or a newer one; no data was modified"
	}
	switch f.Reason {
	case nodeapi.DiskFull:
		return "expand the volume or reassign partitions; lowering retention and deleting records or topics also free space, but permanently destroy records; the node recovers automatically once there is free space"
	case nodeapi.ReadOnly:
		return "make the volume writable again; the node then recovers automatically"
	case nodeapi.IOError:
		return "check the disk: unsynced writes may be lost even if they are still readable from the page cache; restart the node on this disk only if you are sure that no writes were lost; " + volumeReplacementLoss
	}
	return "check the volume and restart the node once it is readable; " + volumeReplacementLoss
}

// ReportOffline logs a failure and publishes it to the operator.
func ReportOffline(logger *slog.Logger, facts *facts.Stream, self ident.NodeID, failure *Failure) {
	logger.Error("a directory is offline", "dir", failure.Dir, "reason", failure.Reason, "error", failure.Err, "do", failure.remedy())
	facts.Add(nodeapi.Fact{
		Kind: nodeapi.LogDirOffline, Time: failure.Since.UTC(), Index: -1, Replica: self,
		Reason: failure.Reason, Message: failure.Error(),
	})
}

// ErrReopen stops an incarnation so that the node restarts in the same process: its data directory is usable again, or
// holds fewer records than its registration claimed.
var ErrReopen = errors.New("the node is restarting to reopen its data directory")
