package replicas

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/highwater-io/highwater/internal/node/logdir"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
)

// KeptEpochFile is the file in the data directory that holds the broker epoch and the host's boot id.
const KeptEpochFile = "broker-epoch"

// keptEpoch distinguishes a process crash from a host crash. A killed process loses no writes, because the page cache
// survives. A host crash loses unflushed writes, which may have been acknowledged.
//
// The node reports its previous broker epoch to the controller only if nothing was lost since (KIP-966): after a clean
// shutdown, within the same boot of the host, or if all acknowledged records were flushed (see checkFlushed). Any
// doubt, such as an unreadable file, counts as a loss.
type keptEpoch struct {
	dir    *logdir.Dir
	bootID string // empty if unknown, in which case no epoch is stored
	logger *slog.Logger

	// lost is set once this process may have lost records: see forget.
	lost atomic.Bool

	mu      sync.Mutex
	epoch   int64 // in the file, or -1 if it has no valid one
	flushed bool  // in the file

	// ends are the log end offsets at the previous checkFlushed.
	ends map[*Replica]ident.Offset
}

type keptEpochFile struct {
	Version     int    `json:"version"`
	BrokerEpoch int64  `json:"brokerEpoch"`
	BootID      string `json:"bootId"`
	// Flushed is set if every replica flushes before it acknowledges, and has flushed its log since that took effect. Its key
	// differs from that of releases without the flush journal, which would not replay it after a rollback.
	Flushed bool `json:"journaled,omitempty"`
	// LegacyFlushed is Flushed as those releases write it.
	LegacyFlushed bool `json:"flushed,omitempty"`
}

// openKeptEpoch reads the host's boot id. Without it, every crash counts as a host crash.
func openKeptEpoch(dir *logdir.Dir, bootIDFile string, logger *slog.Logger) *keptEpoch {
	k := &keptEpoch{dir: dir, logger: logger, epoch: -1}
	id, err := ReadBootID(bootIDFile)
	if err != nil {
		logger.Warn("failed to read the host's boot id; flush: Auto will assume that all brokers share this host, "+
			"and every crash will count as a host crash, "+
			"leaving this node's replicas ineligible for leadership until they catch up; check --boot-id-file",
			"file", bootIDFile, "error", err)
	}
	k.bootID = id
	return k
}

func (k *keptEpoch) file() string { return filepath.Join(k.dir.Path(), KeptEpochFile) }

// maxBootIDBytes exceeds the size of any boot id.
const maxBootIDBytes = 256

// ReadBootID returns the content of the file with the host's boot id.
func ReadBootID(file string) (string, error) {
	if file == "" {
		return "", errors.New("no file is configured")
	}
	data, err := os.ReadFile(file)
	if err != nil {
		return "", err
	}
	id := strings.TrimSpace(string(data))
	if id == "" || len(id) > maxBootIDBytes {
		return "", fmt.Errorf("invalid boot id of %d bytes", len(id))
	}
	return id, nil
}

// read returns the stored broker epoch, or -1 if records may have been lost since its registration.
func (k *keptEpoch) read() int64 {
	data, err := vfs.ReadFile(k.dir.Unguarded(), k.file())
	var kept keptEpochFile
	switch {
	case errors.Is(err, fs.ErrNotExist) || k.bootID == "":
		return -1
	case err == nil:
		err = json.Unmarshal(data, &kept)
	}
	switch {
	case err != nil:
		k.logger.Warn("failed to read the broker epoch file; assuming a host crash that may have lost records",
			"file", KeptEpochFile, "error", err)
		return -1
	case kept.Version != 0 || kept.BootID != k.bootID && !kept.Flushed && !kept.LegacyFlushed:
		return -1
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.epoch, k.flushed = kept.BrokerEpoch, kept.Flushed
	return kept.BrokerEpoch
}

// keep stores an epoch. If that fails, the next crash merely counts as a host crash.
func (k *keptEpoch) keep(brokerEpoch int64) {
	if k.bootID == "" || brokerEpoch < 0 {
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if !k.lost.Load() {
		k.write(brokerEpoch, k.flushed)
	}
}

// write is called with the mutex held. It updates the fields only if the file was written.
func (k *keptEpoch) write(epoch int64, flushed bool) {
	data, err := json.Marshal(keptEpochFile{BrokerEpoch: epoch, BootID: k.bootID, Flushed: flushed})
	var disk vfs.FS = k.dir
	if failure := k.dir.Offline(); failure != nil && !failure.MayHaveLostWrites() {
		disk = k.dir.Unguarded() // a full disk's reserve has room for it, so the node stays eligible after a restart
	}
	if err == nil {
		err = vfs.WriteFileAtomic(disk, k.file(), data)
	}
	if err != nil {
		k.logger.Warn("failed to write the broker epoch file; the next crash may count as a host crash",
			"file", KeptEpochFile, "error", err)
		return
	}
	k.epoch, k.flushed = epoch, flushed
}

// unflushed clears the file's Flushed. It must be called before a replica acknowledges unflushed records.
func (k *keptEpoch) unflushed() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.ends = nil
	if !k.flushed {
		return
	}
	k.write(k.epoch, false)
	if k.flushed { // the write failed and took the directory offline, so remove the outdated file
		k.flushed = false
		k.remove()
	}
}

// checkFlushed records in the file that a power loss cannot lose acknowledged records. That holds once every replica
// flushes before it acknowledges and has flushed what its log held at the previous call. steady reports whether the epoch is current
// and all logs are open. applier.mu is held, so no replica is added, removed or reconfigured meanwhile.
func (k *keptEpoch) checkFlushed(hosted *hostedReplicas, steady func(epoch int64) bool, flushAlways func() bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.flushed || k.epoch < 0 || !steady(k.epoch) || k.dir.Offline() != nil {
		return
	}
	if !flushAlways() {
		k.ends = nil
		return
	}
	ends, flushed := map[*Replica]ident.Offset{}, k.ends != nil
	hosted.each(func(r *Replica) {
		r.mu.Lock()
		defer r.mu.Unlock()
		l := r.partition.Log()
		end, known := k.ends[r]
		flushed = flushed && known && !r.closed && l.FlushedOffset() >= end
		ends[r] = l.EndOffset()
	})
	k.ends = ends
	if flushed {
		k.ends = nil
		k.write(k.epoch, true)
	}
}

// forget is for a failed disk, which may have lost writes even without a host crash.
func (k *keptEpoch) forget() {
	k.lost.Store(true)
	k.mu.Lock()
	defer k.mu.Unlock()
	k.epoch, k.flushed = -1, false
	k.remove()
}

// remove is called with the mutex held. It bypasses the log directory, which rejects all writes once it is offline.
func (k *keptEpoch) remove() {
	err := k.dir.Unguarded().Remove(k.file())
	if err == nil {
		err = k.dir.Unguarded().SyncDir(k.dir.Path())
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		k.logger.Error("failed to remove the broker epoch file; "+
			"a restart may not detect lost records, so check the disk before restarting this node",
			"file", KeptEpochFile, "error", err)
	}
}
