package status

import (
	"slices"
	"sync"
	"time"

	"github.com/highwater-io/highwater/test/internal/rawlog"
)

// isrChange is a committed change of the in-sync replica set.
type isrChange struct {
	epoch        int32 // the partition epoch that it made
	isr          []int32
	at, appended time.Time
}

// history is what the metadata log said of partition 0 of the topic that it follows, and which nodes were fenced when.
type history struct {
	mu      sync.Mutex
	topic   string
	topicID [16]byte
	known   bool
	epoch   int32
	isr     []int32
	changes []isrChange
	fences  []struct {
		node int32
		at   time.Time
	}
}

// follow has it follow a topic, which is not made yet, in place of the one before.
func (h *history) follow(topic string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.topic, h.topicID, h.known, h.changes = topic, [16]byte{}, false, nil
}

// add takes what was committed, in the order of the log.
func (h *history) add(c commit) {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch r := c.Value.(type) {
	case rawlog.Topic:
		if r.Name == h.topic {
			h.topicID, h.known = r.ID, false
		}
	case rawlog.Partition:
		if r.Topic == h.topicID && r.Index == 0 {
			h.known, h.epoch, h.isr = true, r.Epoch, slices.Sorted(slices.Values(r.ISR))
		}
	case rawlog.PartitionChange:
		if r.Topic != h.topicID || r.Index != 0 {
			return
		}
		h.epoch++
		isr := slices.Sorted(slices.Values(r.ISR))
		if r.ISR == nil || slices.Equal(isr, h.isr) {
			return
		}
		h.isr = isr
		h.changes = append(h.changes, isrChange{epoch: h.epoch, isr: isr, at: c.at, appended: c.Appended})
	case rawlog.Fence:
		h.fences = append(h.fences, struct {
			node int32
			at   time.Time
		}{r.Node, c.at})
	}
}

// latest is the partition's epoch, -1 before it is known.
func (h *history) latest() int32 {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.known {
		return -1
	}
	return h.epoch
}

// next is the first ISR change above an epoch.
func (h *history) next(after int32) (isrChange, bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, c := range h.changes {
		if c.epoch > after {
			return c, true
		}
	}
	return isrChange{}, false
}

// fencedSince names the nodes that were fenced after a time.
func (h *history) fencedSince(began time.Time) []int32 {
	h.mu.Lock()
	defer h.mu.Unlock()
	nodes := []int32{}
	for _, f := range h.fences {
		if !f.at.Before(began) && !slices.Contains(nodes, f.node) {
			nodes = append(nodes, f.node)
		}
	}
	return nodes
}
