package journeys

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"k8s.io/apimachinery/pkg/api/meta"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/test/chaos/oracle"
)

// scratchPrefix is in the names of the topics that last for only 1 step. Mirrors exclude them.
const scratchPrefix = "scratch"

// partitionsOf returns a copy of a topic's model.
func (p *point) partitionsOf(name string) []*partition {
	return slices.DeleteFunc(cloneModel(p.partitions), func(q *partition) bool { return q.name != name })
}

// restoringTopic returns a Topic that restores a topic of a point into the primary.
func (j *journey) restoringTopic(from *point, source, name string) *hwv1alpha1.Topic {
	j.say("  %s is restored from %s in %s", name, source, from)
	restore := &hwv1alpha1.TopicRestore{Topic: source, At: new(from.at), Groups: true}
	if from.prefix != j.primary.prefix() {
		restore.From = &hwv1alpha1.TopicRestoreSource{Prefix: from.prefix}
	}
	return j.topicLike(from.partitionsOf(source), name, restore)
}

// topicLike returns a Topic in the primary with the settings of a topic's model.
func (j *journey) topicLike(partitions []*partition, name string, restore *hwv1alpha1.TopicRestore) *hwv1alpha1.Topic {
	spec := hwv1alpha1.TopicSpec{
		ReplicaSetRef:     hwv1alpha1.ReplicaSetReference{Name: j.primary.set.Name},
		Partitions:        int32(len(partitions)),
		ReplicationFactor: new(int32(brokers)),
		Config:            map[string]hwv1alpha1.ConfigValue{},
		Restore:           restore,
	}
	for key, v := range partitions[0].logConfigs() {
		spec.Config[key] = hwv1alpha1.ConfigValue(v)
	}
	if partitions[0].tiered {
		spec.Tiering = &hwv1alpha1.Tiering{}
	}
	return &hwv1alpha1.Topic{ObjectMeta: j.named(name), Spec: spec}
}

// awaitRestored returns false if the Topic instead names a missing range of a partition that may lack one.
func (j *journey) awaitRestored(t *hwv1alpha1.Topic, mayLack ...*partition) (restored bool) {
	j.await("the restore of "+t.Name, func(context.Context) error {
		j.refresh(t)
		var messages []string
		for _, c := range t.Status.Conditions {
			messages = append(messages, c.Message)
		}
		for _, p := range mayLack {
			if named := oracle.Named(p.String(), messages); len(named) > 0 {
				j.say("  %s is reported to lack %v", p, named)
				return nil
			}
		}
		err := allTrue(t, t.Status.Conditions, hwv1alpha1.TopicRestored, hwv1alpha1.TopicReady)
		restored = err == nil
		return err
	})
	if at := t.Spec.Restore.At; restored && at != nil {
		selected := t.Status.Restore.RestorePoint
		must(expect(selected.Equal(at), "%s names the restore point %v", t.Name, selected))
	}
	j.primary.connect() // The client has cached the topics' ids.
	return restored
}

// restoreTopic restores a random topic of a random point of any site.
func (j *journey) restoreTopic() {
	from := pick(j.random, j.recentPoints())
	j.tryCopy(from, pick(j.random, from.partitions).name)
}

// tryCopy restores a topic under a new name, compares it, writes to it, and deletes it.
func (j *journey) tryCopy(from *point, source string) {
	t := j.restoringTopic(from, source, j.unique(scratchPrefix))
	t.Spec.DeletionPolicy = new(hwv1alpha1.DeletionDelete)
	j.create(t)
	copies := from.partitionsOf(source)
	mayLack := slices.DeleteFunc(slices.Clone(copies), func(p *partition) bool { return !from.lacking[p.String()] })
	copies[0].name = t.Name // All of them share the topic.
	restored := j.awaitRestored(t, mayLack...)
	j.checkValidity(from, restored)
	if restored {
		others := j.partitions
		j.partitions = slices.Concat(others, copies)
		j.awaitTopics()
		j.check(j.primary)
		j.write()
		j.check(j.primary)
		j.partitions = others
	}
	j.remove(t)
	j.primary.connect()
	j.awaitTopics()
}

// undoDeletion deletes a random topic with records that no backup has yet, and undoes that. Half of the time, a broker
// is killed in between.
func (j *journey) undoDeletion() {
	j.write()
	name := pick(j.random, j.partitions).name
	j.say("  the deletion of %s is undone", name)
	t := j.topicLike(j.where(func(p *partition) bool { return p.name == name }), name, &hwv1alpha1.TopicRestore{})
	j.primary.deleteTopic(name)
	if j.random.IntN(2) == 0 {
		j.killBroker(j.primary)
	}
	j.create(t)
	j.awaitRestored(t)
	restored := meta.FindStatusCondition(t.Status.Conditions, hwv1alpha1.TopicRestored)
	must(expect(restored.Reason == hwv1alpha1.ReasonRestoreComplete, "%s has %s", name, describe(*restored)))
	j.remove(t)
	j.awaitTopics()
}

// dropTopic deletes a topic, and removes it from the model.
func (j *journey) dropTopic(name string) {
	j.primary.deleteTopic(name)
	j.partitions = j.where(func(p *partition) bool { return p.name != name })
}

func (s *site) deleteTopic(name string) {
	s.await("the deletion of "+name, func(ctx context.Context) error {
		_, err := s.admin.DeleteTopic(ctx, name)
		if errors.Is(err, kerr.UnknownTopicOrPartition) { // An earlier attempt timed out.
			return nil
		}
		return err
	})
}

// undoRetention lets a wrong retention delete the records of a topic. The topic is new, because retention pauses for
// those that were restored or promoted.
func (j *journey) undoRetention() {
	j.ensurePoints()
	p := j.addTopic(topic{name: j.unique("expired"), tiered: j.random.IntN(2) == 0}, nil)
	j.write()
	j.remember()
	j.primary.configure(p, "retention.ms", "1000")
	j.primary.configure(p, "retention.bytes", "1")
	j.await("the retention of "+p.String(), func(ctx context.Context) error {
		j.send(j.primary.kafka, j.nudge(p))
		start, err := p.offset(ctx, j.primary.admin.ListStartOffsets)
		return cmp.Or(err, expect(start >= p.End(), "it starts at %d, below %d", start, p.End()))
	})
	j.replace(j.restoringTopic(j.newestPoint(), p.name, p.name))
}

// replace deletes a topic, waits until the backup has lost it too, and restores it. The topic outlives its Topic.
func (j *journey) replace(t *hwv1alpha1.Topic) {
	j.primary.deleteTopic(t.Name)
	j.primary.awaitBackup(nil)
	j.create(t)
	j.awaitRestored(t)
	j.remove(t)
	j.awaitTopics()
	clear(j.primary.views) // The backup may have values that the deleted topic had compacted.
	j.mayDiverge = true    // The topic has a new id.
}
