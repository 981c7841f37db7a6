package status

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"k8s.io/utils/ptr"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/partitionstate"
	"github.com/highwater-io/highwater/internal/cli/session"
)

// Limits that keep the text on one screen unless --all is set.
const (
	maxProblems     = 6
	maxNodes        = 9
	maxPartitions   = 6
	maxMirrors      = 2
	maxUploads      = 2
	maxRejections   = 2
	maxMessageRunes = 320
)

// layout renders a Report as text.
type layout struct {
	all bool
	// suggest formats a command line of the plugin.
	suggest func(args ...string) string
}

func (l layout) render(w io.Writer, r *Report) {
	session.Field(w, "ReplicaSet", r.Namespace+"/"+r.Name)
	session.Field(w, "Health", string(r.Health))
	if r.Health == Hibernated {
		l.tieredStorage(w, r)
		session.Section(w, "Notes", r.Notes)
		return
	}
	header, nodes := l.clusterHeader, l.nodes
	if r.Tenant != nil {
		header, nodes = tenantHeader, tenantBrokers
	}
	header(w, r)
	session.Section(w, "Problems", l.items(r.Problems, maxProblems))
	nodes(w, r.Nodes)
	l.partitions(w, r.Partitions)
	var rejected []string
	for _, object := range r.Rejected {
		rejected = append(rejected, fmt.Sprintf("%s %s (%s): %s", object.Kind, object.Name, object.Reason, object.Message))
	}
	session.Section(w, "Not accepted", l.items(rejected, maxRejections))
	behind := mirrorsBehind(r.Mirrors)
	session.Section(w, "Not caught up", l.items(behind, maxMirrors))
	session.Section(w, "Uploads behind", l.items(r.TieredStorage.uploadTexts(), maxUploads))
	session.Section(w, "Notes", l.items(r.Notes, len(r.Notes)))
	if len(r.Problems)+len(rejected)+len(behind) > 0 {
		fmt.Fprintln(w, "\nReasons and remedies: docs/reference/conditions.md")
	}
	if len(r.Partitions) > 0 {
		first := r.Partitions[0]
		fmt.Fprintln(w, "\nFor details:", session.Text(l.suggest("partition", cmp.Or(first.Object, first.String()))))
	}
}

func (l layout) clusterHeader(w io.Writer, r *Report) {
	renderVersions(w, r.Versions)
	l.access(w, r)
	session.Field(w, "Quorum", quorumSummary(r.Quorum))
	session.Field(w, "Brokers", brokerSummary(r.Nodes))
	session.Field(w, "Partitions", partitionSummary(r.Counts))
	if len(r.Mirrors) > 0 {
		session.Field(w, "Mirrors", mirrorSummary(r.Mirrors))
	}
	l.tieredStorage(w, r)
	if len(r.Operations) == 0 {
		session.Field(w, "Operation", "none")
	}
	for _, op := range r.Operations {
		session.Field(w, "Operation", l.shorten(operationSummary(op, r)))
	}
}

func quorumSummary(q Quorum) string {
	if q.Leader < 0 {
		return "no known leader; voters " + session.IDs(q.Voters)
	}
	return fmt.Sprintf("leader %d in epoch %d; voters %s", q.Leader, q.Epoch, session.IDs(q.Voters))
}

func brokerSummary(nodes []Node) string {
	active, total := 0, 0
	for _, n := range nodes {
		if n.Role.HoldsData() {
			total++
		}
		if n.Broker == hwv1alpha1.NodeUnfenced {
			active++
		}
	}
	return fmt.Sprintf("%d of %d active", active, total)
}

func partitionSummary(c Counts) string {
	text := fmt.Sprint(c.Total)
	if c.Partial {
		text = "at least " + text
	}
	if c.Topics > 0 {
		text += " in " + session.Count(c.Topics, "topic")
	}
	var parts []string
	add := func(n int32, label string) {
		if n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", n, label))
		}
	}
	add(c.Offline, "offline")
	add(c.UnderMinISR, "below min ISR")
	add(c.Damaged, "corrupt")
	add(c.UnderReplicated, "under-replicated")
	if len(parts) == 0 && c.Total > 0 && !c.Partial {
		parts = append(parts, "all in sync")
	}
	add(c.Reassigning, "reassigning")
	add(c.Unmanaged, "without an object")
	if len(parts) == 0 {
		return text
	}
	return text + "; " + strings.Join(parts, ", ")
}

func operationSummary(op Operation, r *Report) string {
	progress := "started " + session.Age(op.Since, r.ObservedAt) + " ago"
	if op.Rollout != nil {
		progress += fmt.Sprintf(", %d of %d nodes updated", op.Rollout.UpdatedNodes, op.Rollout.TotalNodes)
	}
	return strings.TrimSuffix(fmt.Sprintf("%s (%s): %s", op.Reason, progress, op.Message), ": ")
}

func (l layout) nodes(w io.Writer, nodes []Node) {
	// The nodes that need attention get the rows first, then the quorum leader.
	nodes = slices.Clone(nodes)
	slices.SortStableFunc(nodes, func(a, b Node) int {
		return cmp.Or(falseFirst(a.Problem == "", b.Problem == ""), cmp.Compare(ptr.Deref(b.OutOfSync, 0), ptr.Deref(a.OutOfSync, 0)),
			falseFirst(a.Metadata != metadataLeader, b.Metadata != metadataLeader))
	})
	shown, omitted := limit(l, nodes, maxNodes)
	slices.SortFunc(shown, func(a, b Node) int { return cmp.Compare(a.ID, b.ID) })
	fmt.Fprintln(w)
	table := session.NewTable(w, "NODE", "BROKER", "METADATA", "POD", "VERSION", "RESTARTS", "LEADERS", "IN-SYNC", "DISK", "RACK", "HOST")
	for _, n := range shown {
		var restarts, leaders, inSync, disk string
		if n.Restarts != nil {
			restarts = fmt.Sprint(*n.Restarts)
		}
		if n.Role.HoldsData() && n.Replicas != nil {
			leaders, inSync = fmt.Sprint(*n.Leaders), fmt.Sprintf("%d/%d", *n.Replicas-*n.OutOfSync, *n.Replicas)
		}
		if n.Disk != nil {
			disk = fmt.Sprintf("%d%% of %s", n.Disk.percent(), session.Bytes(n.Disk.TotalBytes))
		}
		table.Row(n.ID, n.Broker, n.Metadata, n.PodState, n.Version, restarts, leaders, inSync, disk, n.Rack, n.Host)
	}
	table.Flush()
	if len(omitted) > 0 {
		unhealthy := slices.DeleteFunc(slices.Clone(omitted), func(n Node) bool { return n.Problem == "" })
		fmt.Fprintf(w, "... and %d more, %d with a problem (see --all)\n", len(omitted), len(unhealthy))
	}
}

func (l layout) partitions(w io.Writer, partitions []Partition) {
	if len(partitions) == 0 {
		return
	}
	shown, omitted := limit(l, partitions, maxPartitions)
	fmt.Fprintln(w)
	table := session.NewTable(w, "PARTITION", "STATE", "LEADER", "REPLICAS", "ISR", "MIN-ISR", "OBJECT")
	for _, p := range shown {
		state, leader := string(p.Health), ""
		if p.Health == partitionstate.Healthy {
			state = "Reassigning"
		}
		if p.Leader >= 0 {
			leader = fmt.Sprint(p.Leader)
		}
		table.Row(p.Key, state, leader, session.IDs(p.Assignment), session.IDs(p.ISR), p.MinISR, p.Object)
	}
	table.Flush()
	if len(omitted) > 0 {
		topics := map[string]bool{}
		for _, p := range omitted {
			topics[p.Topic] = true
		}
		fmt.Fprintf(w, "... and %d more in %s (see --all)\n", len(omitted), session.Count(len(topics), "topic"))
	}
}

func (l layout) items(all []string, most int) []string {
	shown, omitted := limit(l, all, most)
	var items []string
	for _, item := range shown {
		items = append(items, l.shorten(item))
	}
	if len(omitted) > 0 {
		items = append(items, fmt.Sprintf("... and %d more (see --all)", len(omitted)))
	}
	return items
}

func (l layout) shorten(text string) string {
	if runes := []rune(text); !l.all && len(runes) > maxMessageRunes {
		return string(runes[:maxMessageRunes]) + "... (see --all)"
	}
	return text
}

// limit never omits a single item, which takes no more room than the line that would count it.
func limit[T any](l layout, all []T, most int) (shown, omitted []T) {
	if l.all || len(all) <= most+1 {
		return all, nil
	}
	return all[:most], all[most:]
}
