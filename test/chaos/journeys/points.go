package journeys

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/internal/storage/tier/points"
)

const (
	// shortKeep makes the brokers thin, sweep and check the points every 10 s.
	shortKeep       hwv1alpha1.Duration = "8m"
	shortKeepPeriod                     = 8 * time.Minute
	// A journey forgets a point well before it expires.
	maxPointAge = 5 * time.Minute
	// stepsPerPoint saves time: a point takes about 5 s, because the operator polls the brokers.
	stepsPerPoint = 3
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

// shortenKeep gives the primary shortKeep.
func (j *journey) shortenKeep() {
	if s := j.primary; s.keep != shortKeepPeriod {
		s.hibernate()
		s.patch(s.set, `{"spec":{"tieredStorage":{"backup":{"keep":%q}}}}`, shortKeep)
		s.keep = shortKeepPeriod
		s.wake()
		s.awaitReady()
	}
}

// ensurePoints makes the primary keep restore points.
func (j *journey) ensurePoints() {
	if j.primary.keep == 0 {
		j.shortenKeep()
	}
}

// recentPoints returns the remembered points, of which at least 1 is intact.
func (j *journey) recentPoints() []*point {
	j.ensurePoints()
	j.points = slices.DeleteFunc(j.points, func(p *point) bool { return time.Since(p.at.Time) > maxPointAge })
	if !slices.ContainsFunc(j.points, (*point).intact) {
		j.remember()
	}
	return j.points
}

func (p *point) intact() bool { return len(p.lacking) == 0 }

func (j *journey) pickIntactPoint() *point {
	return pick(j.random, slices.DeleteFunc(slices.Clone(j.recentPoints()), func(p *point) bool { return !p.intact() }))
}

// remember requests a restore point, if the primary keeps any. No transaction may be open.
func (j *journey) remember() { j.rememberDuring(func() {}) }

// rememberDuring is remember, and calls meanwhile while the point is being created. meanwhile must not change the model.
func (j *journey) rememberDuring(meanwhile func()) {
	if j.primary.keep == 0 {
		meanwhile()
		return
	}
	request := j.primary.requestPoint()
	meanwhile()
	j.points = append(j.points, j.pointOf(request))
}

// createPoint returns a new point of the primary without remembering it.
func (j *journey) createPoint() *point { return j.pointOf(j.primary.requestPoint()) }

func (j *journey) pointOf(request time.Time) *point {
	return &point{
		at: j.primary.awaitPoint(request), prefix: j.primary.prefix(), step: len(j.taken),
		partitions: cloneModel(j.partitions), lacking: map[string]bool{},
	}
}

// requestPoint returns the time that identifies the request.
func (s *site) requestPoint() time.Time {
	now := time.Now().Truncate(time.Second)
	s.patch(s.set, `{"spec":{"tieredStorage":{"backup":{"requestedAt":%q}}}}`, now.UTC().Format(time.RFC3339))
	return now
}

// awaitPoint returns the time of a requested point. It reads the bucket, which has the point up to 5 s before the status.
func (s *site) awaitPoint(request time.Time) (at metav1.Time) {
	s.await("a restore point of "+s.set.Name, func(ctx context.Context) error {
		p, err := s.findPoint(ctx, func(p points.Point) bool { return p.RequestedAtMs == request.UnixMilli() })
		if err != nil {
			return errors.Join(err, s.has(hwv1alpha1.ReplicaSetRestorePointsValid))
		}
		// Times are rounded up, so until then another point could get the same time and the next step's changes.
		at = metav1.NewTime(time.UnixMilli(p.AtMs))
		return expect(time.Now().Add(s.ahead).After(at.Time), "its time has not passed")
	})
	return at
}

func (s *site) findPoint(ctx context.Context, matches func(points.Point) bool) (points.Point, error) {
	catalog, err := points.Load(ctx, value(objstore.NewDir(s.backupDir())))
	if i := slices.IndexFunc(catalog.Points, matches); i >= 0 {
		return catalog.Points[i], nil
	}
	return points.Point{}, cmp.Or(err, errors.New("the catalog does not list the point"))
}

// checkValidity compares what the primary reports about one of its points with the outcome of a restore from it.
func (j *journey) checkValidity(from *point, restored bool) {
	s := j.primary
	if from.prefix != s.prefix() || restored && s.lostObjects { // Another topic or point may then be damaged.
		return
	}
	j.await("RestorePointsValid to agree with the restore", func(ctx context.Context) error {
		invalid := s.has(hwv1alpha1.ReplicaSetRestorePointsValid)
		if restored {
			return invalid
		}
		p, err := s.findPoint(ctx, func(p points.Point) bool { return p.AtMs == from.at.UnixMilli() })
		return cmp.Or(err,
			expect(meta.IsStatusConditionFalse(s.set.Status.Conditions, hwv1alpha1.ReplicaSetRestorePointsValid),
				"%s cannot be restored, but the condition is not false", from),
			expect(p.Damage != "", "%s cannot be restored, but is not listed as damaged", from))
	})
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
	from := j.pickIntactPoint()
	j.dropStandby()
	j.primary.destroy()
	s := j.newSite(&hwv1alpha1.RestoreSpec{From: hwv1alpha1.RestoreSource{Prefix: from.prefix}, At: &from.at})
	j.say("  %s is restored from %s", s.set.Name, from)
	j.primary, j.partitions = s, cloneModel(from.partitions)
	j.finishRestore(s)
	selected := s.set.Status.Restore.RestorePoint
	must(expect(selected.Equal(&from.at), "the status names the restore point %v", selected))
	j.awaitTopics()
	j.checkRelayRestored()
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
