package partition

import (
	"fmt"
	"slices"
	"strings"
	"time"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// maxHistory limits the changes that a Reader keeps.
const maxHistory = 1000

// history collects the changes of one partition from consecutive batches of the metadata log.
type history struct {
	id ident.TopicPartition
	// assigned has the replicas at the end of the log.
	assigned []ident.NodeID
	// next is the offset of the next batch, and start the time since which none is missing.
	next    ident.Offset
	start   time.Time
	changes []Change
	// isr and replicas are nil until a record has set them.
	isr, replicas []ident.NodeID
	inactive      map[ident.NodeID]string
}

// skipTo leaves out the batches before an offset, and forgets the state that they may have changed.
func (h *history) skipTo(offset ident.Offset) {
	if offset > h.next {
		h.next, h.start, h.isr, h.replicas = offset, time.Time{}, nil, nil
	}
}

func (h *history) add(b metadata.Batch) {
	at := time.UnixMilli(b.Timestamp).UTC()
	if h.start.IsZero() {
		h.start, h.inactive = at, map[ident.NodeID]string{}
	}
	// The controller writes a broker's change after the ISR changes that it causes, in the same batch.
	for _, record := range b.Records {
		h.noteBroker(record)
	}
	for i, record := range b.Records {
		var change Change
		switch r := record.(type) {
		case *metadata.PartitionRecord:
			if r.TopicID == h.id.Topic && r.PartitionID == h.id.Index {
				change = Change{
					Kinds: []Kind{Creation}, Leader: new(int32(r.Leader)), ISR: ident.Int32s(r.ISR), Replicas: ident.Int32s(r.Replicas),
					Text: fmt.Sprintf("created on brokers %s with leader %d", session.IDs(r.Replicas), r.Leader),
				}
				h.isr, h.replicas = r.ISR, r.Replicas
			}
		case *metadata.PartitionChangeRecord:
			if r.TopicID == h.id.Topic && r.PartitionID == h.id.Index {
				change = h.describe(r)
			}
		}
		if change.Text != "" {
			change.Time, change.Offset = at, int64(b.BaseOffset)+int64(i)
			h.changes = append(h.changes, change)
		}
	}
	if excess := len(h.changes) - maxHistory; excess > 0 {
		h.changes = h.changes[excess:]
		h.start = h.changes[0].Time
	}
	h.next = b.LastOffset + 1
}

// describe returns no text for a record that changes nothing of interest, such as a directory assignment.
func (h *history) describe(r *metadata.PartitionChangeRecord) Change {
	var c Change
	var parts []string
	add := func(kind Kind, text string) { c.Kinds, parts = append(c.Kinds, kind), append(parts, text) }
	if r.Leader != metadata.NoLeaderChange {
		c.Leader = new(int32(r.Leader))
	}
	switch {
	case r.Leader == ident.NoNode:
		add(LeaderLoss, "no leader")
	case r.LeaderRecoveryState == metadata.Recovering:
		add(Election, fmt.Sprintf("leader %d by an unclean election, which may have lost records", r.Leader))
	case r.ISR == nil && len(h.replicas) > 0 && r.Leader == h.replicas[0]:
		add(Election, fmt.Sprintf("leader %d, the preferred replica", r.Leader))
	case r.Leader != metadata.NoLeaderChange:
		add(Election, fmt.Sprintf("leader %d", r.Leader))
	}
	if r.Replicas != nil {
		text := "replicas " + session.IDs(r.Replicas)
		if len(r.AddingReplicas)+len(r.RemovingReplicas) > 0 {
			text += fmt.Sprintf(" (adding %s, removing %s)", session.IDs(r.AddingReplicas), session.IDs(r.RemovingReplicas))
		}
		add(Reassignment, text)
		h.replicas, c.Replicas = r.Replicas, ident.Int32s(r.Replicas)
	} else if len(r.RemovingReplicas) > 0 {
		add(Reassignment, "removing "+session.IDs(r.RemovingReplicas))
	}
	if r.ISR != nil {
		add(h.describeISR(r))
		h.isr, c.ISR = r.ISR, ident.Int32s(r.ISR)
	}
	if slices.Contains(r.Directories, ident.LostDirectory) {
		add(Corruption, "a replica is marked as corrupt")
	}
	c.Text = strings.Join(parts, "; ")
	return c
}

func (h *history) describeISR(r *metadata.PartitionChangeRecord) (Kind, string) {
	kind, text := ISRChange, "ISR "+session.IDs(r.ISR)
	if len(r.ISR) == 0 {
		text = "ISR empty"
	}
	var details []string
	if h.isr == nil { // The previous ISR is older than the scan, so only the brokers' states can explain this one.
		for _, id := range h.assigned {
			if !slices.Contains(r.ISR, id) && h.inactive[id] != "" {
				details = append(details, fmt.Sprintf("without %d, %s", id, h.inactive[id]))
			}
		}
	}
	for _, id := range h.isr {
		if !slices.Contains(r.ISR, id) {
			kind, details = ISRShrink, append(details, fmt.Sprintf("%d left, %s", id, h.exitCause(id, r)))
		}
	}
	for _, id := range r.ISR {
		if h.isr != nil && !slices.Contains(h.isr, id) {
			details = append(details, fmt.Sprintf("%d joined", id))
		}
	}
	if h.isr != nil && len(r.ISR) > len(h.isr) {
		kind = ISRExpansion
	}
	if len(details) > 0 {
		text += " (" + strings.Join(details, "; ") + ")"
	}
	return kind, text
}

const shuttingDown = "shutting down"

// noteBroker records why a broker cannot be in an ISR.
func (h *history) noteBroker(record metadata.Record) {
	switch r := record.(type) {
	case *metadata.RegisterBrokerRecord:
		h.inactive[r.BrokerID] = "restarted"
	case *metadata.UnregisterBrokerRecord:
		h.inactive[r.BrokerID] = "unregistered"
	case *metadata.BrokerRegistrationChangeRecord:
		switch {
		case r.Fenced == metadata.Unfence:
			delete(h.inactive, r.BrokerID)
		case r.InControlledShutdown == metadata.ControlledShutdown:
			h.inactive[r.BrokerID] = shuttingDown
		case r.Fenced == metadata.Fence && h.inactive[r.BrokerID] != shuttingDown: // A shutdown ends with fencing.
			h.inactive[r.BrokerID] = "fenced"
		}
	}
}

func (h *history) exitCause(id ident.NodeID, r *metadata.PartitionChangeRecord) string {
	switch i := slices.Index(h.replicas, id); {
	case h.replicas != nil && i < 0:
		return "reassigned"
	case h.inactive[id] != "":
		return h.inactive[id]
	case slices.Contains(r.Directories, ident.LostDirectory) && (i < 0 || i < len(r.Directories) && r.Directories[i] == ident.LostDirectory):
		return "corrupt"
	default:
		return "removed by the leader"
	}
}

// timeline merges the metadata log or the events with the last snapshot install of each of the partition's brokers.
func timeline(o *observed) []Change {
	var others []Change
	for i := range o.events {
		others = append(others, Change{Time: o.events[i].EventTime.UTC(), Text: o.events[i].Reason + ": " + o.events[i].Note})
	}
	for _, id := range o.state.Assignment {
		others = append(others, snapshotInstalls(o.node(id))...)
	}
	// The log's order stands, because the clocks of successive quorum leaders can differ.
	changes := slices.Clone(o.history.changes)
	for _, other := range others {
		at := slices.IndexFunc(changes, func(c Change) bool { return c.Time.After(other.Time) })
		if at < 0 {
			at = len(changes)
		}
		changes = slices.Insert(changes, at, other)
	}
	return changes
}

func snapshotInstalls(node hwv1alpha1.NodeStatus) (changes []Change) {
	if last := node.LastSnapshotInstall; last != nil && last.Bytes > 0 {
		changes = append(changes, Change{Time: last.EndedAt.UTC(), Kinds: []Kind{SnapshotInstall}, Text: fmt.Sprintf(
			"broker %d installed metadata snapshot %s (%s), because the log lacked the records that it needed", node.ID, last.SnapshotID, session.Bytes(last.Bytes))})
	}
	if install := node.SnapshotInstall; install != nil {
		changes = append(changes, Change{Time: install.StartedAt.UTC(), Kinds: []Kind{SnapshotInstall}, Text: fmt.Sprintf(
			"broker %d started to install metadata snapshot %s", node.ID, install.SnapshotID)})
	}
	return changes
}
