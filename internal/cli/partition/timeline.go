package partition

import (
	"fmt"
	"slices"
	"strings"
	"time"

	eventsv1 "k8s.io/api/events/v1"

	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// history collects the changes of one partition from consecutive batches of the metadata log.
type history struct {
	id      ident.TopicPartition
	start   time.Time
	changes []Change
	// isr and replicas are nil until a record has set them.
	isr, replicas []ident.NodeID
	inactive      map[ident.NodeID]string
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
		text := ""
		switch r := record.(type) {
		case *metadata.PartitionRecord:
			if r.TopicID == h.id.Topic && r.PartitionID == h.id.Index {
				text = fmt.Sprintf("created on brokers %s with leader %d", session.IDs(r.Replicas), r.Leader)
				h.isr, h.replicas = r.ISR, r.Replicas
			}
		case *metadata.PartitionChangeRecord:
			if r.TopicID == h.id.Topic && r.PartitionID == h.id.Index {
				text = h.describe(r)
			}
		}
		if text != "" {
			h.changes = append(h.changes, Change{Time: at, Offset: int64(b.BaseOffset) + int64(i), Text: text})
		}
	}
}

// describe returns "" for a record that changes nothing of interest, such as a directory assignment.
func (h *history) describe(r *metadata.PartitionChangeRecord) string {
	var parts []string
	switch {
	case r.Leader == ident.NoNode:
		parts = append(parts, "no leader")
	case r.LeaderRecoveryState == metadata.Recovering:
		parts = append(parts, fmt.Sprintf("leader %d by an unclean election, which may have lost records", r.Leader))
	case r.Leader != metadata.NoLeaderChange:
		parts = append(parts, fmt.Sprintf("leader %d", r.Leader))
	}
	if r.Replicas != nil {
		text := "replicas " + session.IDs(r.Replicas)
		if len(r.AddingReplicas)+len(r.RemovingReplicas) > 0 {
			text += fmt.Sprintf(" (adding %s, removing %s)", session.IDs(r.AddingReplicas), session.IDs(r.RemovingReplicas))
		}
		parts, h.replicas = append(parts, text), r.Replicas
	} else if len(r.RemovingReplicas) > 0 {
		parts = append(parts, "removing "+session.IDs(r.RemovingReplicas))
	}
	if r.ISR != nil {
		parts, h.isr = append(parts, h.describeISR(r)), r.ISR
	}
	if slices.Contains(r.Directories, ident.LostDirectory) {
		parts = append(parts, "a replica is marked as corrupt")
	}
	return strings.Join(parts, "; ")
}

func (h *history) describeISR(r *metadata.PartitionChangeRecord) string {
	isr := r.ISR
	text := "ISR " + session.IDs(isr)
	if len(isr) == 0 {
		text = "ISR empty"
	}
	if h.isr == nil {
		return text
	}
	var details []string
	for _, id := range h.isr {
		if !slices.Contains(isr, id) {
			details = append(details, fmt.Sprintf("%d left, %s", id, h.exitCause(id, r)))
		}
	}
	for _, id := range isr {
		if !slices.Contains(h.isr, id) {
			details = append(details, fmt.Sprintf("%d joined", id))
		}
	}
	if len(details) == 0 {
		return text
	}
	return fmt.Sprintf("%s (%s)", text, strings.Join(details, "; "))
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

func eventTimeline(events []eventsv1.Event) []Change {
	var changes []Change
	for i := range events {
		changes = append(changes, Change{Time: events[i].EventTime.UTC(), Text: events[i].Reason + ": " + events[i].Note})
	}
	slices.SortStableFunc(changes, func(a, b Change) int { return a.Time.Compare(b.Time) })
	return changes
}
