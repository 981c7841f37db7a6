package groups

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/highwater-io/highwater/internal/cli/session"
)

const unknown = "unknown"

func renderQueues(w io.Writer, queues []Queue) {
	if len(queues) == 0 {
		fmt.Fprintln(w, "No share groups.")
		return
	}
	table := session.NewTable(w, "GROUP", "STATE", "MEMBERS", "LAG", "LAG-TIME", "LOCKED", "PENDING-DEAD-LETTERS", "ARCHIVED", "BLOCKED", "TOPICS")
	for _, q := range queues {
		var topics []string
		for _, p := range q.Partitions {
			topics = append(topics, p.Topic)
		}
		table.Row(q.Name, q.State, memberCount(q.Members), lagText(q.Lag, q.Partitions), lagTimeText(q.LagSeconds, mayHaveStarted(q.Partitions)),
			count(q.Locked), count(q.PendingDeadLetters), count(q.Archived),
			blockedText(strings.Join(q.blockReasons(), ","), q.Backlog), topicsText(topics))
	}
	table.Flush()
}

func renderQueue(w io.Writer, q Queue) {
	summary := session.NewTable(w)
	summary.Row("Group:", q.Name)
	summary.Row("State:", q.State)
	summary.Row("Coordinator:", fmt.Sprintf("broker %d", q.Coordinator))
	summary.Row("Lag:", lagText(q.Lag, q.Partitions))
	summary.Row("Lag time:", lagTimeText(q.LagSeconds, mayHaveStarted(q.Partitions)))
	summary.Flush()

	if len(q.Members) > 0 {
		fmt.Fprintln(w)
		members := session.NewTable(w, "MEMBER", "CLIENT", "HOST", "ASSIGNMENT")
		for _, m := range q.Members {
			members.Row(m.ID, m.ClientID, m.Host, assignmentText(m.Assignment))
		}
		members.Flush()
	}
	if len(q.Partitions) == 0 {
		return
	}
	fmt.Fprintln(w)
	var blocks []string
	table := session.NewTable(w,
		"TOPIC", "PARTITION", "LEADER", "START", "LAG", "LAG-TIME", "LOCKED", "PENDING-DEAD-LETTERS", "ARCHIVED", "BLOCKED")
	for _, p := range q.Partitions {
		var leader, reason string
		if p.Leader != noLeader {
			leader = strconv.Itoa(int(p.Leader))
		}
		if b := p.Blocked; b != nil {
			place := fmt.Sprintf("%s/%d", p.Topic, p.Partition)
			if b.Offset >= 0 {
				place += fmt.Sprintf(" at offset %d", b.Offset)
			}
			reason, blocks = b.Reason, append(blocks, place+": "+b.Message)
		}
		table.Row(p.Topic, p.Partition, leader, optional(p.StartOffset), lagText(p.Lag, []QueuePartition{p}),
			lagTimeText(p.LagSeconds, p.started()), count(p.Locked), count(p.PendingDeadLetters), count(p.Archived),
			blockedText(reason, p.Backlog))
	}
	table.Flush()
	session.Section(w, "Blocked", blocks)
}

func count(n *int64) string {
	if n == nil {
		return unknown
	}
	return strconv.FormatInt(*n, 10)
}

// lagText distinguishes partitions that the group has not fetched yet from an unknown lag.
func lagText(lag *int64, partitions []QueuePartition) string {
	if !mayHaveStarted(partitions) {
		return session.None
	}
	return count(lag)
}

// mayHaveStarted reports whether a partition has a start offset, or the partitions are unknown.
func mayHaveStarted(partitions []QueuePartition) bool {
	return partitions == nil || slices.ContainsFunc(partitions, QueuePartition.started)
}

// blockedText does not let a leader that has not responded pass for one that reports no block.
func blockedText(reasons string, b Backlog) string {
	if reasons == "" && b.Locked == nil {
		return unknown
	}
	return reasons
}
