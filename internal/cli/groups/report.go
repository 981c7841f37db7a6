package groups

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"k8s.io/utils/ptr"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// Report is the output of the groups command.
type Report struct {
	Groups []Group `json:"groups"`
	// Problems has the reasons why the report is incomplete.
	Problems []string `json:"problems,omitempty"`
	// Notes has the reasons for unknown lag times. They can be permanent, so they do not affect the exit code.
	Notes []string `json:"notes,omitempty"`
}

// Group is a consumer group.
type Group struct {
	Name string `json:"name"`
	// Protocol is classic, or consumer for KIP-848.
	Protocol    string `json:"protocol"`
	State       string `json:"state"`
	Assignor    string `json:"assignor,omitempty"`
	Coordinator int32  `json:"coordinator"`
	// Lag is the sum over the partitions with a committed offset. It is nil if there are none, or if a term is unknown.
	Lag *int64 `json:"lag"`
	// LagSeconds is the largest of those partitions. It is nil if there are none, or if one is unknown.
	LagSeconds *float64 `json:"lagSeconds"`
	// Members is nil if they are unknown.
	Members    []Member    `json:"members"`
	Partitions []Partition `json:"partitions"`
}

// Member is a member of a group.
type Member struct {
	ID         string `json:"id"`
	InstanceID string `json:"instanceId,omitempty"`
	ClientID   string `json:"clientId"`
	Host       string `json:"host"`
	// Assignment has the partitions that the member owns, by topic.
	Assignment map[string][]int32 `json:"assignment"`
	// TargetAssignment is set while a member of a KIP-848 group has not reached it.
	TargetAssignment map[string][]int32 `json:"targetAssignment,omitzero"`
}

// Partition is a partition that is assigned to a member or has a committed offset. Unknown values are nil.
type Partition struct {
	Topic           string `json:"topic"`
	Partition       int32  `json:"partition"`
	CommittedOffset *int64 `json:"committedOffset"`
	// EndOffset is the high watermark.
	EndOffset *int64 `json:"endOffset"`
	// LastStableOffset is set if an open transaction keeps it below EndOffset and a group is behind.
	LastStableOffset *int64 `json:"lastStableOffset,omitempty"`
	// Lag ends at the last record that the group can consume; see nodeapi.Tail.Lag.
	Lag *int64 `json:"lag"`
	// LagSeconds is the age of the next record that the group has to process, or 0 if there is none.
	LagSeconds *float64 `json:"lagSeconds"`
	// Member is the ID of the member that owns the partition.
	Member string `json:"member,omitempty"`
}

func (p Partition) committed() bool { return p.CommittedOffset != nil }

const notAllowed = "no ACL allows Describe"

var (
	errNoResponse      = errors.New("no response from its coordinator")
	errTopicNotAllowed = errors.New(notAllowed + " on a topic that they consume")
)

func (o *observation) report() Report {
	r := Report{Groups: []Group{}, Problems: slices.Clone(o.unlisted)}
	var withoutEnd kadm.TopicsSet
	gaps := ageGaps{}
	for _, listed := range o.listed.Sorted() {
		g := Group{Name: listed.Group, Protocol: listed.GroupType, State: listed.State, Coordinator: listed.Coordinator}
		if o.isDenied(hwv1alpha1.ResourceGroup, g.Name) {
			g.Partitions = []Partition{}
			r.Groups, r.Problems = append(r.Groups, g), append(r.Problems, fmt.Sprintf("the members and offsets of group %q are unknown: %s", g.Name, notAllowed))
			continue
		}
		g.Members = []Member{}
		if err := o.addMembers(&g); err != nil {
			g.Members = nil
			r.Problems = append(r.Problems, fmt.Sprintf("the members of group %q are unknown: %v", g.Name, err))
		}
		if err := o.addPartitions(&g, gaps); err != nil {
			r.Problems = append(r.Problems, fmt.Sprintf("the offsets of group %q are unknown: %v", g.Name, err))
		}
		for _, p := range g.Partitions {
			if p.EndOffset == nil {
				withoutEnd.Add(p.Topic, p.Partition)
			}
		}
		r.Groups = append(r.Groups, g)
	}
	for _, topic := range withoutEnd.Sorted() {
		cause := "no leader returned an end offset"
		if o.isDenied(hwv1alpha1.ResourceTopic, topic.Topic) {
			cause = notAllowed
		}
		r.Problems = append(r.Problems, fmt.Sprintf("the lag of %s:%s is unknown: %s", topic.Topic, session.IDs(topic.Partitions), cause))
	}
	r.Notes = gaps.notes()
	return r
}

func (o *observation) addMembers(g *Group) error {
	if described, ok := o.consumer[g.Name]; ok {
		if described.Err != nil {
			return described.Err
		}
		g.State, g.Assignor = described.State, described.AssignorName
		for _, m := range described.Members {
			member := Member{m.MemberID, ptr.Deref(m.InstanceID, ""), m.ClientID, m.ClientHost, byTopic(m.Assignment), nil}
			if target := byTopic(m.TargetAssignment); !maps.EqualFunc(target, member.Assignment, slices.Equal) {
				member.TargetAssignment = target
			}
			g.Members = append(g.Members, member)
		}
		return nil
	}
	described, ok := o.classic[g.Name]
	if !ok || described.Err != nil {
		return cmp.Or(described.Err, errNoResponse)
	}
	g.State, g.Assignor = described.State, described.Protocol
	for _, m := range described.Members {
		var assigned kadm.TopicsSet
		// The members of other protocol types, such as Kafka Connect workers, own no partitions.
		if assignment, ok := m.Assigned.AsConsumer(); ok {
			for _, topic := range assignment.Topics {
				assigned.Add(topic.Topic, topic.Partitions...)
			}
		}
		g.Members = append(g.Members, Member{m.MemberID, ptr.Deref(m.InstanceID, ""), m.ClientID, m.ClientHost, byTopic(assigned), nil})
	}
	return nil
}

func byTopic(set kadm.TopicsSet) map[string][]int32 {
	partitions := map[string][]int32{}
	for _, topic := range set.Sorted() {
		if len(topic.Partitions) > 0 {
			partitions[topic.Topic] = topic.Partitions
		}
	}
	return partitions
}

func (o *observation) addPartitions(g *Group, gaps ageGaps) error {
	type key struct {
		topic     string
		partition int32
	}
	rows := map[key]*Partition{}
	row := func(topic string, partition int32) *Partition {
		k := key{topic, partition}
		if rows[k] == nil {
			rows[k] = &Partition{Topic: topic, Partition: partition}
		}
		return rows[k]
	}
	for _, m := range g.Members {
		for topic, partitions := range m.Assignment {
			for _, partition := range partitions {
				row(topic, partition).Member = m.ID
			}
		}
	}
	committed, ok := o.committed[g.Name]
	err := cmp.Or(committed.Err, committed.Fetched.Error())
	if !ok {
		err = errNoResponse
	}
	committed.Fetched.Each(func(offset kadm.OffsetResponse) {
		if offset.Err == nil && offset.At >= 0 {
			row(offset.Topic, offset.Partition).CommittedOffset = &offset.At
		}
	})
	g.Partitions = []Partition{}
	for _, p := range rows {
		if end, ok := o.ends.Lookup(p.Topic, p.Partition); ok && end.Err == nil && end.Offset >= 0 {
			p.EndOffset = &end.Offset
		}
		tail, hasTail := o.tails[p.Topic][p.Partition]
		if hasTail {
			if p.EndOffset = &tail.HighWatermark; tail.Stable < tail.HighWatermark {
				p.LastStableOffset = &tail.Stable
			}
		}
		if p.CommittedOffset != nil && hasTail {
			p.Lag = new(tail.Lag(*p.CommittedOffset))
		} else if p.CommittedOffset != nil && p.EndOffset != nil {
			p.Lag = new(max(*p.EndOffset-*p.CommittedOffset, 0))
		}
		if p.committed() {
			p.Lag, p.LagSeconds = o.ages.lag(nodeapi.Position{Topic: p.Topic, Partition: p.Partition, Offset: *p.CommittedOffset}, p.Lag, gaps)
		}
		g.Partitions = append(g.Partitions, *p)
	}
	slices.SortFunc(g.Partitions, func(a, b Partition) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	if err == nil {
		g.Lag, g.LagSeconds = totalLag(g.Partitions)
	}
	return err
}

func totalLag(partitions []Partition) (records *int64, seconds *float64) {
	if !slices.ContainsFunc(partitions, Partition.committed) {
		return nil, nil
	}
	records, seconds = new(int64), new(float64)
	for _, p := range partitions {
		if p.committed() {
			records, seconds = sum(records, p.Lag), longer(seconds, p.LagSeconds)
		}
	}
	return records, seconds
}
