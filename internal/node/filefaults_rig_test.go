package node

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/replicas"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/deletedtopic"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// The topics of a faultRig are named after their kind.
const (
	plainTopic         = "plain"
	compactedTopic     = "compacted"
	transactionalTopic = "transactional"
	tieredTopic        = "tiered"
	undoneTopic        = "undone"
)

var (
	everyTopicKind = []string{plainTopic, compactedTopic, transactionalTopic, tieredTopic, undoneTopic}
	threeBrokers   = []ident.NodeID{0, 1, 2}
)

// waveInterval separates the timestamps of 2 waves of records. It exceeds segment.ms, so each wave gets its own segment.
const waveInterval = 20 * time.Minute

func configsOfKind(topic string) map[string]string {
	configs := map[string]string{"min.insync.replicas": "2", "segment.ms": "600000", "index.interval.bytes": "1"}
	maps.Copy(configs, map[string]map[string]string{
		compactedTopic:     {"cleanup.policy": "compact", "delete.retention.ms": "0", "min.cleanable.dirty.ratio": "0"},
		transactionalTopic: {"flush.messages": "1", "message.timestamp.after.max.ms": "1000000000"},
		tieredTopic:        {"remote.storage.enable": "true", "local.retention.bytes": "1200"},
	}[topic])
	return configs
}

// A subject is a partition, with what it must hold.
type subject struct {
	topic string
	index int32
	// records has the value at each offset that a read_committed consumer must receive. It must receive no other.
	records map[int64]string
	start   int64
	end     int64
	// offsets are those that were stored before the faults, including markers. No replica has those in lost intact.
	offsets, lost []int64
	faults        []string
	failed        bool
}

func (s *subject) String() string {
	return fmt.Sprintf("%s-%d (%s)", s.topic, s.index, strings.Join(s.faults, ", "))
}

// activeBase returns the first offset of the last wave, in a topic without markers.
func (s *subject) activeBase() int64 { return s.end - 9 }

// faultRig has 3 brokers on disks in memory, and many small partitions with a replica on each.
type faultRig struct {
	undoCluster
	rng  *rand.Rand
	kill bool // instead of a clean stop
	// disks are those of the brokers, and older their state at the previous stop.
	disks, older map[ident.NodeID]*vfs.Mem

	topics    []string
	subjects  []*subject
	waves     int
	began     time.Time
	deleted   deletedtopic.Topic // while undoneTopic is deleted
	requester *kgo.Client
}

// newFaultRig returns a running cluster whose partitions have 5 segments, and have been through a clean stop.
func newFaultRig(t *testing.T, kill bool, partitions int32, topics []string, changes ...func(*testCluster)) *faultRig {
	c := prepareTiered(t, 3, func(t *nodeapi.Tiering) { t.DeletionDelayMillis = 0 })
	r := &faultRig{rng: rand.New(rand.NewPCG(*faultSeed, 1)), kill: kill, disks: map[ident.NodeID]*vfs.Mem{}, topics: topics, began: time.Now()}
	c.shared.Defaults.ReplicationFactor, c.shared.Defaults.Flush = 3, FlushPageCache
	for id, n := range c.nodes {
		r.disks[id] = c.mountedDisk(n.config)
		n.disk = r.disks[id]
		timing := &n.config.Timing
		timing.HeartbeatInterval, timing.FetchMaxWait = 100*time.Millisecond, 100*time.Millisecond
		timing.CheckpointInterval, timing.CleanerInterval = 200*time.Millisecond, 100*time.Millisecond
		timing.StrayDelay = time.Millisecond
		n.config.ScrubInterval = time.Second
		if kill {
			timing.ShutdownTimeout = time.Millisecond
		}
	}
	delete(r.disks, 1000)
	for _, change := range changes {
		change(c.testCluster)
	}
	r.undoCluster = asUndoCluster(c.run().testCluster)
	for id := range r.disks {
		r.must(os.Remove(c.nodes[id].config.FormatPermitFile)) // as the operator does
	}
	r.requester = r.client()
	for _, topic := range topics {
		configs := map[string]*string{}
		for name, value := range configsOfKind(topic) {
			configs[name] = &value
		}
		r.createTopic(topic, partitions, 3, configs)
		for index := range partitions {
			r.subjects = append(r.subjects, &subject{topic: topic, index: index, records: map[int64]string{}})
		}
	}
	r.each("joins the ISR", r.inFullISR)
	r.writeWave()
	r.stopBrokers(false)
	r.older = r.copyDisks()
	r.startBrokers()
	r.each("joins the ISR", r.inFullISR)
	for range 4 {
		r.writeWave()
	}
	r.each("has settled", r.settled)
	r.each("has uploaded its sealed segments", r.uploaded)
	if t.Failed() {
		t.FailNow()
	}
	return r
}

// each waits until check accepts every partition that should have all its records. It reports those that it does not accept,
// and excludes them from later checks.
func (r *faultRig) each(what string, check func(*subject) error) {
	r.t.Helper()
	r.await(r.complete(), what, check)
}

func (r *faultRig) await(pending []*subject, what string, check func(*subject) error) {
	r.t.Helper()
	errs := map[*subject]error{}
	// Hundreds of partitions share a bucket on the real disk, and followers drop uploaded segments only every 30 s.
	_ = wait.Poll{Within: 3 * time.Minute, Every: 100 * time.Millisecond}.Until(r.t.Context(), func(context.Context) error {
		pending = slices.DeleteFunc(pending, func(s *subject) bool {
			errs[s] = check(s)
			return errs[s] == nil
		})
		return wait.True(func() bool { return len(pending) == 0 })()
	})
	for _, s := range pending {
		r.fail(s, "never %s: %v", what, errs[s])
	}
}

func (r *faultRig) fail(s *subject, format string, args ...any) {
	r.t.Helper()
	r.t.Errorf("%v %s", s, fmt.Sprintf(format, args...))
	s.failed = true
}

func (r *faultRig) complete() []*subject {
	return slices.DeleteFunc(slices.Clone(r.subjects), func(s *subject) bool { return s.failed || len(s.lost) > 0 })
}

func (r *faultRig) state(s *subject) *metadata.Partition {
	if topic, exists := r.metadata.Image().Topic(s.topic); exists {
		if p, exists := topic.Partition(s.index); exists {
			return p
		}
	}
	return &metadata.Partition{Leader: ident.NoNode}
}

func (r *faultRig) inFullISR(s *subject) error {
	if p := r.state(s); len(p.ISR) < 3 || slices.Contains(p.Directories, ident.LostDirectory) {
		return fmt.Errorf("%+v", *p)
	}
	return nil
}

// writeWave writes a segment of 3 batches to each partition. It aborts the second batch of the transactional topic. In the
// compacted topic, wave 1 deletes the keys of the second batch of wave 0. Elsewhere, DeleteRecords removes 1 record in
// waves 0 and 1, and in every wave from 5 on.
func (r *faultRig) writeWave() {
	r.t.Helper()
	options := []kgo.Opt{kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ManualFlushing()}
	producer, transactor := r.client(options...), r.client(append(options, kgo.TransactionalID("writer"))...)
	defer producer.Close()
	defer transactor.Close()
	at := r.began.Add(time.Duration(r.waves) * waveInterval)
	for n := range 3 {
		r.must(transactor.BeginTransaction())
		var errs []error
		for _, s := range r.complete() {
			for i := range 3 {
				value := fmt.Sprintf("record %d.%d.%d of %s-%d", r.waves, n, i, s.topic, s.index)
				record := &kgo.Record{Topic: s.topic, Partition: s.index, Key: fmt.Append(nil, r.waves, n, i), Value: []byte(value), Timestamp: at.Add(-100 * time.Hour)}
				client, stays := producer, true
				switch {
				case s.topic == transactionalTopic: // Its markers have the current time, and must not roll the segment.
					client, stays, record.Timestamp = transactor, n != 1, at
				case s.topic == compactedTopic && r.waves == 1 && n == 1:
					stays, record.Key, record.Value = false, fmt.Append(nil, 0, n, i), nil
				case s.topic == compactedTopic && r.waves == 0 && n == 1:
					stays = false
				}
				client.Produce(r.t.Context(), record, func(record *kgo.Record, err error) {
					if errs = append(errs, err); record.Offset < s.end {
						errs = append(errs, fmt.Errorf("%v reuses offset %d", s, record.Offset))
					}
					if s.end = record.Offset + 1; stays {
						s.records[record.Offset] = value
					}
				})
			}
		}
		r.must(producer.Flush(r.patience()))
		r.must(transactor.Flush(r.patience()))
		r.must(errors.Join(append(errs, transactor.EndTransaction(r.patience(), n != 1))...))
	}
	if r.waves < 2 || r.waves >= 5 {
		r.deleteOneRecord()
	}
	r.waves++
	r.each("is compacted", r.compacted)
}

func (r *faultRig) deleteOneRecord() {
	var below kadm.Offsets
	for _, s := range r.complete() {
		if s.topic != compactedTopic {
			delete(s.records, s.start)
			s.start++
			below.AddOffset(s.topic, s.index, s.start, -1)
		}
	}
	if len(below) > 0 {
		r.eventually("DeleteRecords succeeds", func() error {
			results, err := kadm.NewClient(r.requester).DeleteRecords(r.t.Context(), below)
			return errors.Join(err, results.Error())
		})
	}
}

// compacted accepts a compacted partition once every replica has compacted its sealed segments.
func (r *faultRig) compacted(s *subject) error {
	for _, id := range threeBrokers {
		if s.topic == compactedTopic {
			if clean := r.checkpoint(id, log.CleanerCheckpointFile, s); clean < s.activeBase() {
				return fmt.Errorf("broker %d has compacted up to offset %d", id, clean)
			}
		}
	}
	return nil
}

func (r *faultRig) checkpoint(id ident.NodeID, file string, s *subject) int64 {
	data, _ := vfs.ReadFile(r.disks[id], filepath.Join(r.nodes[id].config.DataDir, file))
	_, line, _ := strings.Cut(string(data), fmt.Sprintf("\n%s %d ", s.topic, s.index))
	var offset int64
	_, _ = fmt.Sscan(line, &offset) // 0 without an entry
	return offset
}

// settled accepts a partition once no replica has a tombstone, and each tiered one has dropped its first segment.
func (r *faultRig) settled(s *subject) error {
	for _, id := range threeBrokers {
		stored, err := r.stored(id, s)
		switch offsets := slices.Sorted(maps.Keys(stored)); {
		case err != nil:
			return err
		case s.topic == compactedTopic && len(stored) != len(s.records), s.topic == tieredTopic && slices.Contains(offsets, 8):
			return fmt.Errorf("broker %d has the offsets %v", id, offsets)
		}
	}
	return nil
}

func (r *faultRig) uploaded(s *subject) error {
	if s.topic != tieredTopic {
		return nil
	}
	p, request := kmsg.NewListOffsetsRequestTopicPartition(), kmsg.NewPtrListOffsetsRequest()
	p.Partition, p.Timestamp = s.index, replicas.TimestampLatestTiered
	request.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: s.topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}}}
	response, err := request.RequestWith(r.t.Context(), r.requester)
	if err == nil && response.Topics[0].Partitions[0].Offset+1 < s.activeBase() {
		err = fmt.Errorf("got %+v", response.Topics[0].Partitions[0])
	}
	return err
}

// dir returns the directory of a replica, which may be a kept one.
func (r *faultRig) dir(id ident.NodeID, s *subject) string {
	name := log.DirName(s.topic, s.index)
	if s.topic == r.deleted.Name {
		name += "." + r.deleted.ID.String() + "-stray"
	}
	return filepath.Join(r.nodes[id].config.DataDir, name)
}

// stored describes each record in a replica's segments, by offset.
func (r *faultRig) stored(id ident.NodeID, s *subject) (map[int64]string, error) {
	stored := map[int64]string{}
	for _, name := range filesByKind(r.disks[id], r.dir(id, s))[segmentKind] {
		data, err := vfs.ReadFile(r.disks[id], name)
		for err == nil && len(data) > 0 {
			var raw []byte
			var h batch.Header
			if raw, data, h, err = batch.Next(data); err == nil {
				err = batch.Verify(raw)
			}
			if err != nil {
				break
			}
			for record, err := range batch.Records(raw) {
				stored[int64(record.Offset)] = fmt.Sprintf("%d %q %q %v", h.LeaderEpoch, record.Key, record.Value, err)
			}
		}
		if err != nil {
			return nil, fmt.Errorf("broker %d: %s: %w", id, filepath.Base(name), err)
		}
	}
	return stored, nil
}

// equalReplicas accepts a partition whose replicas are in sync and store the same records. A tiered replica may lack the older ones.
func (r *faultRig) equalReplicas(s *subject) error {
	var all []map[int64]string
	from := s.start
	for _, id := range threeBrokers {
		stored, err := r.stored(id, s)
		if err != nil {
			return err
		}
		if s.topic == tieredTopic {
			from = max(from, slices.Min(append(slices.Collect(maps.Keys(stored)), s.end)))
		}
		all = append(all, stored)
	}
	for id, stored := range all {
		maps.DeleteFunc(stored, func(offset int64, _ string) bool { return offset < from })
		if !maps.Equal(stored, all[0]) {
			return fmt.Errorf("broker 0 has %v, and broker %d has %v", slices.Sorted(maps.Keys(all[0])), id, slices.Sorted(maps.Keys(stored)))
		}
	}
	return r.inFullISR(s)
}

// stopBrokers deletes undoneTopic, and then stops or kills all brokers.
func (r *faultRig) stopBrokers(kill bool) {
	r.t.Helper()
	r.each("is checkpointed", func(s *subject) error {
		for _, id := range threeBrokers {
			if committed := r.checkpoint(id, log.HighWatermarkCheckpointFile, s); committed < s.end {
				return fmt.Errorf("broker %d has the high watermark %d", id, committed)
			}
		}
		return nil
	})
	if slices.Contains(r.topics, undoneTopic) {
		r.deleted = r.delete(undoneTopic, threeBrokers...)
	}
	if kill {
		r.mustStop(1000) // It must not see the controlled shutdowns.
		defer r.start(1000)
	}
	for id, disk := range r.disks {
		if kill {
			r.disks[id] = disk.CrashClone(r.rng, 100)
		}
	}
	for id := range r.disks {
		r.nodes[id].cancel()
	}
	r.mustStop(threeBrokers...)
}

// copyDisks returns the current state of the brokers' disks.
func (r *faultRig) copyDisks() map[ident.NodeID]*vfs.Mem {
	copies := map[ident.NodeID]*vfs.Mem{}
	for id, disk := range r.disks {
		copies[id] = disk.CrashClone(r.rng, 100)
	}
	return copies
}

// startBrokers starts the brokers, and undoes the deletion of undoneTopic.
func (r *faultRig) startBrokers() {
	r.t.Helper()
	for id, disk := range r.disks {
		r.nodes[id].disk = disk
		r.start(id)
	}
	r.waitReady(threeBrokers...)
	r.undoDeletion()
}

func (r *faultRig) undoDeletion() {
	r.t.Helper()
	if r.deleted.Name == "" {
		return
	}
	r.alterRecords(marks.TopicRestore{
		TopicSource: marks.TopicSource{Topic: undoneTopic, Requester: fmt.Sprint(r.deleted.Offset)},
		Name:        undoneTopic, MaxPartitions: r.deleted.Partitions, ReplicationFactor: 3, Configs: configsOfKind(undoneTopic),
	}.Set().Request())
	if undo := r.awaitUndo(r.deleted); len(undo.Losses) > 0 {
		r.t.Errorf("the undo lacks %v", undo.Losses)
	}
	r.deleted = deletedtopic.Topic{}
}

// verify checks every partition with its first leader, and then with each replica as its leader.
func (r *faultRig) verify() {
	r.t.Helper()
	r.readAll("with its first leader")
	r.each("has equal replicas", r.equalReplicas)
	for _, id := range threeBrokers {
		r.lead(id)
		r.readAll(fmt.Sprintf("with leader %d", id))
	}
	r.each("keeps equal replicas", r.equalReplicas)
	r.await(slices.DeleteFunc(slices.Clone(r.subjects), func(s *subject) bool { return len(s.lost) == 0 }), "names its lost offsets", r.namesLoss)
}

// lead makes a broker the leader of all partitions.
func (r *faultRig) lead(id ident.NodeID) {
	r.t.Helper()
	var order kadm.AlterPartitionAssignmentsReq
	for _, s := range r.complete() {
		order.Assign(s.topic, s.index, []int32{int32(id), int32(id+1) % 3, int32(id+2) % 3})
	}
	_, err := kadm.NewClient(r.requester).AlterPartitionAssignments(r.patience(), order)
	r.must(err)
	var elected time.Time
	r.each(fmt.Sprintf("is led by broker %d", id), func(s *subject) error {
		if time.Since(elected) > 500*time.Millisecond {
			r.askController(1000, kmsg.NewPtrElectLeadersRequest())
			elected = time.Now()
		}
		if p := r.state(s); p.Leader != id {
			return fmt.Errorf("%+v", *p)
		}
		return nil
	})
}

// readAll compares what a read_committed consumer receives with the records that must exist.
func (r *faultRig) readAll(when string) {
	r.t.Helper()
	assigned, received := map[string]map[int32]kgo.Offset{}, map[log.TopicIndex]map[int64]string{}
	for _, s := range r.complete() {
		if assigned[s.topic] == nil {
			assigned[s.topic] = map[int32]kgo.Offset{}
		}
		assigned[s.topic][s.index] = kgo.NewOffset().AtStart()
		received[log.TopicIndex{Topic: s.topic, Index: s.index}] = map[int64]string{}
	}
	consumer := r.client(kgo.ConsumePartitions(assigned), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(100*time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 100 * time.Millisecond }))
	defer consumer.Close()
	of := func(s *subject) map[int64]string { return received[log.TopicIndex{Topic: s.topic, Index: s.index}] }
	r.each("is read to its end "+when, func(s *subject) error {
		for record := range consumer.PollFetches(nil).RecordsAll() { //nolint:staticcheck // A nil context returns what is buffered.
			received[log.TopicIndex{Topic: record.Topic, Index: record.Partition}][record.Offset] = string(record.Value)
		}
		if _, atEnd := of(s)[s.end-1]; !atEnd {
			return fmt.Errorf("received %v; %+v", slices.Sorted(maps.Keys(of(s))), *r.state(s))
		}
		return nil
	})
	for _, s := range r.complete() {
		if !maps.Equal(of(s), s.records) {
			r.fail(s, "%s, lacks the offsets %v and has %v", when, differing(s.records, of(s)), differing(of(s), s.records))
		}
	}
}

// differing returns the offsets of the records in a that b lacks.
func differing(a, b map[int64]string) []int64 {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(a)), func(offset int64) bool {
		value, has := b[offset]
		return has && value == a[offset]
	})
}

// namesLoss accepts a partition whose leader's latest event covers the lost records, and no others.
func (r *faultRig) namesLoss(s *subject) error {
	p := r.state(s)
	if p.Leader == ident.NoNode {
		return errors.New("it has no leader")
	}
	var ranges []nodeapi.OffsetRange
	for _, f := range r.facts(p.Leader).Facts {
		if f.Kind == nodeapi.ReplicaDamaged && f.Topic == s.topic && f.Index == s.index {
			ranges = f.Lost
		}
	}
	named := slices.DeleteFunc(slices.Clone(s.offsets), func(offset int64) bool {
		return !slices.ContainsFunc(ranges, func(o nodeapi.OffsetRange) bool { return int64(o.From) <= offset && offset < int64(o.To) })
	})
	if !slices.Equal(named, s.lost) {
		return fmt.Errorf("leader %d names %v, want %v", p.Leader, ranges, s.lost)
	}
	return nil
}
