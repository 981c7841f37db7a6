package groups

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/highwater-io/highwater/internal/cli/session"
)

// maxListedTopics is the number of topics that a row of the list names.
const maxListedTopics = 3

func renderList(w io.Writer, groups []Group) {
	if len(groups) == 0 {
		fmt.Fprintln(w, "No consumer groups.")
		return
	}
	table := session.NewTable(w, "GROUP", "PROTOCOL", "STATE", "MEMBERS", "LAG", "LAG-TIME", "TOPICS")
	for _, g := range groups {
		table.Row(g.Name, g.Protocol, g.State, memberCount(g.Members), optional(g.Lag), lagTimeOf(g), topicsOf(g))
	}
	table.Flush()
}

func memberCount(members []Member) string {
	if members == nil {
		return unknown
	}
	return strconv.Itoa(len(members))
}

func lagTimeOf(g Group) string {
	return lagTimeText(g.LagSeconds, slices.ContainsFunc(g.Partitions, Partition.committed))
}

func topicsOf(g Group) string {
	var topics []string
	for _, p := range g.Partitions {
		topics = append(topics, p.Topic)
	}
	return topicsText(topics)
}

// topicsText abbreviates a sorted list, which may have duplicates.
func topicsText(topics []string) string {
	if topics = slices.Compact(topics); len(topics) > maxListedTopics {
		return fmt.Sprintf("%s and %d more", strings.Join(topics[:maxListedTopics], ","), len(topics)-maxListedTopics)
	}
	return strings.Join(topics, ",")
}

func renderGroup(w io.Writer, g Group) {
	summary := session.NewTable(w)
	summary.Row("Group:", g.Name)
	summary.Row("Protocol:", g.Protocol)
	summary.Row("State:", g.State)
	summary.Row("Assignor:", g.Assignor)
	summary.Row("Coordinator:", fmt.Sprintf("broker %d", g.Coordinator))
	summary.Row("Lag:", optional(g.Lag))
	summary.Row("Lag time:", lagTimeOf(g))
	summary.Flush()

	if len(g.Members) > 0 {
		fmt.Fprintln(w)
		members := session.NewTable(w, "MEMBER", "INSTANCE", "CLIENT", "HOST", "ASSIGNMENT")
		for _, m := range g.Members {
			assignment := assignmentText(m.Assignment)
			if m.TargetAssignment != nil {
				assignment += " (target: " + assignmentText(m.TargetAssignment) + ")"
			}
			members.Row(m.ID, m.InstanceID, m.ClientID, m.Host, assignment)
		}
		members.Flush()
	}
	if len(g.Partitions) > 0 {
		fmt.Fprintln(w)
		partitions := session.NewTable(w, "TOPIC", "PARTITION", "COMMITTED", "END", "LAG", "LAG-TIME", "MEMBER")
		for _, p := range g.Partitions {
			partitions.Row(p.Topic, p.Partition, optional(p.CommittedOffset), optional(p.EndOffset), optional(p.Lag),
				lagTimeText(p.LagSeconds, p.committed()), p.Member)
		}
		partitions.Flush()
	}
	var open []string
	for _, p := range g.Partitions {
		if p.LastStableOffset != nil {
			open = append(open, fmt.Sprintf("%s/%d from offset %d", p.Topic, p.Partition, *p.LastStableOffset))
		}
	}
	session.Section(w, "Open transactions, for which read_committed consumers wait", open)
}

func assignmentText(assignment map[string][]int32) string {
	if len(assignment) == 0 {
		return session.None
	}
	var topics []string
	for _, topic := range slices.Sorted(maps.Keys(assignment)) {
		topics = append(topics, topic+":"+session.IDs(assignment[topic]))
	}
	return strings.Join(topics, " ")
}

func optional(n *int64) string {
	if n == nil {
		return session.None
	}
	return strconv.FormatInt(*n, 10)
}
