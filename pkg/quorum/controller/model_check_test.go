package controller

import (
	"fmt"
	"reflect"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func (m *model) leads(tp ident.TopicPartition, image *metadata.Image) {
	p, _ := image.Partition(tp)
	if p.Leader == ident.NoNode {
		return
	}
	key := epochKey{tp, p.LeaderEpoch}
	if other, ok := m.leaders[key]; ok && other != p.Leader {
		m.t.Fatalf("%s: both %d and %d lead epoch %d", tp, other, p.Leader, p.LeaderEpoch)
	}
	m.leaders[key] = p.Leader
}

// check is what must hold of every image that a controller decides on.
func (m *model) check() {
	c := m.c[0]
	s := c.appended
	for topic := range s.image.Topics() {
		for i, p := range topic.Partitions() {
			fail := func(why string) { m.t.Fatalf("%s-%d: %s: %s of %v", topic.Name, i, why, show(p), p.Replicas) }
			for j, id := range p.ISR {
				if !slices.Contains(p.Replicas, id) || slices.Contains(p.ISR[:j], id) {
					fail("the ISR is no subset of the replicas")
				}
				if b := s.broker(id); !c.unsettled && (b == nil || b.Fenced) && (len(p.ISR) > 1 || p.Leader != ident.NoNode) {
					fail("a fenced broker is in the ISR")
				}
			}
			if len(p.ISR) == 0 && (!s.image.ELR() || p.Leader != ident.NoNode) {
				fail("the ISR is empty")
			}
			for j, id := range p.ELR {
				if !slices.Contains(p.Replicas, id) || slices.Contains(p.ISR, id) || slices.Contains(p.ELR[:j], id) {
					fail("the ELR is no subset of the replicas outside of the ISR")
				}
				if damagedIn(p, id) && p.Leader != ident.NoNode {
					fail("a damaged replica is eligible while somebody leads")
				}
			}
			minISR := min(s.minISR(topic.ID), len(p.Replicas))
			if len(p.ELR) > 0 && (!s.image.ELR() || len(p.ISR) >= minISR) {
				fail(fmt.Sprintf("there is an ELR though the ISR is as large as the min ISR, %d", minISR))
			}
			if len(p.LastKnownELR) > 0 && (!s.image.ELR() || p.Leader != ident.NoNode || len(p.LastKnownELR) > 1 || !slices.Contains(p.Replicas, p.LastKnownELR[0])) {
				fail("a leader is remembered that is not the last one")
			}
			if p.Leader != ident.NoNode && !slices.Contains(p.ISR, p.Leader) {
				fail("the leader is not in the ISR")
			}
			if b := s.broker(p.Leader); !c.unsettled && p.Leader != ident.NoNode && (b == nil || !b.Active() || !s.directoryOnline(p.Leader, p) && !damagedIn(p, p.Leader)) {
				fail("a broker leads that may not")
			}
			whole := func(id ident.NodeID) bool { return s.active(id) && s.directoryOnline(id, p) }
			damaged := func(id ident.NodeID) bool { return damagedIn(p, id) }
			// A corrupt ELR member waits for an intact one to return.
			awaited := len(p.ISR) == 0 && slices.ContainsFunc(p.ELR, func(id ident.NodeID) bool { return s.directoryOnline(id, p) })
			if p.Leader == ident.NoNode && !c.unsettled && slices.ContainsFunc(m.candidates(p), func(id ident.NodeID) bool { return whole(id) || s.active(id) && damaged(id) && !awaited }) {
				fail("there is no leader, though one could be")
			}
			if !c.unsettled && slices.ContainsFunc(p.ISR, damaged) && slices.ContainsFunc(p.ISR, whole) {
				fail("a damaged replica is in the ISR beside a whole one")
			}
			if len(p.Directories) != len(p.Replicas) {
				fail("directories and replicas differ in number")
			}
		}
	}
	if want := newFootprint(s.image); !reflect.DeepEqual(s.footprint.load, want.load) || s.footprint.configBytes != want.configBytes ||
		s.footprint.groupConfigBytes != want.groupConfigBytes {
		m.t.Fatalf("footprint is %+v, a recount gives %+v", s.footprint, want)
	}
	m.checked = s.image
}

// checkRestart fails when a process that may have lost records was registered while it still counts for them.
func (m *model) checkRestart(before *metadata.Broker, r *kmsg.BrokerRegistrationRequest) {
	s := m.c[0].appended
	b := s.broker(ident.NodeID(r.BrokerID))
	if b == nil || b.Incarnation != ident.UUID(r.IncarnationID) || before != nil && (before.Incarnation == b.Incarnation || r.PreviousBrokerEpoch == before.Epoch) {
		return
	}
	for _, tp := range s.electableOn(b.ID) {
		_, p := s.partition(tp)
		if s.image.ELR() && (slices.Contains(p.ISR, b.ID) || slices.Contains(p.ELR, b.ID)) {
			m.t.Fatalf("%s: broker %d is back with less than it had, and counts: %s", tp, b.ID, show(p))
		}
	}
}

// candidates are those of whom one leads as soon as it may.
func (m *model) candidates(p *metadata.Partition) []ident.NodeID {
	switch {
	case len(p.ISR) > 0:
		return p.ISR
	case len(p.ELR) > 0:
		return p.ELR
	}
	return p.LastKnownELR
}

// replay reads the whole log as a node does that starts from nothing.
func (m *model) replay() {
	loader := metadata.NewLoader(metadata.Empty(), -1)
	for i, e := range m.log {
		b := metadata.Batch{BaseOffset: ident.Offset(i), LastOffset: ident.Offset(i), Epoch: e.epoch}
		if e.record != nil {
			decoded, err := metadata.Decode(metadata.Encode(nil, e.record))
			if err != nil {
				m.t.Fatal(err)
			}
			b.Records = []metadata.Record{decoded}
		}
		if err := loader.Load(b); err != nil {
			m.t.Fatal(err)
		}
	}
	if _, image := loader.Publish(); !image.SameState(m.c[0].appended.image) {
		m.t.Fatalf("replay of the log gives another image than the controller has")
	}
}
