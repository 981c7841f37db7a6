package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

const (
	// keep is short, so that the brokers thin and sweep several times a minute.
	keep hwv1alpha1.Duration = "30m"
	// A journey forgets a point well before it expires, and before it is one of more than 100 requested ones.
	maxPointAge = 20 * time.Minute
	maxPoints   = 80
)

// point is a requested restore point with the model of its time. It outlives its site.
type point struct {
	at         metav1.Time
	prefix     hwv1alpha1.BucketPrefix
	step       int
	partitions []*partition
	// lacking has the partitions of which a step has deleted an object that the point may list.
	lacking map[string]bool
}

func (p *point) String() string {
	return fmt.Sprintf("the point of step %d (%s at %s)", p.step, p.prefix, p.at.UTC().Format(time.TimeOnly))
}

// cloneModel returns a copy that shares nothing with the original.
func cloneModel(partitions []*partition) (clones []*partition) {
	topics := map[*topic]*topic{}
	for _, p := range partitions {
		if topics[p.topic] == nil {
			topics[p.topic] = new(*p.topic)
		}
		clones = append(clones, &partition{topics[p.topic], p.index, p.Clone()})
	}
	return clones
}

func (s *site) prefix() hwv1alpha1.BucketPrefix { return s.set.Spec.TieredStorage.Prefix }

// ensurePoints gives a primary that has run without restore points its first one.
func (j *journey) ensurePoints() {
	if !j.primary.keepsPoints {
		j.primary.patch(j.primary.set, `{"spec":{"tieredStorage":{"backup":{"keep":%q}}}}`, keep)
		j.primary.keepsPoints = true
		j.primary.restart()
		j.remember()
	}
}

// remember requests a restore point, if the primary keeps any. No transaction may be open.
func (j *journey) remember() {
	s := j.primary
	if !s.keepsPoints {
		return
	}
	now := metav1.Now().Rfc3339Copy()
	s.patch(s.set, `{"spec":{"tieredStorage":{"backup":{"requestedAt":%q}}}}`, now.UTC().Format(time.RFC3339))
	j.await("a restore point of "+s.set.Name, func(context.Context) error {
		j.refresh(s.set)
		status := s.set.Status.RestorePoints
		if status == nil || status.Requested == nil || !status.RequestedAt.Equal(&now) {
			return errors.Join(fmt.Errorf("the status has %+v", status), s.has(hwv1alpha1.ReplicaSetRestorePointsValid))
		}
		// Times are rounded up, so until then another point could get the same time and the next step's changes.
		return expect(time.Now().After(status.Requested.Time), "its time has not passed")
	})
	j.points = append(j.points, &point{
		at: *s.set.Status.RestorePoints.Requested, prefix: s.prefix(), step: len(j.taken),
		partitions: cloneModel(j.partitions), lacking: map[string]bool{},
	})
	for len(j.points) > maxPoints || time.Since(j.points[0].at.Time) > maxPointAge {
		j.points = j.points[1:]
	}
}

func (j *journey) newestPoint() *point { return j.points[len(j.points)-1] }

// loseObject deletes an object of the primary, which the points since its upload may share.
func (j *journey) loseObject(p *partition, path string) {
	info, err := os.Stat(path)
	if err != nil { // The leader has just replaced it.
		return
	}
	must(os.RemoveAll(path))
	for _, earlier := range j.points {
		if earlier.prefix == j.primary.prefix() && !earlier.at.Time.Before(info.ModTime()) {
			earlier.lacking[p.String()] = true
		}
	}
}

// rewind replaces both sites with a restore of a random point of any site, and continues from the model of that time.
func (j *journey) rewind() {
	j.ensurePoints()
	intact := slices.DeleteFunc(slices.Clone(j.points), func(p *point) bool { return len(p.lacking) > 0 })
	from := pick(j.random, intact) // The point after the previous step is one.
	j.dropStandby()
	j.primary.destroy()
	s := j.newSite(&hwv1alpha1.RestoreSpec{From: hwv1alpha1.RestoreSource{Prefix: from.prefix}, At: &from.at})
	j.say("  %s is restored from %s", s.set.Name, from)
	j.primary, j.partitions = s, cloneModel(from.partitions)
	j.finishRestore(s)
	selected := s.set.Status.Restore.RestorePoint
	must(expect(selected.Equal(&from.at), "the status names the restore point %v", selected))
	j.awaitTopics()
}

// awaitTopics waits until the primary has the model's topics and partitions, and no others.
func (j *journey) awaitTopics() {
	want := map[string]int{}
	for _, p := range j.partitions {
		want[p.name]++
	}
	j.await("the model's topics", func(ctx context.Context) error {
		topics, err := j.primary.admin.ListTopics(ctx)
		got := map[string]int{}
		for name, t := range topics {
			got[name] = len(t.Partitions)
		}
		return cmp.Or(err, expect(maps.Equal(got, want), "the partition counts are %v, not %v", got, want))
	})
}
