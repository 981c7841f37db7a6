package partition

import (
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/highwater-io/highwater/internal/cli/session"
)

// maxChanges is the length of the timeline without --all.
const maxChanges = 10

func render(w io.Writer, r *Report, all bool) {
	session.Field(w, "Partition", fmt.Sprintf("%s in ReplicaSet %s/%s", r.Key, r.Namespace, r.ReplicaSet))
	session.Field(w, "Object", objectSummary(r))
	session.Field(w, "Health", string(r.Health))
	if r.Leader < 0 {
		session.Field(w, "Leader", "none")
	} else {
		session.Field(w, "Leader", fmt.Sprintf("broker %d in epoch %d", r.Leader, r.LeaderEpoch))
	}
	isr := fmt.Sprintf("%s (replicas %s); min ISR %d", session.IDs(r.ISR), session.IDs(r.Assignment), r.MinISR)
	if len(r.ELR) > 0 {
		isr += "; eligible leaders " + session.IDs(r.ELR)
	}
	session.Field(w, "ISR", isr)
	if r.Writes.Accepted {
		session.Field(w, "Writes", "Writes with acks=all are accepted. "+r.Writes.Detail)
	} else {
		session.Field(w, "Writes", fmt.Sprintf("Writes with acks=all fail with %s. %s", r.Writes.Error, r.Writes.Detail))
	}
	renderReplicas(w, r)
	session.Section(w, "Problems", r.Problems)
	session.Section(w, "What to do", r.Remedies)
	session.Section(w, "Notes", r.Notes)
	renderTimeline(w, r, all)
}

func objectSummary(r *Report) string {
	switch {
	case r.Object == "" && r.TopicObject == "":
		return "none"
	case r.Object == "":
		return "Topic " + r.TopicObject + ", without a Partition object"
	case r.TopicObject == "":
		return "Partition " + r.Object
	default:
		return fmt.Sprintf("Partition %s of Topic %s", r.Object, r.TopicObject)
	}
}

func renderReplicas(w io.Writer, r *Report) {
	fmt.Fprintln(w)
	table := session.NewTable(w, "BROKER", "STATE", "ROLE", "EPOCH", "LOG-START", "STABLE", "HIGH-WATERMARK", "LOG-END", "SIZE", "LAG", "LAG-TIME")
	for _, replica := range r.Replicas {
		view := slices.Repeat([]any{""}, 7)
		if v := replica.View; v != nil {
			var stable any = ""
			if v.LastStableOffset != nil {
				stable = *v.LastStableOffset
			}
			view = []any{v.Role, v.LeaderEpoch, v.LogStartOffset, stable, v.HighWatermark, v.LogEndOffset, session.Bytes(v.Bytes)}
		}
		lag := []any{"", ""}
		if replica.LagRecords != nil {
			lag[0] = *replica.LagRecords
		}
		if replica.LagMillis != nil {
			lag[1] = millis(*replica.LagMillis)
		}
		table.Row(slices.Concat([]any{replica.Broker, replica.State}, view, lag)...)
	}
	table.Flush()
	renderTiers(w, r)
}

// renderTiers has its own table, because the first is as wide as a terminal.
func renderTiers(w io.Writer, r *Report) {
	tiered := slices.DeleteFunc(slices.Clone(r.Replicas), func(r Replica) bool { return r.View == nil || r.View.Tier == nil })
	if len(tiered) == 0 {
		return
	}
	fmt.Fprintln(w)
	table := session.NewTable(w, "BROKER", "LOG-START", "LOCAL-START", "UPLOADED-END", "LOCAL-SIZE", "TAIL")
	for _, replica := range tiered {
		v := replica.View
		table.Row(replica.Broker, v.LogStartOffset, v.Tier.LocalStartOffset, v.Tier.UploadedEnd, session.Bytes(v.Bytes), session.Bytes(v.Tier.TailBytes))
	}
	table.Flush()
}

func renderTimeline(w io.Writer, r *Report, all bool) {
	changes := r.Timeline
	if len(changes) == 0 {
		if !r.TimelineStart.IsZero() {
			fmt.Fprintf(w, "\nTimeline: no changes in the last %s\n", session.Age(r.TimelineStart, r.ObservedAt))
		}
		return
	}
	fmt.Fprintln(w, "\nTimeline:")
	if omitted := len(changes) - maxChanges; omitted > 0 && !all {
		fmt.Fprintf(w, "  ... %d earlier (see --all)\n", omitted)
		changes = changes[omitted:]
	}
	for _, change := range changes {
		session.Wrap(w, fmt.Sprintf("  %s  %-11s", change.Time.Format(time.RFC3339), session.Age(change.Time, r.ObservedAt)+" ago"), change.Text)
	}
}
