package gate

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// Replica is a broker's replica of a partition.
type Replica struct {
	Topic string
	Index int32
	*metadata.Partition
	minISR int
	// AwaitsRestore means that the topic is being restored by itself, and this partition serves no clients yet. The backup
	// has all of its records, so no restart waits for it: one stalled Topic would otherwise block every rolling update.
	AwaitsRestore bool
}

// String returns the partition's name as Kafka prints it.
func (r Replica) String() string { return fmt.Sprintf("%s-%d", r.Topic, r.Index) }

// Corrupt reports whether the broker's copy has known corruption.
func (r Replica) Corrupt(broker ident.NodeID) bool {
	directory, _ := r.Directory(broker)
	return directory == ident.LostDirectory
}

// required returns how many of so many replicas must stay in sync. A partition that cannot keep its min ISR without one
// of them may lose one, but no more.
func (r Replica) required(replicas int) int { return min(r.minISR, replicas-1) }

// established is the number of replicas, without those that a reassignment is adding.
func (r Replica) established() int { return len(r.Replicas) - len(r.Adding) }

func indexPartitions(c Cluster) map[ident.NodeID][]Replica {
	hosted := map[ident.NodeID][]Replica{}
	if c.Image == nil {
		return hosted
	}
	defaults := topicconfig.Defaults{topicconfig.MinInsyncReplicas: strconv.Itoa(int(c.DefaultMinISR))}
	for topic := range c.Image.Topics() {
		minISR := defaults.MinISR(topicconfig.In(c.Image, topic.Name))
		_, single := marks.OriginOf(c.Image, topic.ID)
		_, marked := marks.RestoreOf(c.Image, topic.Name)
		for index, p := range topic.Partitions() {
			awaitsRestore := single && marked && p.RecoveryState == metadata.Recovering
			for _, id := range p.Replicas {
				hosted[id] = append(hosted[id], Replica{topic.Name, index, p, minISR, awaitsRestore})
			}
		}
	}
	return hosted
}

// Hosted returns a broker's replicas, ordered by topic and index. The caller must not modify them.
func (g *Gate) Hosted(broker ident.NodeID) []Replica { return g.hosted()[broker] }

// inSync counts the in-sync replicas that remain after some nodes have been stopped.
func (g *Gate) inSync(r Replica, stopped []ident.NodeID) (n int) {
	for _, id := range r.ISR {
		if g.remains(id, stopped) && !r.Corrupt(id) {
			n++
		}
	}
	return n
}

func (g *Gate) isrObstacle(broker ident.NodeID, stopped []ident.NodeID) string {
	for _, r := range g.Hosted(broker) {
		if r.AwaitsRestore {
			continue
		}
		// Stopping a replica that is out of sync makes nothing worse, and may be what repairs it. But it could join the
		// ISR and complete a reassignment just before it stops, so the target is checked in any case.
		if left, need := g.inSync(r, stopped), r.required(r.established()); slices.Contains(r.ISR, broker) && left < need {
			return fmt.Sprintf("partition %s would have %d in-sync replicas and needs %d", r, left, need)
		}
		if !r.Reassigning() {
			continue
		}
		// A reassignment completes only when its whole target is in sync.
		target := r.Target()
		if left, need := len(without(target, stopped)), r.required(len(target)); left < need {
			return fmt.Sprintf("partition %s would have %d in-sync replicas after its reassignment and needs %d", r, left, need)
		}
	}
	return ""
}

// OnlyCopies returns the partitions that could lose acknowledged records with the broker's volume, if the other given
// nodes stop too. Only a running in-sync replica counts as another copy: a stopped one may return from an unclean
// shutdown without its latest records.
func (g *Gate) OnlyCopies(broker ident.NodeID, stopped ...ident.NodeID) []Replica {
	stopped = append(slices.Clone(stopped), broker)
	node := g.cluster.Nodes[broker]
	running := node.Pod != "" && node.Health != Broken
	var only []Replica
	for _, r := range g.Hosted(broker) {
		mayLead := slices.Contains(r.ISR, broker) || slices.Contains(r.ELR, broker) || slices.Contains(r.LastKnownELR, broker)
		// A running broker can complete a reassignment before it stops, and the other brokers then delete their copies.
		takesOver := running && r.Reassigning() && slices.Contains(r.Target(), broker) && len(without(r.Target(), stopped)) == 0
		if takesOver || (mayLead || len(r.Replicas) == 1) && g.inSync(r, stopped) == 0 {
			only = append(only, r)
		}
	}
	return only
}

// Discard returns why the node's volume must not be given up while the other given nodes are stopped, or "".
func (g *Gate) Discard(id ident.NodeID, stopped ...ident.NodeID) string {
	if g.cluster.Image == nil {
		return unconfirmed
	}
	if only := g.OnlyCopies(id, stopped...); len(only) > 0 {
		return fmt.Sprintf("broker %d has the only available in-sync copy of %s", id, Names(only))
	}
	if left := g.caughtUp(append(slices.Clone(stopped), id)); g.votes(id) && left < g.majority() {
		return fmt.Sprintf("the metadata quorum would have %d caught-up voters without the volume of voter %d and needs %d", left, id, g.majority())
	}
	return ""
}

// Retire returns why the operator must not choose to delete the node's volume, or "". Unlike Discard, it also protects a
// replica that has left the ISR, as that of a stopped node has: it may be the last intact one.
func (g *Gate) Retire(id ident.NodeID) string {
	if obstacle := g.Discard(id); obstacle != "" {
		return obstacle
	}
	for _, r := range g.Hosted(id) {
		if left := g.inSync(r, []ident.NodeID{id}); left < r.minISR {
			return fmt.Sprintf("%s has %d intact in-sync replicas on other brokers and needs %d",
				Names([]Replica{r}), left, r.minISR)
		}
	}
	return ""
}

// Indispensable returns the broker's replicas without which a partition is offline or below min ISR, even if all its
// other replicas are in sync.
func (g *Gate) Indispensable(broker ident.NodeID) []Replica {
	return slices.DeleteFunc(slices.Clone(g.Hosted(broker)), func(r Replica) bool {
		return r.established() > r.minISR || slices.Contains(r.Adding, broker)
	})
}

// Outages describes what is unavailable while a node is stopped because the topology cannot tolerate any loss.
func (g *Gate) Outages(id ident.NodeID) []string {
	var outages []string
	if g.votes(id) && g.soleVoter() {
		outages = append(outages, "the metadata quorum has no other voter, so no leader can be elected; use 3 voters")
	}
	if intolerant := g.Indispensable(id); len(intolerant) > 0 {
		outages = append(outages, fmt.Sprintf("writes with acks=all to %s stop; %s", Names(intolerant), outageRemedy(intolerant)))
	}
	return outages
}

// outageRemedy names the settings that keep the partitions of indispensable replicas writable during a restart.
func outageRemedy(replicas []Replica) string {
	const raise = "raise the replication factor above min ISR"
	fewest := slices.MinFunc(replicas, func(a, b Replica) int { return a.established() - b.established() }).established()
	if fewest == 1 {
		return raise
	}
	return fmt.Sprintf("%s, or set minInSyncReplicas: %d to accept fewer copies", raise, fewest-1)
}

// Names lists the first few partitions for a message. It points out a restore, because no replica can copy a partition
// that awaits one.
func Names(replicas []Replica) string {
	if i := slices.IndexFunc(replicas, func(r Replica) bool { return r.AwaitsRestore }); i >= 0 {
		const remedy = "see its Topic's condition Restored, or delete the topic"
		return fmt.Sprintf("%s (topic %s is still being restored: %s)", list(replicas), replicas[i].Topic, remedy)
	}
	return list(replicas)
}

func list(replicas []Replica) string {
	const listed = 3
	if len(replicas) == 1 {
		return "partition " + replicas[0].String()
	}
	text := "partitions"
	for i, r := range replicas[:min(listed, len(replicas))] {
		if i > 0 {
			text += ","
		}
		text += " " + r.String()
	}
	if more := len(replicas) - listed; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

func without(ids, excluded []ident.NodeID) []ident.NodeID {
	return slices.DeleteFunc(slices.Clone(ids), func(id ident.NodeID) bool { return slices.Contains(excluded, id) })
}
