package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"text/tabwriter"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/test/chaos/oracle"
	"github.com/highwater-io/highwater/test/devcluster"
)

// The documented delays of the status. They are repeated here so that a change to the operator cannot relax the check.
const (
	isrDelay          = time.Second
	installDelay      = 15 * time.Second
	installStallDelay = time.Minute
)

const statusInterval = 200 * time.Millisecond

// withSlack allows for sampling and for a machine that runs the whole cluster.
func withSlack(delay time.Duration) time.Duration { return delay + wait.Scaled(3*time.Second) }

// statusChecker compares what the objects claim with evidence that does not come from the operator.
type statusChecker struct {
	*soak

	mu          sync.Mutex
	checks      []*statusCheck
	replicaSets map[string]*hwv1alpha1.ReplicaSet
	topics      map[string]*hwv1alpha1.Topic
	objects     map[string]*hwv1alpha1.Partition
	writes      map[string]writeResult // the last of each probe
	exits       map[replica]*oracle.Exit
	transfer    transfer
	aided       bool // VolumeLost may set Stalled
	// samples counts all of them, and excused those during a fault of the operator or the quorum.
	samples, excused int
}

// statusCheck is one kind of claim. compare runs with the checker's mutex held.
type statusCheck struct {
	oracle.Claims
	compare func(now time.Time, into oracle.ClaimSample)
}

func newStatusChecker(_ context.Context, s *soak) (soakWorkload, error) {
	c := &statusChecker{
		soak: s, replicaSets: map[string]*hwv1alpha1.ReplicaSet{}, topics: map[string]*hwv1alpha1.Topic{},
		objects: map[string]*hwv1alpha1.Partition{}, writes: map[string]writeResult{}, exits: map[replica]*oracle.Exit{},
	}
	c.checks = []*statusCheck{
		// A leader that has lost the quorum acts on an old ISR until its session ends.
		{oracle.Claims{Name: "MinISRSatisfied", Limit: withSlack(isrDelay + sessionTimeout)}, c.compareMinISR},
		{oracle.Claims{Name: "ISR cause", Limit: withSlack(isrDelay)}, c.compareCauses},
		{oracle.Claims{Name: "SnapshotInstalling", Limit: withSlack(installDelay)}, c.compareInstalling},
		{oracle.Claims{Name: "receivedBytes", Limit: withSlack(installDelay)}, c.compareReceivedBytes},
		{oracle.Claims{Name: "Installing", Limit: withSlack(installDelay)}, c.compareInstallReason(false, hwv1alpha1.ReasonInstalling)},
		{oracle.Claims{Name: "InstallStalled", Limit: withSlack(installStallDelay)}, c.compareInstallReason(true, hwv1alpha1.ReasonInstallStalled)},
		// Flux and Argo CD fail a rollout as soon as they see Stalled.
		{oracle.Claims{Name: "Stalled"}, c.compareStalled},
	}
	return c, nil
}

func (c *statusChecker) run(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { mirror(ctx, c, &hwv1alpha1.ReplicaSetList{}, c.replicaSets) })
	running.Go(func() { mirror(ctx, c, &hwv1alpha1.TopicList{}, c.topics) })
	running.Go(func() { mirror(ctx, c, &hwv1alpha1.PartitionList{}, c.objects) })
	for _, topic := range probeTopics {
		running.Go(func() { c.probeWrites(ctx, topic) })
	}
	leader, _ := c.audit.quorumLeader()
	for rest(ctx, statusInterval) {
		if current, known := c.audit.quorumLeader(); !known || current != leader {
			leader = current
			c.audit.disturbed(quorumBack)
		}
		c.sample(time.Now())
	}
}

// mirror keeps a map of the checker equal to the objects of a kind.
func mirror[T client.Object](ctx context.Context, c *statusChecker, list client.ObjectList, objects map[string]T) {
	err := devcluster.Watch(ctx, c.audit.client, list, func(object T, deleted bool) error {
		c.mu.Lock()
		defer c.mu.Unlock()
		if objects[object.GetName()] = object; deleted {
			delete(objects, object.GetName())
		}
		return nil
	})
	if err != nil {
		c.audit.fail(fmt.Errorf("watch %T: %w", list, err))
	}
}

func (c *statusChecker) sample(now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.observeTransfer(now)
	excused := c.audit.isDisturbed(now)
	if c.samples++; excused {
		c.excused++
	}
	for _, check := range c.checks {
		sample := oracle.ClaimSample{}
		// A fault of the operator or the quorum excuses a late claim, but not one that must never be made.
		if check.compare(now, sample); excused && check.Limit > 0 {
			clear(sample)
		}
		if err := check.Add(now, sample); err != nil {
			c.Say("      status: %v", err)
		}
	}
}

// compareStalled relies on the run's other checks, which require every operation to finish. The test never corrects a
// manifest, and acts as an administrator only by restoring a wiped volume.
func (c *statusChecker) compareStalled(now time.Time, into oracle.ClaimSample) {
	// An operator that is killed just after the volume is restored cannot withdraw the condition.
	c.aided = slices.Contains(c.audit.causes.Of(now, oracle.AnyPod), hwv1alpha1.ReasonVolumeLost) || c.aided && c.audit.isDisturbed(now)
	check := func(subject string, conditions []metav1.Condition) {
		if stalled := meta.FindStatusCondition(conditions, hwv1alpha1.ConditionStalled); stalled != nil {
			right := stalled.Status != metav1.ConditionTrue || c.aided && strings.HasPrefix(stalled.Message, hwv1alpha1.ReasonVolumeLost)
			into.Check(subject, right, "no person has to act on %q", stalled.Message)
		}
	}
	for name, rs := range c.replicaSets {
		check("ReplicaSet "+name, rs.Status.Conditions)
	}
	for name, t := range c.topics {
		check("Topic "+name, t.Status.Conditions)
	}
	for name, p := range c.objects {
		check("Partition "+name, p.Status.Conditions)
	}
}

func (c *statusChecker) settle(context.Context) (err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, check := range c.checks {
		err = errors.Join(err, check.Err())
	}
	return err
}

func (c *statusChecker) String() string {
	var text strings.Builder
	fmt.Fprintf(&text, "status: %d samples, %d of them during faults of the operator or the quorum\n", c.samples, c.excused)
	table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprint(table, "    CLAIM\tCOMPARISONS\tLONGEST WRONG\tLIMIT")
	for _, check := range c.checks {
		fmt.Fprintf(table, "\n    %s\t%d\t%v\t%v", check.Name, check.Checks, check.Longest.Round(100*time.Millisecond), check.Limit)
	}
	_ = table.Flush()
	return text.String()
}
