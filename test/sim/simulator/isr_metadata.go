package simulator

import (
	"slices"
	"strconv"
	"time"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/quorum/raft"
	"github.com/highwater-io/highwater/pkg/replication"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// told: a node has heard who leads the quorum. Its controller is told before anything that is committed after it.
func (s *isrSim) told(meta *quorumNode, leadership *raft.Leadership, leading *raft.EpochStart) {
	n := s.nodes[meta.id-1]
	if leadership != nil {
		n.leader = *leadership
		n.controller.enqueue(func() { n.controller.x.Leadership(*leadership) })
	}
	if leading != nil {
		n.controller.leading = leading
	}
}

// published: a node has applied what is committed. Its controller hears of it at once, its replicas after a while.
func (s *isrSim) published(meta *quorumNode, image *metadata.Image, openTransaction bool) {
	n := s.nodes[meta.id-1]
	n.controller.published(image, meta.loader.NextOffset(), openTransaction)
	n.handed = image
	if n.applying {
		return
	}
	n.applying = true
	delay := n.dice.Between(0, 2*time.Millisecond)
	if s.faults && s.plan.traits[traitLate] && n.dice.Chance(200) {
		delay = n.dice.Between(0, 800*time.Millisecond)
	}
	n.after(delay, func() {
		n.applying = false
		n.apply(n.handed)
	})
}

func (s *isrSim) committed(image *metadata.Image) {
	before := s.image
	s.image = image
	s.check.committed(before, image)
}

// broken: a node's metadata disk has failed, which ends the process.
func (s *isrSim) broken(meta *quorumNode) {
	n := s.nodes[meta.id-1]
	n.end()
	n.restartAfter(n.dice.Between(10*time.Millisecond, 1500*time.Millisecond))
}

// clockSet: timers are by the node's clock.
func (s *isrSim) clockSet(meta *quorumNode) {
	n := s.nodes[meta.id-1]
	if !n.up {
		return
	}
	n.controller.arm()
	for _, c := range n.shards {
		c.arm()
	}
	for _, r := range n.replicas {
		if r != nil && r.leaving == nil {
			r.arm()
		}
	}
}

// Broker makes the node's image what the core asks about others.
func (n *isrNode) Broker(id ident.NodeID) (replication.Broker, bool) {
	b, ok := n.image.Broker(id)
	if !ok {
		return replication.Broker{}, false
	}
	return replication.Broker{Epoch: b.Epoch, Fenced: b.Fenced, ShuttingDown: b.InControlledShutdown, Rack: isrRack(id)}, true
}

// apply takes over a newer state. The partitions' part waits until the node's own registration is in it: before that
// the node would act by what was true of its earlier life.
func (n *isrNode) apply(image *metadata.Image) {
	if o, _ := image.Position(); o <= n.known() {
		return
	}
	n.image = image
	if !n.following {
		if b, ok := image.Broker(n.id); !ok || b.Incarnation != n.incarnation {
			return
		}
		n.following = true
		n.sendHeartbeat()
	}
	n.updateShards()
	for _, p := range n.s.parts {
		n.applyPartition(p)
		if !n.up {
			return
		}
	}
	for _, r := range n.replicas {
		if r != nil && r.leaving == nil {
			r.part.BrokersChanged(n.now())
			r.settle()
		}
	}
}

// applyPartition makes what the node does for one partition what its image says.
func (n *isrNode) applyPartition(p *isrPartition) {
	state, ok := n.image.Partition(p.id)
	if !ok {
		return
	}
	mine, r := slices.Contains(state.Replicas, n.id), n.replicas[p.index]
	switch {
	case r != nil && r.leaving != nil:
		return // once it is gone, it is looked at again
	case !mine && r != nil:
		r.leave()
		return
	case !mine:
		n.removeDirectory(p) // of a replica that was removed while the node was down
		return
	case r == nil:
		if r = n.open(p); r == nil {
			return
		}
	}
	r.part.Flusher().SetPolicy(n.now(), n.flushPolicy(p))
	r.settle() // the checker looks at what the old leadership has committed by it
	r.minISR = isrMinISR(n.image, p)
	r.part.ApplyMetadata(n.now(), metadataOf(state, n.id, state.EffectiveMinISR(r.minISR)))
	r.settle()
}

// flushPolicy is what a node goes by.
func (n *isrNode) flushPolicy(p *isrPartition) exec.FlushPolicy {
	value, _ := n.image.Config(metadata.ResourceTopic, p.topic).Get(topicconfig.FlushMessages)
	return exec.FlushPolicy{Always: value == "1"}
}

// isrMinISR is the topic's min.insync.replicas.
func isrMinISR(image *metadata.Image, p *isrPartition) int {
	value, _ := image.Config(metadata.ResourceTopic, p.topic).Get(topicconfig.MinInsyncReplicas)
	n, err := strconv.Atoi(value)
	if err != nil {
		return 1
	}
	return n
}
