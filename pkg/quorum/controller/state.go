package controller

import (
	"fmt"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/coordinatortopic"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// A state is an image and what is derived from it. It is a value: steps of a decision work on a copy.
type state struct {
	image     *metadata.Image
	footprint footprint
	defaults  topicconfig.Defaults
	// controller has what unclean elections need and no record holds: sessions and surveys.
	controller *Controller
}

func newState(image *metadata.Image, defaults topicconfig.Defaults) state {
	return state{image: image, footprint: newFootprint(image), defaults: defaults}
}

// begun is the state that a controller begins with, or goes back to.
func (c *Controller) begun(image *metadata.Image) state {
	s := newState(image, c.cfg.TopicDefaults)
	s.controller = c
	return s
}

// with returns the state after the records, of which the last stands at the given position.
func (s state) with(records []metadata.Record, last ident.Offset, epoch ident.Epoch) state {
	delta := metadata.NewDelta(s.image)
	for _, r := range records {
		switch r.(type) {
		case *metadata.BeginTransactionRecord, *metadata.EndTransactionRecord, *metadata.AbortTransactionRecord:
			continue // a decision holds the whole of a transaction, or nothing of it that counts
		}
		if err := delta.Replay(r); err != nil {
			panic(fmt.Sprintf("controller: a record that was just decided does not apply, by offset %d: %v", last, err))
		}
	}
	image := delta.Image(last, epoch)
	s.image, s.footprint = image, s.footprint.after(image, delta)
	return s
}

func (s *state) broker(id ident.NodeID) *metadata.Broker {
	b, ok := s.image.Broker(id)
	if !ok {
		return nil
	}
	return b
}

// active says whether the broker is registered, unfenced and not shutting down: it may lead and be in sync.
func (s *state) active(id ident.NodeID) bool {
	b := s.broker(id)
	return b != nil && b.Active()
}

// partition returns a partition that is known to exist, with its topic.
func (s *state) partition(tp ident.TopicPartition) (*metadata.Topic, *metadata.Partition) {
	topic, _ := s.image.TopicByID(tp.Topic)
	p, _ := topic.Partition(tp.Index)
	return topic, p
}

// uncleanAllowed says whether a replica that is out of sync may lead the topic's partitions when no other can.
func (s *state) uncleanAllowed(topic *metadata.Topic) bool {
	key, _ := topicconfig.Lookup(topicconfig.UncleanLeaderElectionEnable)
	v, _ := s.defaults.Value(key, coordinatortopic.Of(topic.Name).Protect(topicconfig.In(s.image, topic.Name)))
	return topicconfig.IsTrue(v)
}

// automatic is how leaders of the topic are elected when nobody asked for an election.
func (s *state) automatic(topic *metadata.Topic) election {
	if s.uncleanAllowed(topic) {
		return electUnclean
	}
	return electOnline
}

// minISR is what is set for the topic as its partitions' min ISR; 1 when there is no such topic.
func (s *state) minISR(topic ident.UUID) int {
	t, ok := s.image.TopicByID(topic)
	if !ok {
		return 1
	}
	return s.defaults.MinISR(topicconfig.In(s.image, t.Name))
}

// defaultDir is the directory that a new replica on the broker gets (KIP-858): the only one it has, or else one
// that the broker will name.
func (s *state) defaultDir(id ident.NodeID) ident.UUID {
	if b := s.broker(id); b != nil && len(b.LogDirs) == 1 {
		return b.LogDirs[0]
	}
	return ident.UnassignedDirectory
}
