package groups

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// QueueReport is the output of the queues command.
type QueueReport struct {
	Queues []Queue `json:"queues"`
	// Problems has the reasons why the report is incomplete.
	Problems []string `json:"problems,omitempty"`
	// Notes has the reasons for unknown lag times. They can be permanent, so they do not affect the exit code.
	Notes []string `json:"notes,omitempty"`
}

// Queue is a share group. Its lists are nil if they are unknown.
type Queue struct {
	Name        string `json:"name"`
	State       string `json:"state"`
	Coordinator int32  `json:"coordinator"`
	// Backlog has the sums over the partitions.
	Backlog
	// Archived is the sum over the partitions, or nil if that is unknown.
	Archived *int64 `json:"archived"`
	// LagSeconds is the largest of the partitions with a start offset. It is nil if there are none, or if one is unknown.
	LagSeconds *float64         `json:"lagSeconds"`
	Members    []Member         `json:"members"`
	Partitions []QueuePartition `json:"partitions"`
}

// Backlog counts the records that a share group has not finished. Unknown values are nil.
type Backlog struct {
	// Lag counts only partitions with a start offset, and is also nil if there is none.
	Lag                *int64 `json:"lag"`
	Locked             *int64 `json:"locked"`
	PendingDeadLetters *int64 `json:"pendingDeadLetters"`
}

// QueuePartition is a partition in which a share group has a state.
type QueuePartition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	// Leader is -1 if there is none, or if it is unknown.
	Leader int32 `json:"leader"`
	// StartOffset is the first offset that is not finished. It is nil until the group's first fetch.
	StartOffset *int64 `json:"startOffset"`
	Backlog
	// Archived counts the records that have failed without a dead-letter topic, and can be redriven. It is nil if that is unknown.
	Archived *int64 `json:"archived"`
	// LagSeconds is the age of the first record that is not finished, or 0 if there is none. It is nil if that is unknown.
	LagSeconds *float64 `json:"lagSeconds"`
	// Blocked is nil if the partition makes progress, or if Locked is unknown.
	Blocked *nodeapi.QueueBlock `json:"blocked,omitempty"`
}

func (p QueuePartition) started() bool { return p.StartOffset != nil }

const noLeader = -1

// windowKey identifies an entry of a leader's nodeapi.QueueList.
type windowKey struct {
	leader int32
	group  string
	id     ident.TopicPartition
}

// queueReporter builds a QueueReport.
type queueReporter struct {
	*queueObservation
	windows  map[windowKey]nodeapi.Queue
	problems []string
	// gaps maps a sentence about partitions with unknown values to those partitions.
	gaps    map[string]kadm.TopicsSet
	ageGaps ageGaps
}

func (o *queueObservation) report() QueueReport {
	r := queueReporter{o, map[windowKey]nodeapi.Queue{}, slices.Clone(o.unlisted), map[string]kadm.TopicsSet{}, ageGaps{}}
	for leader, result := range o.leaders {
		for _, w := range result.Value.Queues {
			r.windows[windowKey{leader, w.Group, ident.TopicPartition{Topic: w.TopicID, Index: w.Index}}] = w
		}
	}
	queues := []Queue{}
	for _, listed := range o.listed.Sorted() {
		queues = append(queues, r.queue(listed))
	}
	for _, gap := range slices.Sorted(maps.Keys(r.gaps)) {
		r.problems = append(r.problems, fmt.Sprintf("%s (%s)", gap, assignmentText(byTopic(r.gaps[gap]))))
	}
	return QueueReport{queues, r.problems, r.ageGaps.notes()}
}

func (r *queueReporter) queue(listed kadm.ListedGroup) Queue {
	q := Queue{Name: listed.Group, State: listed.State, Coordinator: listed.Coordinator}
	missing := func(what string, cause any) {
		r.problems = append(r.problems, fmt.Sprintf("the %s of group %q are unknown: %v", what, q.Name, cause))
	}
	if r.isDenied(hwv1alpha1.ResourceGroup, q.Name) {
		missing("members and offsets", notAllowed)
		return q
	}
	if described, ok := r.described[q.Name]; !ok || described.Err != nil {
		missing("members", cmp.Or(described.Err, errNoResponse))
	} else {
		q.State, q.Members = described.GroupState, queueMembers(described)
	}
	stored, ok := r.offsets[q.Name]
	if err := cmp.Or(stored.Err, stored.Offsets.Error()); !ok || err != nil {
		missing("offsets", cmp.Or(err, errNoResponse))
		return q
	}
	q.Partitions, q.Backlog = []QueuePartition{}, Backlog{new(int64), new(int64), new(int64)}
	q.LagSeconds, q.Archived = new(float64), new(int64)
	for _, offset := range stored.Offsets.Sorted() {
		p := r.partition(q.Name, offset)
		q.Partitions = append(q.Partitions, p)
		q.Locked, q.PendingDeadLetters = sum(q.Locked, p.Locked), sum(q.PendingDeadLetters, p.PendingDeadLetters)
		q.Archived = sum(q.Archived, p.Archived)
		if p.started() {
			q.Lag, q.LagSeconds = sum(q.Lag, p.Lag), longer(q.LagSeconds, p.LagSeconds)
		}
	}
	if !slices.ContainsFunc(q.Partitions, QueuePartition.started) {
		q.Lag, q.LagSeconds = nil, nil
	}
	return q
}

func queueMembers(described kadm.DescribedShareGroup) []Member {
	members := []Member{}
	for _, m := range described.Members {
		members = append(members, Member{ID: m.MemberID, ClientID: m.ClientID, Host: m.ClientHost, Assignment: byTopic(m.Assignment)})
	}
	return members
}

func (r *queueReporter) partition(group string, offset kadm.ShareOffset) QueuePartition {
	p := QueuePartition{Topic: offset.Topic, Partition: offset.Partition, Leader: noLeader}
	gap := func(format string, args ...any) {
		sentence := fmt.Sprintf(format, args...)
		partitions := r.gaps[sentence]
		partitions.Add(p.Topic, p.Partition)
		r.gaps[sentence] = partitions
	}
	switch {
	case offset.StartOffset < 0:
	case offset.Lag < 0:
		p.StartOffset = &offset.StartOffset
		gap("the lag is unknown: no leader returned an end offset")
	default:
		p.StartOffset = &offset.StartOffset
		p.Lag, p.LagSeconds = r.ages.lag(r.startOf(group, offset), &offset.Lag, r.ageGaps)
	}
	id := ident.TopicPartition{Topic: ident.UUID(offset.TopicID), Index: p.Partition}
	if archive, known := r.archives[session.GroupPartition{Group: group, Topic: p.Topic, ID: id}]; known {
		p.Archived = new(archive.Count())
	}
	if r.withoutLocks {
		return p
	}
	if detail, ok := r.topics[p.Topic].Partitions[p.Partition]; ok {
		p.Leader = detail.Leader
	}
	// JSON has replaced each invalid byte of the group's id, as the conversion to runes does.
	window, loaded := r.windows[windowKey{p.Leader, string([]rune(group)), id}]
	switch leader := r.leaders[p.Leader]; {
	case p.Leader == noLeader:
		gap("the locks are unknown: no leader was found")
	case leader.Err != nil:
		gap("the locks on broker %d are unknown: %v", p.Leader, leader.Err)
	case !loaded && leader.Value.Truncated:
		gap("the locks on broker %d are unknown: it has too many queues for one response; name a group", p.Leader)
	case window.Start == ident.UnknownOffset:
		p.Locked, p.Blocked = new(int64), window.Blocked
		gap("the pending dead letters are unknown: broker %d has not loaded the group's state", p.Leader)
	default: // A leader unloads a partition only if it has neither.
		p.Locked, p.PendingDeadLetters, p.Blocked = new(int64(window.Locked)), new(int64(window.Archiving)), window.Blocked
	}
	return p
}

// sum is nil if a term is.
func sum(a, b *int64) *int64 {
	if a == nil || b == nil {
		return nil
	}
	return new(*a + *b)
}

// blockReasons returns the distinct reasons why the queue's partitions are blocked.
func (q Queue) blockReasons() (reasons []string) {
	for _, p := range q.Partitions {
		if p.Blocked != nil {
			reasons = append(reasons, p.Blocked.Reason)
		}
	}
	slices.Sort(reasons)
	return slices.Compact(reasons)
}
