package journeys

import (
	"cmp"
	"context"
	"slices"
	"time"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// newStandby replaces the standby with a new cluster.
func (j *journey) newStandby() {
	j.emptyStandby()
	j.follow(j.unique("mirror"), hwv1alpha1.ExistingTopicsSkip)
}

// takeOver is newStandby after a client has created the topics there, with configs that would delete the records.
func (j *journey) takeOver() {
	j.emptyStandby()
	for _, p := range j.where(isFirst) {
		j.standby.createTopic(p.name, configs{"retention.ms": "1000", "retention.bytes": "1", "segment.ms": "1000"})
	}
	j.follow(j.unique("mirror"), hwv1alpha1.ExistingTopicsTakeOver)
}

func (j *journey) dropStandby() {
	if j.standby != nil {
		j.standby.destroy()
	}
	j.standby, j.mayDiverge = nil, false
}

func (j *journey) emptyStandby() {
	j.dropStandby()
	j.standby = j.newSite(nil)
	j.standby.awaitReady()
}

// ensureStandby prefers a former primary to a new cluster.
func (j *journey) ensureStandby() {
	switch {
	case j.standby == nil:
		j.newStandby()
	case j.standby.mirror == nil:
		j.follow(j.unique("mirror"), hwv1alpha1.ExistingTopicsTakeOver)
	}
}

func (j *journey) follow(name string, existing hwv1alpha1.ExistingTopicsPolicy) {
	j.say("  %s copies %s to %s (%s)", name, j.primary.set.Name, j.standby.set.Name, existing)
	j.standby.mirror = &hwv1alpha1.Mirror{ObjectMeta: j.named(name), Spec: hwv1alpha1.MirrorSpec{
		ReplicaSetRef: hwv1alpha1.LocalReplicaSetReference{Name: j.standby.set.Name},
		Source:        j.primary.asSource(j.unique("login")),
		Topics: hwv1alpha1.NameSelector{
			Include: []hwv1alpha1.NamePattern{".*"}, Exclude: []hwv1alpha1.NamePattern{".*" + scratchPrefix + ".*"},
		},
		ExistingTopics: existing,
	}}
	clear(j.standby.views)
	j.create(j.standby.mirror)
	j.check(j.standby)
}

// resyncIfJustified repeats its consent, because one covers only the topics that have stopped by then.
func (j *journey) resyncIfJustified() {
	m := j.standby.mirror
	if !j.mayDiverge || m.Spec.Resync != nil && time.Since(m.Spec.Resync.RequestedAt.Time) < 10*time.Second {
		return
	}
	for _, problem := range m.Status.Problems {
		if slices.Contains([]string{
			hwv1alpha1.ReasonDiverged, hwv1alpha1.ReasonSourceTruncated, hwv1alpha1.ReasonSourceRecreated,
			hwv1alpha1.ReasonOvertakenByRetention,
		}, problem.Reason) {
			j.say("  resync, because %s has %s", problem.Topic, problem.Reason)
			j.patch(m, `{"spec":{"resync":{"topics":[".*"],"requestedAt":%q}}}`, time.Now().UTC().Format(time.RFC3339))
			return
		}
	}
}

// sameEnds covers the markers and open transactions, which a read_committed consumer does not see.
func (j *journey) sameEnds(ctx context.Context) error {
	for _, p := range j.partitions {
		source, sourceErr := p.offset(ctx, j.primary.admin.ListEndOffsets)
		end, err := p.offset(ctx, j.standby.admin.ListEndOffsets)
		differs := expect(end == source, "%s ends at %d, and its copy at %d", p, source, end)
		if err := cmp.Or(sourceErr, err, differs); err != nil {
			return err
		}
	}
	return nil
}

// promote does not wait for the last records and offsets to be copied: a planned promotion must do that.
func (j *journey) promote() {
	j.ensureStandby()
	j.write()
	j.switchOver(hwv1alpha1.PromotionPlanned)
}

// failOver promotes by force during a transaction. The former primary returns and accepts records that must vanish.
func (j *journey) failOver() {
	j.ensureStandby()
	j.straddle()
	j.primary.hibernate()
	j.switchOver(hwv1alpha1.PromotionForced)
	j.standby.wake()
	j.standby.awaitReady()
	j.send(j.standby.kafka, j.newBatch("abandoned", j.where(func(*partition) bool { return j.random.IntN(2) == 0 })))
	j.mayDiverge = true
}

// failBack returns the clients to a former primary, and reverses the Mirror again.
func (j *journey) failBack() {
	if j.standby == nil || j.standby.mirror != nil {
		j.failOver()
		j.write()
	}
	j.promote()
	j.ensureStandby()
}

func (j *journey) switchOver(mode hwv1alpha1.PromotionMode) {
	m := j.standby.mirror
	j.patch(m, `{"spec":{"promotion":{"mode":%q,"quietPeriod":"5s"}}}`, mode)
	j.await("the promotion", func(context.Context) error {
		j.refresh(m)
		return allTrue(m, m.Status.Conditions, hwv1alpha1.MirrorPromoted)
	})
	j.remove(m)
	j.standby.mirror = nil
	j.primary, j.standby = j.standby, j.primary
	j.primary.connect()
	j.check(j.primary)
}

// shortRetention applies a Topic with too short a retention to the standby, and deletes it again.
func (j *journey) shortRetention() {
	j.ensureStandby()
	p := j.partitions[0]
	mistake := &hwv1alpha1.Topic{ObjectMeta: j.named(p.name), Spec: hwv1alpha1.TopicSpec{
		ReplicaSetRef:     hwv1alpha1.ReplicaSetReference{Name: j.standby.set.Name},
		Partitions:        int32(len(j.where(func(q *partition) bool { return q.topic == p.topic }))),
		ReplicationFactor: new(int32(brokers)),
		Retention:         &hwv1alpha1.Retention{Time: new(hwv1alpha1.Duration("1s"))},
	}}
	j.create(mistake)
	j.await("the Topic", func(context.Context) error {
		j.refresh(mistake)
		return allTrue(mistake, mistake.Status.Conditions, hwv1alpha1.TopicReady)
	})
	j.awaitRetentionCheck(j.standby)
	j.remove(mistake)
	j.awaitConfig(p, "retention.ms", "604800000")
}
