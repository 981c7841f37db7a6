package replicas

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/node/replicas/cleanscheduler"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/topicconfig"
	"github.com/highwater-io/highwater/pkg/topicconfig/suspension"
)

func topicConfigs(topic string, pairs ...string) []metadata.Record {
	var records []metadata.Record
	for i := 0; i < len(pairs); i += 2 {
		records = append(records, &metadata.ConfigRecord{ResourceType: metadata.ResourceTopic, ResourceName: topic, Name: pairs[i], Value: &pairs[i+1]})
	}
	return records
}

func keyedBatch(pairs ...string) []byte {
	b := batch.NewBuilder(0, -1, 1000)
	for i := 0; i < len(pairs); i += 2 {
		b.Append([]byte(pairs[i]), []byte(pairs[i+1]))
	}
	return b.Build()
}

func TestCompactedTopicRejectsRecordsWithoutAKey(t *testing.T) {
	b := newTestBroker(t, vfs.NewMem())
	b.Register()
	b.Apply(append(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil), topicConfigs("orders", "cleanup.policy", "compact")...)...)
	if p := b.Write("orders", 0, nodetest.OrdersID, "keyless"); p.ErrorCode != kerr.InvalidRecord.Code || p.ErrorMessage == nil || p.BaseOffset != -1 {
		t.Fatalf("%+v", p)
	}
	if p := b.WriteBatch("orders", 0, nodetest.OrdersID, keyedBatch("k", "v")); p.ErrorCode != 0 || p.BaseOffset != 0 {
		t.Fatalf("%+v", p)
	}
	b.Apply(topicConfigs("orders", "cleanup.policy", "delete")...)
	b.MustWrite("orders", 0, nodetest.OrdersID, "keyless")
}

func TestSuspendedCompactionKeepsEveryRecordAndNeedsNoKey(t *testing.T) {
	own := map[string]string{"max.compaction.lag.ms": "1", "min.compaction.lag.ms": "0", "delete.retention.ms": "0", "retention.ms": "1"}
	for name, c := range map[string]struct {
		resource metadata.ConfigRecord
		policy   string
		lags     suspension.Lags
	}{
		"topic":   {metadata.ConfigRecord{ResourceType: metadata.ResourceTopic, ResourceName: "orders"}, "cleanup.policy", suspension.Topic},
		"default": {metadata.ConfigRecord{ResourceType: metadata.ResourceBroker}, "log.cleanup.policy", suspension.Cluster},
	} {
		t.Run(name, func(t *testing.T) {
			b := newTestBroker(t, vfs.NewMem())
			b.Register()
			b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil)...)
			set := func(configs map[string]string) {
				for name, value := range configs {
					record := c.resource
					record.Name, record.Value = name, &value
					b.Apply(&record)
				}
			}
			set(map[string]string{c.policy: "compact"})
			for name, value := range own {
				b.Apply(topicConfigs("orders", name, value)...)
			}
			r := b.hostedReplica(nodetest.OrdersID, 0)
			tombstone := batch.NewBuilder(0, -1, 1000)
			tombstone.Append([]byte("gone"), nil)
			b.WriteBatch("orders", 0, nodetest.OrdersID, keyedBatch("gone", "v"))
			b.WriteBatch("orders", 0, nodetest.OrdersID, tombstone.Build())
			b.compactDue() // The tombstone's delete horizon has passed after this run.

			set(c.lags.Suspend(topicconfig.From(own)))
			b.WriteBatch("orders", 0, nodetest.OrdersID, keyedBatch("k", "1", "k", "2"))
			b.MustWrite("orders", 0, nodetest.OrdersID, "keyless")
			b.compactDue()
			b.maintenance.retain(t.Context(), r)
			if got, want := b.records(r), (map[ident.Offset]string{1: "gone=", 2: "k=1", 3: "k=2", 4: "=keyless"}); !maps.Equal(got, want) {
				t.Errorf("the log has %v", got)
			}
		})
	}
}

// records reads a replica's log.
func (b *testBroker) records(r *Replica) map[ident.Offset]string {
	b.T.Helper()
	l := r.partition.Log()
	out := map[ident.Offset]string{}
	for o := l.StartOffset(); o < l.EndOffset(); {
		c, err := l.Read(o, 1<<20, l.EndOffset(), true)
		if err != nil {
			b.T.Fatal(err)
		}
		raw, err := c.AppendTo(nil)
		o = c.Next
		if c.Release(); err != nil {
			b.T.Fatal(err)
		}
		for len(raw) > 0 {
			one, rest, _, err := batch.Next(raw)
			if err != nil {
				b.T.Fatal(err)
			}
			for rec, err := range batch.Records(one) {
				if err != nil {
					b.T.Fatal(err)
				}
				out[rec.Offset] = fmt.Sprintf("%s=%s", rec.Key, rec.Value)
			}
			raw = rest
		}
	}
	return out
}

// counter reads a counter or a gauge with the given label value.
func (b *testBroker) counter(name, label string) float64 {
	b.T.Helper()
	families, err := b.registry.Gather()
	if err != nil {
		b.T.Fatal(err)
	}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if f.GetName() == name && (label == "" || m.GetLabel()[0].GetValue() == label) {
				return m.GetCounter().GetValue() + m.GetGauge().GetValue() // it is one of them
			}
		}
	}
	b.T.Fatalf("no metric %s %s", name, label)
	return 0
}

// compactDue runs one survey, waits for the runs that it starts, and publishes their outcome.
func (b *testBroker) compactDue() {
	b.cleaner.RunOnce(b.T.Context())
}

func TestCleanerCompactsAndItsCheckpointSurvivesARestart(t *testing.T) {
	mem := vfs.NewMem()
	b := newTestBroker(t, mem)
	b.Register()
	topics := append(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil),
		topicConfigs("orders", "cleanup.policy", "compact", "max.compaction.lag.ms", "1", "retention.ms", "1")...)
	b.Apply(topics...)
	r := b.hostedReplica(nodetest.OrdersID, 0)
	for i := range 5 {
		b.WriteBatch("orders", 0, nodetest.OrdersID, keyedBatch("a", fmt.Sprint(i), fmt.Sprintf("b%d", i), ""))
	}
	b.compactDue()
	want := map[ident.Offset]string{1: "b0=", 3: "b1=", 5: "b2=", 7: "b3=", 8: "a=4", 9: "b4="}
	if got := b.records(r); !maps.Equal(got, want) {
		t.Fatalf("%v", got)
	}
	b.maintenance.retain(b.T.Context(), r) // compaction alone decides
	if start := r.partition.Log().StartOffset(); start != 0 {
		t.Fatalf("retention moved the start of a compacted log to %d", start)
	}
	if err := b.checkpointer.checkpoint(); err != nil {
		t.Fatal(err)
	}
	offsets, err := log.ReadOffsetCheckpoint(mem, nodetest.DataDir, log.CleanerCheckpointFile)
	if err != nil || offsets[log.TopicIndex{Topic: "orders", Index: 0}] != 10 {
		t.Fatalf("%v, %v", offsets, err)
	}
	if done, removed := b.counter("highwater_log_cleaner_runs_total", "done"), b.counter("highwater_log_cleaner_removed_records_total", ""); done != 1 || removed != 4 {
		t.Fatalf("%v runs and %v removed records are counted", done, removed)
	}

	again := newTestBroker(t, mem.CrashClone(nil, 100))
	again.Apply(append(again.Registrations(), topics...)...)
	if clean := again.hostedReplica(nodetest.OrdersID, 0).partition.Log().CleanOffset(); clean != 10 {
		t.Fatalf("clean up to %d after a restart", clean)
	}
	again.compactDue()
	if again.counter("highwater_log_cleaner_runs_total", "done") != 0 {
		t.Fatal("compacted again")
	}
	// With both policies, retention applies too.
	again.Apply(topicConfigs("orders", "cleanup.policy", "compact,delete")...)
	r = again.hostedReplica(nodetest.OrdersID, 0)
	again.maintenance.retain(b.T.Context(), r)
	if start := r.partition.Log().StartOffset(); start != 10 {
		t.Fatalf("log start %d", start)
	}
}

func TestLogThatCantBeCompactedDoesNotHoldUpTheOthers(t *testing.T) {
	mem := vfs.NewMem()
	b := newTestBroker(t, mem)
	b.Register()
	for _, topic := range []struct {
		name string
		id   ident.UUID
	}{{"damaged", nodetest.UUID(4, 1)}, {"whole", nodetest.UUID(4, 2)}} {
		b.Apply(append(nodetest.TopicRecords(topic.name, topic.id, 1, nil), topicConfigs(topic.name, "cleanup.policy", "compact", "max.compaction.lag.ms", "1")...)...)
		for i := range 3 {
			b.WriteBatch(topic.name, 0, topic.id, keyedBatch("k", fmt.Sprint(i)))
		}
	}
	b.hosted.each(func(r *Replica) { (compactedReplica{r}).Prepare(t.Context()) })
	f, err := mem.OpenFile(nodetest.DataDir+"/damaged-0/00000000000000000000.log", os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.WriteAt([]byte("?"), 80); err != nil {
		t.Fatal(err)
	}
	for range 3 {
		b.compactDue()
	}
	if got := b.records(b.hostedReplica(nodetest.UUID(4, 2), 0)); !maps.Equal(got, map[ident.Offset]string{2: "k=2"}) {
		t.Fatalf("%v", got)
	}
	problems := b.env.Facts.After(t.Context(), 0).Compaction
	if len(problems) != 1 || problems[0].TopicID != nodetest.UUID(4, 1) || problems[0].Reason != nodeapi.CompactionFailed {
		t.Fatalf("reported %+v", problems)
	}
	if n := b.counter("highwater_log_cleaner_uncleanable_partitions", ""); n != 1 {
		t.Fatalf("%v uncleanable partitions", n)
	}
	if b.env.Dir.Offline() != nil {
		t.Fatal("the directory is offline for one damaged log")
	}
	if failed := b.counter("highwater_log_cleaner_runs_total", "failed"); failed != 1 {
		t.Fatalf("%v failed runs", failed)
	}
}

type interceptedReplica struct {
	compactedReplica
	surveyed chan struct{}
	before   func(compactedReplica, *log.CleanOptions)
}

func (r *interceptedReplica) Compact(options log.CleanOptions) (*log.CleanStats, bool, error) {
	<-r.surveyed
	r.before(r.compactedReplica, &options)
	return r.compactedReplica.Compact(options)
}

// interceptCompaction installs a cleaner that surveys the topics in order, and then calls before ahead of each run.
func (b *testBroker) interceptCompaction(before func(compactedReplica, *log.CleanOptions), topics ...ident.UUID) {
	b.cleaner = cleanscheduler.New(b.env, func(visit func(cleanscheduler.Replica)) {
		surveyed := make(chan struct{})
		defer close(surveyed)
		for _, id := range topics {
			visit(&interceptedReplica{compactedReplica{b.hostedReplica(id, 0)}, surveyed, before})
		}
	})
}

// A log that is dirty again after each run must not keep the cleaner from the others.
func TestLogsTakeTurns(t *testing.T) {
	b := newTestBroker(t, vfs.NewMem())
	b.Register()
	busy, quiet := nodetest.UUID(4, 1), nodetest.UUID(4, 2)
	for name, id := range map[string]ident.UUID{"busy": busy, "quiet": quiet} {
		b.Apply(append(nodetest.TopicRecords(name, id, 1, nil), topicConfigs(name, "cleanup.policy", "compact", "max.compaction.lag.ms", "1")...)...)
		b.WriteBatch(name, 0, id, keyedBatch("k", "old", "k", "new"))
	}
	var turns []string
	b.interceptCompaction(func(r compactedReplica, options *log.CleanOptions) {
		turns = append(turns, r.topic)
		if r.topic == "busy" && len(turns) < 4 {
			write := sync.OnceValue(func() error { // during the run
				b.WriteBatch("busy", 0, busy, keyedBatch("k", "newer"))
				r.Prepare(t.Context())
				return nil
			})
			options.Pace = func(int) error { return write() }
		}
	}, busy, quiet)
	b.compactDue()
	if want := []string{"busy", "quiet", "busy", "busy"}; !slices.Equal(turns, want) {
		t.Fatalf("turns %v, want %v", turns, want)
	}
}

func TestRemovingAReplicaEndsItsCompaction(t *testing.T) {
	mem := vfs.NewMem()
	b := newTestBroker(t, mem)
	b.Register()
	b.Apply(append(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil), topicConfigs("orders", "cleanup.policy", "compact", "max.compaction.lag.ms", "1")...)...)
	for i := range 3 {
		b.WriteBatch("orders", 0, nodetest.OrdersID, keyedBatch("k", fmt.Sprint(i)))
	}
	removed := false
	pace := func(int) error {
		if !removed {
			removed = true
			b.Apply(&metadata.RemoveTopicRecord{TopicID: nodetest.OrdersID})
		}
		return nil
	}
	b.interceptCompaction(func(_ compactedReplica, o *log.CleanOptions) { o.Pace = pace }, nodetest.OrdersID)
	b.compactDue()
	if !removed || b.env.Dir.Offline() != nil || len(b.cleaner.Problems()) != 0 {
		t.Fatalf("removed %v, offline %v, %d problems", removed, b.env.Dir.Offline() != nil, len(b.cleaner.Problems()))
	}
}

func TestCleanerAppliesItsDynamicConfigsWithoutWaitingForTheOldInterval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newTestBroker(t, vfs.NewMem())
		b.Register()
		set := func(broker, name, value string) {
			b.Apply(&metadata.ConfigRecord{ResourceType: metadata.ResourceBroker, ResourceName: broker, Name: name, Value: &value})
		}
		set("", "log.cleaner.backoff.ms", "9223372036854775807")
		b.Apply(append(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil), topicConfigs("orders", "cleanup.policy", "compact", "max.compaction.lag.ms", "1")...)...)
		r := b.hostedReplica(nodetest.OrdersID, 0)
		b.WriteBatch("orders", 0, nodetest.OrdersID, keyedBatch("a", "old", "a", "new"))
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go b.cleaner.Run(ctx)
		expectAfter := func(d time.Duration, want int) {
			<-time.After(d)
			if synctest.Wait(); len(b.records(r)) != want {
				t.Fatalf("the log has %v, want %d records", b.records(r), want)
			}
		}
		expectAfter(time.Minute, 2)
		set("0", "log.cleaner.backoff.ms", "0")
		set("0", "log.cleaner.io.max.bytes.per.second", "1")
		expectAfter(time.Second, 1)
	})
}
