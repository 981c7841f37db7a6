package mirrorplan

import (
	"cmp"
	"slices"
	"time"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/coordinatortopic"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// MaxLag is the lag up to which a copy counts as caught up. It also hides the problems of an ordinary election.
const MaxLag = 30 * time.Second

// Observed is a cluster's metadata and what its brokers report.
type Observed struct {
	Image   *metadata.Image
	Reports map[ident.NodeID]nodeapi.Mirrors
	// Outdated lists the brokers that have responded without support for mirrors.
	Outdated []ident.NodeID

	progress map[ident.TopicPartition]*nodeapi.MirrorPartition
	// holes has the topics in which a restore has skipped records.
	holes map[ident.UUID]holes
}

// Observe keeps only the reports of each partition's current leader epoch, which are those about its current link.
func Observe(image *metadata.Image, reports map[ident.NodeID]nodeapi.Mirrors) Observed {
	o := Observed{Image: image, Reports: reports, progress: map[ident.TopicPartition]*nodeapi.MirrorPartition{}}
	o.holes = map[ident.UUID]holes{}
	for broker, report := range reports {
		if !report.Configured {
			o.Outdated = append(o.Outdated, broker)
		}
		for i, p := range report.Partitions {
			id := ident.TopicPartition{Topic: p.TopicID, Index: p.Index}
			if state, exists := image.Partition(id); exists && state.Leader == broker && state.LeaderEpoch == p.LeaderEpoch {
				o.progress[id] = &report.Partitions[i]
			}
		}
	}
	slices.Sort(o.Outdated)
	o.addRestoreLosses()
	return o
}

// Progress returns the report of each of a topic's partitions, or nil where there is none.
func (o Observed) Progress(topic *metadata.Topic) []*nodeapi.MirrorPartition {
	all := make([]*nodeapi.MirrorPartition, topic.NumPartitions())
	for i := range all {
		all[i] = o.progress[ident.TopicPartition{Topic: topic.ID, Index: int32(i)}]
	}
	return all
}

// hasOtherRevision reports whether a broker still runs another configuration of a Mirror, which may select other groups.
func (o Observed) hasOtherRevision(mirror, revision string) bool {
	for _, report := range o.Reports {
		if slices.ContainsFunc(report.Mirrors, func(m nodeapi.MirrorReport) bool { return m.Name == mirror && m.Revision != revision }) {
			return true
		}
	}
	return false
}

// transient reasons pass by themselves.
var transient = []string{hwv1alpha1.ReasonPending, hwv1alpha1.ReasonLagging, hwv1alpha1.ReasonSourceUnreachable, hwv1alpha1.ReasonLocalError}

// NeedsAction reports whether a reason of CaughtUp=False lasts until a person acts.
func NeedsAction(reason string) bool { return !slices.Contains(transient, reason) }

// Stops reports whether a reason of CaughtUp=False means that waiting does not complete the copy. It includes the reasons
// with which new records are still copied.
func Stops(reason string) bool {
	return reason != hwv1alpha1.ReasonPending && reason != hwv1alpha1.ReasonLagging
}

// Interrupts reports whether a reason of CaughtUp=False means that no records are copied.
func Interrupts(reason string) bool {
	return Stops(reason) && reason != hwv1alpha1.ReasonConflictingConfig && reason != hwv1alpha1.ReasonRecordsMissing
}

// Judge returns why a partition is not caught up, or nil if it is. The message does not change with the lag. p may be nil.
func Judge(link mirrorlink.Link, p *nodeapi.MirrorPartition) *nodeapi.MirrorProblem {
	switch recent := p != nil && p.LagMillis >= 0 && p.LagMillis <= MaxLag.Milliseconds(); {
	case p == nil:
		return nodeapi.Problemf(hwv1alpha1.ReasonPending, "the partition's leader has not reported its progress")
	case p.Problem != nil && (NeedsAction(p.Problem.Reason) || !recent):
		return p.Problem
	case link.State == mirrorlink.Closing:
		return nodeapi.Problemf(hwv1alpha1.ReasonPending, "the topic is being promoted")
	case !link.State.Copies():
		return nodeapi.Problemf(hwv1alpha1.ReasonPending, "the topic is being compared with the source")
	case p.MissingHead != nil:
		return nodeapi.Problemf(hwv1alpha1.ReasonRecordsMissing, "%s; %s", describeHead(p.Topic, headOf(p)), headRemedy)
	case p.SourceEnd < 0:
		return nodeapi.Problemf(hwv1alpha1.ReasonPending, "the leader is connecting to the source")
	case !recent || link.State == mirrorlink.Seeding && !p.Done:
		return nodeapi.Problemf(hwv1alpha1.ReasonLagging, "the copy is behind the source; kubectl highwater mirror shows its progress")
	}
	return nil
}

// leastUrgent has the reasons that rank below all others, in rising order. A reason with which the copy continues
// must not hide a topic that has stopped.
var leastUrgent = []string{
	hwv1alpha1.ReasonPending, hwv1alpha1.ReasonLagging, hwv1alpha1.ReasonConflictingConfig, hwv1alpha1.ReasonRecordsMissing,
	hwv1alpha1.ReasonSourceUnreachable, hwv1alpha1.ReasonLocalError,
}

// Worse returns the more urgent of 2 problems, either of which may be nil. It prefers a.
func Worse(a, b *nodeapi.MirrorProblem) *nodeapi.MirrorProblem {
	rank := func(p *nodeapi.MirrorProblem) int {
		if p == nil {
			return -1
		} else if i := slices.Index(leastUrgent, p.Reason); i >= 0 {
			return i
		}
		return len(leastUrgent)
	}
	if rank(b) > rank(a) {
		return b
	}
	return a
}

// Groups describes the copy of the group offsets.
type Groups struct {
	// Active counts the groups that were skipped because they have members, and ActiveIDs has some of them.
	Active    int
	ActiveIDs []string
	// Disabled and DisabledIDs are the same for the share groups that were skipped because queues are not enabled.
	Disabled    int
	DisabledIDs []string
	// Problem is set unless every group was copied within the age that was asked for.
	Problem *nodeapi.MirrorProblem
}

// GroupsWithin reports whether the offsets of all groups were copied in rounds that began at most maxAge ago.
func (o Observed) GroupsWithin(mirror string, maxAge time.Duration) (g Groups) {
	covered, complete := map[int32]bool{}, false
	for broker := range o.Image.Brokers() {
		for _, m := range o.Reports[broker.ID].Mirrors {
			if m.Name != mirror {
				continue
			}
			if g.Problem = Worse(g.Problem, m.GroupsProblem); m.Groups != nil && m.Groups.AgeMillis <= maxAge.Milliseconds() {
				g.Active, complete = g.Active+m.Groups.Active, true
				g.ActiveIDs = append(g.ActiveIDs, m.Groups.ActiveIDs...)
				g.Disabled, g.DisabledIDs = g.Disabled+m.Groups.Disabled, append(g.DisabledIDs, m.Groups.DisabledIDs...)
				for _, shard := range m.Groups.Shards {
					covered[shard] = true
				}
			}
		}
	}
	slices.Sort(g.ActiveIDs)
	slices.Sort(g.DisabledIDs)
	if topic, exists := o.Image.Topic(coordinatortopic.Offsets); complete && (!exists || len(covered) == topic.NumPartitions()) {
		g.Problem = nil
		return g
	}
	g.Problem = cmp.Or(g.Problem, nodeapi.Problemf(hwv1alpha1.ReasonPending, "the copy is in progress"))
	g.Problem = nodeapi.Problemf(g.Problem.Reason, "group offsets: %s", g.Problem.Message)
	return g
}
