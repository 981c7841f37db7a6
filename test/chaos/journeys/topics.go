package journeys

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/test/chaos/oracle"
)

type topic struct {
	name                             string
	compacted, tiered, transactional bool
	relayed                          bool // applyRelay sets the config
}

type partition struct {
	*topic
	index int32
	oracle.Log
}

func (p *partition) String() string { return fmt.Sprintf("%s-%d", p.name, p.index) }

func isTiered(p *partition) bool { return p.tiered }

func isFirst(p *partition) bool { return p.index == 0 }

func (j *journey) where(matches func(*partition) bool) []*partition {
	return slices.DeleteFunc(slices.Clone(j.partitions), func(p *partition) bool { return !matches(p) })
}

type configs map[string]string

// logConfigs rolls segments by time, so that compaction and eviction need few records.
func (t *topic) logConfigs() configs {
	all := configs{"segment.ms": "1000", "min.cleanable.dirty.ratio": "0.01"}
	if t.compacted {
		all["cleanup.policy"] = "compact"
		all["delete.retention.ms"] = "31536000000" // longer than any step moves a clock
	}
	return all
}

func (j *journey) addTopic(t topic, more configs) *partition {
	all := t.logConfigs()
	if t.tiered {
		all["remote.storage.enable"] = "true"
	}
	maps.Copy(all, more)
	j.primary.createTopic(t.name, all)
	return j.track(&t, 0)
}

func (j *journey) track(t *topic, index int32) *partition {
	p := &partition{t, index, oracle.Log{Compacted: t.compacted, Groups: map[string]int64{}}}
	j.partitions = append(j.partitions, p)
	return p
}

func (s *site) createTopic(name string, c configs) {
	values := map[string]*string{}
	for key, v := range c {
		values[key] = &v
	}
	s.await("the creation of "+name, func(ctx context.Context) error {
		_, err := s.admin.CreateTopic(ctx, 1, brokers, values, name)
		if errors.Is(err, kerr.TopicAlreadyExists) { // An earlier attempt timed out.
			return nil
		}
		return err
	})
}

func (s *site) configure(p *partition, key, to string) {
	s.await("a change of "+key, func(ctx context.Context) error {
		results, err := s.admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: key, Value: &to}}, p.name)
		result, missing := results.On(p.name, nil)
		return cmp.Or(err, missing, expect(result.Err == nil, "%w: %s", result.Err, result.ErrMessage))
	})
}

func (j *journey) addPartition() {
	t := pick(j.random, j.partitions).topic
	count := len(j.where(func(p *partition) bool { return p.topic == t }))
	must(value(j.primary.admin.UpdatePartitions(j.ctx, count+1, t.name)).Error())
	j.track(t, int32(count))
	j.check(j.primary)
	j.primary.connect() // The producer has cached the number of partitions.
}

// deleteRecords can put the log start within a batch or a transaction.
func (j *journey) deleteRecords() {
	for _, p := range j.where(func(p *partition) bool { return !p.compacted }) {
		j.deleteBelow(p, pick(j.random, p.Required()).Offset)
	}
	j.mayDiverge = j.mayDiverge || len(j.copies()) == 1 // The start may pass the end of a former primary.
}

func (j *journey) deleteBelow(p *partition, start int64) {
	var offsets kadm.Offsets
	offsets.AddOffset(p.name, p.index, start, -1)
	j.await("DeleteRecords", func(ctx context.Context) error {
		results, err := j.primary.admin.DeleteRecords(ctx, offsets)
		return cmp.Or(err, results.Error())
	})
	p.Start = start
}

// evict leaves the present records of the tiered topics only in the primary's bucket. Later ones stay local too.
func (j *journey) evict() {
	ends := map[*partition]int64{}
	for _, p := range j.where(isTiered) {
		ends[p] = p.End()
		j.primary.configure(p, "local.retention.ms", "1000")
	}
	j.write()
	for p, end := range ends {
		j.await("the eviction of "+p.String(), func(ctx context.Context) error {
			for q := range ends {
				j.produce(j.nudge(q))
			}
			start, err := p.offset(ctx, j.primary.admin.ListLocalLogStartOffsets)
			return cmp.Or(err, expect(start >= end, "the local log starts at %d, below %d", start, end))
		})
	}
	for p := range ends {
		j.primary.configure(p, "local.retention.ms", "-2")
	}
}

// nudge returns 1 record. It rolls a segment that is due, after which a broker applies size retention and evicts without
// waiting for its periodic check.
func (j *journey) nudge(p *partition) batch {
	j.writes++
	return batch{p: {kgo.KeyStringRecord(fmt.Sprint("r", j.writes), "nudge")}}
}

// ballast returns a record of 512 KiB.
func (j *journey) ballast(p *partition) batch {
	j.writes++
	return batch{p: {kgo.KeySliceRecord(fmt.Append(nil, "r", j.writes), bytes.Repeat([]byte{'.'}, 512<<10))}}
}

// sizeRetention mirrors a topic that keeps more than its retention.bytes, because it has only 1 segment.
func (j *journey) sizeRetention() {
	j.ensureStandby()
	p := j.addTopic(topic{name: j.unique("sized")},
		configs{"retention.bytes": "1048576", "segment.bytes": "1073741824", "segment.ms": "86400000"})
	for range 3 {
		for range 3 {
			j.produce(j.ballast(p))
		}
		j.checkAll()
	}
	j.deleteBelow(p, p.End()) // After a promotion or a restore, retention may rightly delete them.
}

// tierCompacted tiers a topic whose backup has a value that compaction has since removed.
func (j *journey) tierCompacted() {
	p := j.addTopic(topic{name: j.unique("table"), compacted: true}, nil)
	j.produce(batch{p: {kgo.KeyStringRecord("customer", "erased")}})
	j.primary.awaitUploads(p)
	j.await("the compaction of "+p.String(), func(ctx context.Context) error {
		j.produce(batch{p: {{Key: []byte("customer")}}})
		view, err := j.primary.read(ctx, p, nil)
		return cmp.Or(err, expect(!slices.Contains(view.Records, p.Records[0]), "the value is still there"))
	})
	j.checkAll()
	j.primary.configure(p, "cleanup.policy", "delete")
	j.primary.configure(p, "remote.storage.enable", "true")
	p.compacted, p.tiered = false, true
	j.evict()
	j.awaitConfig(p, "remote.storage.enable", "true")
}

// awaitConfig waits until every copy has a config, which a forced promotion would otherwise be entitled to lose.
func (j *journey) awaitConfig(p *partition, key, want string) {
	j.checkAll()
	for _, s := range j.copies() {
		j.await(key+" in "+s.set.Name, func(ctx context.Context) error {
			results, err := s.admin.DescribeTopicConfigs(ctx, p.name)
			result, missing := results.On(p.name, nil)
			found := slices.ContainsFunc(result.Configs, func(c kadm.Config) bool {
				return c.Key == key && c.MaybeValue() == want
			})
			return cmp.Or(err, missing, result.Err, expect(found, "that of %s is not %s", p.name, want))
		})
	}
}
