package replicas

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/logdir"
	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/replication"
)

// faultyDisk fails the n-th change with an error, once: what is tried afterwards would succeed, and is noted.
type faultyDisk struct {
	mu     sync.Mutex
	failAt int // from 1 on; 0: never
	err    error

	seen   []string // changes until the one that failed
	failed string
	after  []string // changes that reached the disk though its directory was offline

	dir atomic.Pointer[logdir.Dir] // nil until it is known; no concurrent work runs before then
}

func (d *faultyDisk) hook(op, path string) error {
	// Flushes and maintenance run concurrently, so one may be in progress when the other fails. Only a change that
	// starts after the directory went offline is forbidden, so check that before waiting for the other one.
	dir := d.dir.Load()
	offline := dir == nil || dir.Offline() != nil
	d.mu.Lock()
	defer d.mu.Unlock()
	if !nodetest.MutatingOps[op] || op == vfs.OpMkdir && path == nodetest.DataDir { // which the test makes
		return nil
	}
	what := op + " " + strings.TrimPrefix(path, nodetest.DataDir)
	if d.failed != "" {
		if offline {
			d.after = append(d.after, what)
		}
		return nil
	}
	d.seen = append(d.seen, what)
	if len(d.seen) == d.failAt {
		d.failed = what
		return d.err
	}
	return nil
}

// diskWork has a broker do all that it does on its disk: open, append, roll, flush, checkpoint, retain, follow,
// truncate, remove, close. It returns how many records were acknowledged per partition.
func diskWork(b *testBroker) map[string]int {
	acked := map[string]int{}
	gone := ident.UUID{0: 3, 15: 9}
	write := func(topic string, index int32, id ident.UUID) {
		// Segments below the minimum of segment.bytes keep the runs cheap. Retention restores the topic's size each time.
		if r, ok := b.hosted.get(ident.TopicPartition{Topic: id, Index: index}); ok {
			r.do(func(_ ident.Instant, p *exec.Partition) {
				settings := p.Log().Settings()
				settings.SegmentBytes = 17_500
				if err := p.Log().SetSettings(settings); err != nil {
					b.T.Error(err)
				}
			})
		}
		if p := b.Write(topic, index, id, strings.Repeat("v", 5000)); p.ErrorCode == 0 {
			acked[log.DirName(topic, index)]++
		} else if p.ErrorCode != kerr.KafkaStorageError.Code {
			b.T.Errorf("produce: code %d", p.ErrorCode)
		}
	}
	// Flushes and maintenance run one at a time and only in rest. Otherwise a change could pass the directory's check
	// just before another one fails, and reach the disk after it.
	var turn sync.Mutex
	turn.Lock()
	for _, q := range []*loop.Queue[*Replica]{b.maintenance.queue, b.flusher.direct} {
		do := q.Do
		q.Workers, q.Do = 1, func(batch []*Replica) {
			turn.Lock()
			defer turn.Unlock()
			do(batch)
		}
	}
	rest := func() {
		turn.Unlock()
		defer turn.Lock()
		b.maintenance.queue.Wait() // size retention may request a flush
		b.flusher.direct.Wait()    // of a log whose start has moved
		b.maintenance.queue.Wait()
		b.removals.Wait()
	}
	b.Register(1)
	small := func(topic, key, value string) metadata.Record {
		return &metadata.ConfigRecord{ResourceType: metadata.ResourceTopic, ResourceName: topic, Name: key, Value: &value}
	}
	// The partitions of one update are opened concurrently, so each gets its own.
	orders := nodetest.TopicRecords("orders", nodetest.OrdersID, 2, nil)
	b.Apply(orders[0], orders[1], small("orders", "segment.bytes", "1048576"), small("orders", "retention.ms", "-1"))
	b.Apply(orders[2])
	b.Apply(append(nodetest.TopicRecords("gone", gone, 1, nil), small("gone", "segment.bytes", "1048576"), small("gone", "retention.bytes", "1"))...)
	for range 8 {
		write("orders", 0, nodetest.OrdersID)
		rest()
		write("gone", 0, gone)
		rest()
	}
	write("orders", 1, nodetest.OrdersID)
	write("orders", 1, nodetest.OrdersID)
	rest()
	b.hosted.each(func(r *Replica) { b.flusher.flushSealed(r); rest() })
	if err := b.checkpointer.checkpoint(); err != nil {
		b.env.TakeOffline(err)
	}
	b.hosted.each(func(r *Replica) { b.maintenance.retain(b.T.Context(), r); rest() })
	// It follows, and its leader does not have the last record.
	b.Apply(&metadata.PartitionRecord{
		PartitionID: 1, TopicID: nodetest.OrdersID, Replicas: []ident.NodeID{0, 1}, ISR: []ident.NodeID{0, 1}, Leader: 1, LeaderEpoch: 2, PartitionEpoch: 2,
		Directories: []ident.UUID{nodetest.UUID(9, 0), nodetest.UUID(9, 1)},
	})
	if r, ok := b.hosted.get(ident.TopicPartition{Topic: nodetest.OrdersID, Index: 1}); ok {
		r.do(func(now ident.Instant, p *exec.Partition) {
			if asked, ok := p.NextFetch(); ok {
				p.HandleFetchResponse(now, exec.FetchResponse{Asked: asked, Diverging: replication.EpochEnd{Epoch: 1, End: 1}})
				acked["orders-1"] = min(acked["orders-1"], 1)
			}
		})
	}
	rest()
	b.Apply(&metadata.RemoveTopicRecord{TopicID: gone})
	rest()
	delete(acked, "gone-0")
	turn.Unlock()
	_ = b.Close()
	return acked
}

// TestEveryDiskErrorTakesTheDirectoryOffline fails each of a broker's disk changes in turn. No writer may ignore the
// error.
func TestEveryDiskErrorTakesTheDirectoryOffline(t *testing.T) {
	t.Parallel()
	clean := &faultyDisk{}
	diskWork(newTestBroker(t, vfs.Inject(vfs.NewMem(), clean.hook)))
	writers := []string{
		"create /orders-0", "write /orders-0/", "mkdir /orders-0", "partition.metadata",
		".index", ".timeindex", "leader-epoch-checkpoint", ".snapshot", "sync /orders-0/00000000000000000000.log", "syncdir /orders-0",
		log.HighWatermarkCheckpointFile, log.RecoveryPointCheckpointFile, log.LogStartCheckpointFile,
		"truncate /orders-1/", "remove /gone-0", "rename /gone-0", "create /" + log.CleanShutdownFile, "syncdir ",
	}
	all := strings.Join(clean.seen, "\n")
	for _, writer := range writers {
		if !strings.Contains(all, writer) {
			t.Errorf("the work does not reach %q", writer)
		}
	}
	// Maintenance creates the next segment's file in advance, unless a roll comes first.
	if !strings.Contains(all, "create /orders-0/00000000000000000003.log") && !strings.Contains(all, "rename /orders-0/next-segment.tmp") {
		t.Error("the work begins no second segment")
	}
	if t.Failed() {
		t.Fatalf("changes of the disk:\n%s", all)
	}
	for at := 1; at <= len(clean.seen); at++ {
		for _, errno := range []syscall.Errno{syscall.EIO, []syscall.Errno{syscall.ENOSPC, syscall.EROFS}[at%2]} {
			t.Run(fmt.Sprintf("%d/%s", at, errno), func(t *testing.T) { breakChange(t, at, errno) })
		}
	}
}

func breakChange(t *testing.T, at int, errno syscall.Errno) {
	disk := &faultyDisk{failAt: at, err: errno}
	mem := vfs.NewMem()
	b := newTestBroker(t, vfs.Inject(mem, disk.hook))
	disk.dir.Store(b.env.Dir)
	acked := diskWork(b)
	disk.mu.Lock()
	defer disk.mu.Unlock()
	op, path, _ := strings.Cut(disk.failed, " ")
	if disk.failed == "" {
		// Late maintenance skips some changes, because the roll has then created the next segment's file.
		if len(disk.seen) < at-10 {
			t.Fatalf("the work has only %d changes", len(disk.seen))
		}
		return
	}
	failure := b.env.Dir.Offline()
	if failure == nil {
		t.Fatalf("%s failed and the directory is online", disk.failed)
	}
	want := map[syscall.Errno]string{syscall.EIO: nodeapi.IOError, syscall.ENOSPC: nodeapi.DiskFull, syscall.EROFS: nodeapi.ReadOnly}[errno]
	if op == vfs.OpSync || op == vfs.OpSyncDir || op == vfs.OpBack {
		want = nodeapi.IOError
	}
	if failure.Reason != want || !errors.Is(failure, errno) || !strings.Contains(failure.Error(), "; ") {
		t.Errorf("reason %s, want %s: %v", failure.Reason, want, failure)
	}
	forgot := false
	for _, change := range disk.after {
		op, _, _ := strings.Cut(change, " ")
		// What was written to a failed disk may not be there, so the node forgets that it lost nothing.
		if forgets := change == "remove /"+KeptEpochFile; want != nodeapi.DiskFull && (forgets || forgot && change == "syncdir ") {
			forgot = forgets
			continue
		}
		if want != nodeapi.DiskFull || op != vfs.OpRemove && op != vfs.OpRename && op != vfs.OpSyncDir {
			t.Errorf("after the failed %s the disk was changed: %s", disk.failed, change)
		}
	}
	req := b.lifecycle.HeartbeatRequest()
	lost := 0 // a disk that is full has all that it had
	if want != nodeapi.DiskFull {
		lost = 1
	}
	if len(req.OfflineLogDirs) != lost || !req.WantFence || b.lifecycle.Ready() == nil {
		t.Errorf("heartbeat %+v, ready %v", req, b.lifecycle.Ready())
	}
	if !strings.Contains(path, log.CleanShutdownFile) && disk.failed != "syncdir " {
		if _, err := mem.Stat(filepath.Join(nodetest.DataDir, log.CleanShutdownFile)); err == nil {
			t.Error("the directory is marked as closed in order")
		}
	}
	// The next start, on a disk that works, has all that was acknowledged.
	next := newTestBroker(t, mem)
	next.Apply(append(next.Registrations(1), nodetest.TopicRecords("orders", nodetest.OrdersID, 2, nil)...)...)
	if f := next.env.Dir.Offline(); f != nil {
		t.Fatalf("the next start: %v", f)
	}
	for index := range int32(2) {
		end := next.hostedReplica(nodetest.OrdersID, index).partition.Log().EndOffset()
		if int(end) < acked[log.DirName("orders", index)] {
			t.Errorf("orders-%d ends at %d, %d records were acknowledged", index, end, acked[log.DirName("orders", index)])
		}
	}
}

func TestOfflineDirectoryFailsReplicasAndEmitsAnEvent(t *testing.T) {
	mem := vfs.NewMem()
	b := newTestBroker(t, mem)
	b.Register()
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 2, nil)...)
	b.MustWrite("orders", 1, nodetest.OrdersID, "v")
	mem.SetReadOnly(nodetest.DataDir, true)
	if p := b.Write("orders", 0, nodetest.OrdersID, "v"); p.ErrorCode != kerr.KafkaStorageError.Code {
		t.Fatalf("produce to a read-only disk: code %d", p.ErrorCode)
	}
	nodetest.Eventually(t, "the other replica is failed too", func() bool {
		return b.Write("orders", 1, nodetest.OrdersID, "v").ErrorCode == kerr.KafkaStorageError.Code
	})
	response := <-b.Send(t.Context(), nodetest.FetchRequest(nodetest.OrdersID, 0, 0, 0, 0))
	for _, p := range response.(*kmsg.FetchResponse).Topics[0].Partitions {
		if p.ErrorCode != kerr.KafkaStorageError.Code {
			t.Errorf("fetch: code %d", p.ErrorCode)
		}
	}
	var f nodeapi.Fact
	nodetest.Eventually(t, "the fact", func() bool {
		told := b.env.Facts.After(t.Context(), 0).Facts
		i := slices.IndexFunc(told, func(f nodeapi.Fact) bool { return f.Kind == nodeapi.LogDirOffline })
		if i >= 0 {
			f = told[i]
		}
		return i >= 0
	})
	if f.Kind != nodeapi.LogDirOffline || f.Reason != nodeapi.ReadOnly || f.Index != -1 || !strings.Contains(f.Message, "make the volume writable") || time.Since(f.Time) > time.Hour {
		t.Errorf("fact %+v", f)
	}
}

func TestUnreadableCheckpointTakesTheDirectoryOfflineAndNotTheNode(t *testing.T) {
	for _, file := range []string{log.RecoveryPointCheckpointFile, log.LogStartCheckpointFile, log.HighWatermarkCheckpointFile} {
		b := newTestBroker(t, vfs.Inject(killedBroker(t, 1), func(op, path string) error {
			if op == vfs.OpRead && filepath.Base(path) == file {
				return syscall.EIO
			}
			return nil
		}))
		b.Register()
		b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil)...)
		if f := b.env.Dir.Offline(); f == nil || f.Reason != nodeapi.IOError {
			t.Errorf("%s can't be read: %v", file, f)
		}
		if code := b.Write("orders", 0, nodetest.OrdersID, "v").ErrorCode; code != kerr.KafkaStorageError.Code {
			t.Errorf("produce: code %d", code)
		}
	}
}

// A broker that starts on a full disk opens no log. Deleting topics still frees space.
func TestDeletedTopicLeavesAFullDiskOnWhichItsLogsWereNotOpened(t *testing.T) {
	fsys := killedBroker(t, 3)
	fsys.SetCapacity(nodetest.DataDir, 1)
	b := newTestBroker(t, fsys)
	_ = b.env.Dir.Fail(vfs.OpWrite, syscall.ENOSPC) // as Open finds it
	b.Apply(append(b.Registrations(1), nodetest.TopicRecords("orders", nodetest.OrdersID, 3, nil)...)...)
	b.Apply(&metadata.PartitionChangeRecord{PartitionID: 1, TopicID: nodetest.OrdersID, Leader: 1, Replicas: []ident.NodeID{1}, ISR: []ident.NodeID{1}})
	b.removals.Wait()
	for i, want := range []bool{true, false, true} {
		if _, err := fsys.Stat(filepath.Join(nodetest.DataDir, log.DirName("orders", int32(i)))); (err == nil) != want {
			t.Errorf("after partition 1 was moved away, orders-%d: %v", i, err)
		}
	}
	b.Apply(&metadata.RemoveTopicRecord{TopicID: nodetest.OrdersID})
	b.removals.Wait()
	entries, err := fsys.ReadDir(nodetest.DataDir)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), "orders") {
			t.Errorf("%s is left", e.Name())
		}
	}
	deleted := 0
	for _, f := range b.env.Facts.After(t.Context(), 0).Facts {
		if f.Kind == nodeapi.ReplicaDeleted {
			deleted++
		}
	}
	if deleted != 3 {
		t.Errorf("%d deletions were told", deleted)
	}
}

// Deleting is what makes room, so one directory that can't be removed must not end it for all others.
func TestFullDiskContinuesRemovingAfterAFailedRemoval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fsys := killedBroker(t, 2)
		failed := false
		b := newTestBroker(t, vfs.Inject(fsys, func(op, path string) error {
			if op == vfs.OpRemove && strings.Contains(path, "-delete") && !failed {
				failed = true
				return syscall.ENOSPC // as of a file system that copies on write
			}
			return nil
		}))
		b.Commit(append(nodetest.TopicRecords("orders", nodetest.OrdersID, 2, nil), b.Registrations()...)...)
		b.openings.working.Wait()
		b.Apply(&metadata.RemoveTopicRecord{TopicID: nodetest.OrdersID})
		b.removals.Wait()
		entries, err := fsys.ReadDir(nodetest.DataDir)
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range entries {
			if strings.HasPrefix(e.Name(), "orders") {
				t.Errorf("%s is left", e.Name())
			}
		}
		if f := b.env.Dir.Offline(); f == nil || f.Reason != nodeapi.DiskFull {
			t.Errorf("offline %v", f)
		}
	})
}

// A topic may be deleted while a log of it is being opened, on a disk that turns out to be full.
func TestTopicThatIsDeletedWhileAFullDiskFailsToOpenItsLog(t *testing.T) {
	fsys := killedBroker(t, 1)
	g := newGate(fsys, "orders-0")
	b := newTestBroker(t, g)
	b.Commit(append(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil), b.Registrations()...)...)
	<-g.reached
	_ = b.env.Dir.Fail(vfs.OpWrite, syscall.ENOSPC)
	b.Commit(&metadata.RemoveTopicRecord{TopicID: nodetest.OrdersID})
	close(g.goOn)
	b.openings.working.Wait()
	b.removals.Wait()
	if _, err := fsys.Stat(filepath.Join(nodetest.DataDir, "orders-0")); err == nil {
		t.Error("orders-0 is left")
	}
}
