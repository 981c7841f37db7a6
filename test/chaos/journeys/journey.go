package journeys

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"math/rand/v2"
	"strings"

	"github.com/twmb/franz-go/pkg/sasl"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/test/chaos/oracle"
)

// journey is one sequence of steps. No step destroys the last copy of a record in the current model.
type journey struct {
	*env
	seed   uint64
	random *rand.Rand
	taken  []step
	serial int // makes names unique
	writes int // makes values unique

	partitions []*partition // the model
	points     []*point     // earlier models, the oldest first
	primary    *site        // has the clients
	standby    *site        // nil, a copy of the primary, or a former primary without a Mirror
	// dismissed is the login of a deleted User, which earlier points and volumes still have.
	dismissed sasl.Mechanism
	// mayDiverge is set while a step justifies a resync. At any other time, a Mirror that needs one fails the journey.
	mayDiverge bool
	// oldRelease is set while a release up to 0.4.0 runs. Its sites start without restore points, which 0.3.0 lacks.
	oldRelease bool
}

// run returns program.ErrNotRun if the host lacks what a step needs and the steps were requested by name.
func (j *journey) run(route iter.Seq[step], requested bool) error {
	var notRun error
	err := attempt(func() {
		j.begin()
		for s := range route {
			if err := s.usable(j.ctx); err != nil {
				notRun = fmt.Errorf("%w (step %s)", err, s.name)
				j.say("%v", notRun)
				continue
			}
			j.taken = append(j.taken, s)
			j.random = rand.New(rand.NewPCG(j.seed, uint64(len(j.taken))))
			j.say("step %d: %s", len(j.taken), s.name)
			s.take(j)
			j.check(j.primary) // before new commits replace the group offsets
			j.applyRelay()
			j.write()
			if len(j.taken)%stepsPerPoint == 0 {
				j.rememberDuring(j.checkAll)
			} else {
				j.checkAll()
			}
		}
	})
	if err != nil {
		j.say("FAILED: %s", j.report(err))
		return fmt.Errorf("%s failed; replay it with\n  %s", j.namespace, j.replay())
	}
	j.say("seed %d passed %d steps with %d records: %s", j.seed, len(j.taken), j.writes, names(j.taken))
	if requested {
		return notRun
	}
	return nil
}

func (j *journey) begin() {
	j.say("seed %d", j.seed)
	j.random = rand.New(rand.NewPCG(j.seed, 0))
	j.create(&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: j.namespace}})
	j.createBucket()
	j.primary = j.newSite(nil)
	j.primary.awaitReady()
	for _, t := range []topic{
		{name: "plain", relayed: true},
		{name: "compacted", compacted: true, relayed: true},
		{name: "tiered", tiered: true},
		{name: "txn", transactional: true},
		{name: "compactedtxn", compacted: true, transactional: true},
		{name: "tieredtxn", tiered: true, transactional: true, relayed: true},
	} {
		j.addTopic(t, nil)
	}
	j.applyRelay()
	j.write()
	j.checkAll()
	if !j.primary.open {
		j.dismissUser()
	}
}

func (j *journey) unique(prefix string) string {
	j.serial++
	return fmt.Sprint(prefix, j.serial)
}

func pick[T any](random *rand.Rand, from []T) T { return from[random.IntN(len(from))] }

// copies returns the sites that must match the model.
func (j *journey) copies() []*site {
	if j.standby == nil || j.standby.mirror == nil {
		return []*site{j.primary}
	}
	return []*site{j.primary, j.standby}
}

func (j *journey) checkAll() {
	for _, s := range j.copies() {
		j.check(s)
	}
}

// check waits until a site matches the model. A difference that lag cannot explain fails the journey immediately.
func (j *journey) check(s *site) {
	j.await(s.set.Name+" to match the model", func(ctx context.Context) error {
		j.refresh(s.set)
		if s.mirror == nil {
			return j.compare(ctx, s)
		}
		j.refresh(s.mirror)
		j.resyncIfJustified()
		caughtUp := allTrue(s.mirror, s.mirror.Status.Conditions, hwv1alpha1.MirrorCaughtUp)
		if caughtUp != nil {
			return caughtUp
		}
		return errors.Join(j.compare(ctx, s), j.sameEnds(ctx))
	})
	j.checkClosed(s)
	if s.mirror != nil {
		j.mayDiverge = false
	}
}

func (j *journey) compare(ctx context.Context, s *site) error {
	var differences []error
	final := false
	for _, p := range j.partitions {
		reported := oracle.Named(p.String(), s.messages())
		view, err := s.read(ctx, p, reported)
		if err != nil {
			differences = append(differences, fmt.Errorf("%s of %s: %w", p, s.set.Name, err))
			continue
		}
		for _, d := range p.Compare(view, s.views[p], reported) {
			differences = append(differences, fmt.Errorf("%s of %s: %s", p, s.set.Name, d))
			final = final || d.Kind.Final()
		}
		// A resync may copy a partition again, with values that only the copy had compacted. A reported range was not
		// read, so its absence does not mean that compaction has removed it.
		if s.mirror == nil && len(reported) == 0 {
			s.views[p] = view
		}
	}
	if final {
		must(errors.Join(differences...))
	}
	return errors.Join(differences...)
}

func (j *journey) report(err error) string {
	lines := []string{err.Error(), "steps: " + names(j.taken)}
	for _, s := range []*site{j.primary, j.standby} {
		if s != nil {
			lines = append(lines, "last status of "+s.set.Name+":\n    "+strings.Join(s.messages(), "\n    "))
		}
	}
	return strings.Join(lines, "\n  ")
}

// replay returns a command that repeats the steps and their random choices, though not their timing.
func (j *journey) replay() string {
	args := "-bin " + j.Options.Bin
	if j.newBin != "" {
		args = "-bin COPY_OF_OLD_BINARIES -new-bin " + j.newBin
	}
	if j.earlier {
		args += " -earlier-release"
	}
	if len(j.taken) > 0 {
		args += " -steps " + names(j.taken)
	}
	return fmt.Sprintf("make journeys SEED=%d JOURNEYS_ARGS='%s'", j.seed, args)
}
