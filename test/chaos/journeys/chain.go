package journeys

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"k8s.io/apimachinery/pkg/api/meta"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/localkube"
)

const (
	// timeInBackup exceeds the default retention of records and of group offsets, which is 7 days.
	timeInBackup = 10 * 24 * time.Hour
	// timeInService exceeds the first hour after a restore, in which brokers apply no retention.
	timeInService = 2 * time.Hour
)

// restoreChain restores a point 10 days later. From there it restores up to 2 topics, each from the previous one, and,
// unless there are 2, the whole cluster again after another 10 days. 2 hours later, nothing may have expired.
//
// A clock cannot be moved back, so the chain is a detour with sites of its own.
func (j *journey) restoreChain() {
	from := j.pickIntactPoint()
	detour := &journey{
		env: j.env, random: j.random, taken: j.taken, serial: j.serial, dismissed: j.dismissed, oldRelease: j.oldRelease,
	}
	defer func() { j.serial = detour.serial }()
	detour.restoreLater(from, timeInBackup)

	source, topics := pick(j.random, detour.where(func(p *partition) bool { return !p.compacted })).name, j.random.IntN(3)
	for range topics {
		source = detour.restoreAgain(source)
	}
	if first := detour.primary; topics < 2 {
		next := detour.createFuturePoint()
		first.destroy()
		detour.restoreLater(next, first.ahead+timeInBackup)
	}

	last := detour.primary
	last.setClocks(last.ahead + timeInService)
	detour.awaitRetentionCheck(last)
	detour.check(last)
	last.destroy()
}

// restoreLater makes a restore of a point the primary. Its clocks are ahead before it can read the point.
func (j *journey) restoreLater(from *point, ahead time.Duration) {
	link := hwv1alpha1.BucketPrefix(j.unique("link"))
	s := j.newSiteKeeping(new(shortKeep), &hwv1alpha1.RestoreSpec{From: hwv1alpha1.RestoreSource{Prefix: link}, At: &from.at})
	j.say("  %s is restored from %s, with its clocks %v ahead", s.set.Name, from, ahead)
	j.primary, j.partitions = s, cloneModel(from.partitions)
	s.setClocks(ahead)
	j.await("the restore to lack its source", func(context.Context) error {
		j.refresh(s.set)
		c := meta.FindStatusCondition(s.set.Status.Conditions, hwv1alpha1.ReplicaSetRestored)
		lacking := []string{hwv1alpha1.ReasonBackupInvalid, hwv1alpha1.ReasonNotInBackup}
		return expect(c != nil && slices.Contains(lacking, c.Reason), "the condition is %v", c)
	})
	must(os.Symlink(string(from.prefix), filepath.Join(j.volumeDir(j.namespace), string(link))))
	j.await("the restore", func(context.Context) error { return s.has(hwv1alpha1.ReplicaSetRestored) })
	s.awaitReady()
}

// restoreAgain adds a restore of one of the primary's topics to the model, and returns its name.
func (j *journey) restoreAgain(source string) string {
	from := j.createFuturePoint()
	t := j.restoringTopic(from, source, j.unique("again"))
	j.create(t)
	j.awaitRestored(t)
	copies := from.partitionsOf(source)
	copies[0].name = t.Name // All of them share the topic.
	j.partitions = append(j.partitions, copies...)
	j.remove(t)
	return t.Name
}

// createFuturePoint is createPoint for brokers whose clocks are ahead of the operator's. To the operator, their uploads
// are always recent enough.
func (j *journey) createFuturePoint() *point {
	j.primary.awaitUploads(j.partitions...)
	j.primary.awaitOffsetUploads()
	return j.createPoint()
}

// setClocks lasts as long as the site's pods.
func (s *site) setClocks(ahead time.Duration) {
	for id := range brokers {
		s.await("the clock of "+s.pod(id), func(context.Context) error {
			return localkube.SetClock(s.Dir, s.namespace+"/"+s.pod(id), ahead)
		})
	}
	s.ahead = ahead
}

// awaitRetentionCheck waits until every broker has applied retention by time, which it does every 30 s. No condition
// shows a check that correctly deletes nothing, so each broker gets a record that the check must delete.
func (j *journey) awaitRetentionCheck(s *site) {
	witness, records := &topic{name: j.unique(scratchPrefix)}, batch{}
	wanted := kmsg.CreateTopicsRequestTopic{Topic: witness.name, NumPartitions: -1, ReplicationFactor: -1}
	for id := range int32(brokers) {
		wanted.ReplicaAssignment = append(wanted.ReplicaAssignment,
			kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: id, Replicas: []int32{id}})
		records[&partition{topic: witness, index: id}] = []*kgo.Record{{Timestamp: time.Now().Add(-30 * 24 * time.Hour)}}
	}
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = append(request.Topics, wanted)
	must(kerr.ErrorForCode(value(request.RequestWith(j.ctx, s.kafka)).Topics[0].ErrorCode))
	j.send(s.kafka, records)
	for p := range records {
		j.await("a retention check of "+s.pod(int(p.index)), func(ctx context.Context) error {
			start, err := p.offset(ctx, s.admin.ListStartOffsets)
			return cmp.Or(err, expect(start > 0, "%s still has its expired record", p))
		})
	}
	s.deleteTopic(witness.name)
}
