package plan

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/forecast"
	"github.com/highwater-io/highwater/internal/cli/session"
)

// Limits of the text output. JSON and YAML have everything.
const (
	maxRows       = 50
	maxValueRunes = 80
)

func writeChange(w io.Writer, report ChangeReport) {
	writeWarnings(w, report)
	unchanged := 0
	for _, o := range report.Objects {
		if o.Result == Unchanged && len(report.Objects) > maxRows {
			unchanged++
			continue
		}
		writeObject(w, o)
	}
	if unchanged > 0 {
		fmt.Fprintf(w, "%s: unchanged\n", session.Count(unchanged, "object"))
	}
	for _, plan := range report.Plans {
		writePlan(w, plan)
	}
}

// writeWarnings writes the losses and the other warnings of all plans, if there are any.
func writeWarnings(w io.Writer, report ChangeReport) {
	texts := noticeTexts(report.Losses[:min(maxRows, len(report.Losses))])
	if more := len(report.Losses) - maxRows; more > 0 {
		texts = append(texts, fmt.Sprintf("... and %d more; -o json lists all", more))
	}
	for _, plan := range report.Plans {
		texts = append(texts, noticeTexts(plan.Warnings)...)
	}
	if len(texts) == 0 {
		return
	}
	if len(report.Losses) > 0 {
		fmt.Fprintf(w, "This change would %s.\n", summarizeLosses(report.Losses))
	}
	session.Section(w, "Warnings", texts)
	fmt.Fprintln(w)
}

// summarizeLosses completes the sentence "This change would ...". The losses must be sorted.
func summarizeLosses(losses []forecast.Notice) string {
	verbs := map[string]string{
		forecast.RecordsDeleted: "delete records", forecast.RecordsLeftBehind: "leave records behind in a source",
		forecast.DurabilityLowered: "lower durability",
		forecast.AccessOpened:      "open access", forecast.AccessCut: "cut access",
		hwv1alpha1.ReasonOmissionHeld: "stall on an omitted field",
	}
	bytes, known := int64(0), true
	var parts []string
	for _, loss := range losses {
		parts = append(parts, verbs[loss.Reason])
		if loss.Bytes != nil {
			bytes += *loss.Bytes
		} else if loss.Reason == forecast.RecordsDeleted {
			known = false
		}
	}
	if parts = slices.Compact(parts); known && losses[0].Reason == forecast.RecordsDeleted {
		parts[0] += " (up to " + session.Bytes(bytes) + ")"
	}
	return strings.Join(parts, ", ")
}

func writeObject(w io.Writer, o Object) {
	line := fmt.Sprintf("%s/%s: %s", o.Kind, o.Name, strings.ToLower(string(o.Result)))
	switch o.Result {
	case Skipped:
		line += " (" + o.APIVersion + " is not a Highwater API)"
	case Rejected:
		line += ": " + o.Message
	default:
	}
	fmt.Fprintln(w, session.Text(line))
	writeFields(w, o.Changes)
}

// writeFields compares 2 lists item by item if one is too long to show.
func writeFields(w io.Writer, changes []FieldChange) {
	for _, c := range changes {
		from, _ := c.From.([]any)
		to, _ := c.To.([]any)
		if len(from) == 0 || len(to) == 0 || !strings.HasSuffix(shown(from), "...") && !strings.HasSuffix(shown(to), "...") {
			fmt.Fprintln(w, session.Text(fmt.Sprintf("  %s: %s -> %s", c.Path, shown(c.From), shown(c.To))))
			continue
		}
		n := max(len(from), len(to))
		from, to = slices.Concat(from, make([]any, n-len(from))), slices.Concat(to, make([]any, n-len(to)))
		for i := range n {
			writeFields(w, diff(fmt.Sprintf("%s[%d]", c.Path, i), from[i], to[i]))
		}
	}
}

func shown(value any) string {
	if value == nil {
		return "unset"
	}
	content, _ := json.Marshal(value) // It was decoded from JSON.
	if text := []rune(string(content)); len(text) > maxValueRunes {
		return string(text[:maxValueRunes]) + "..."
	}
	return string(content)
}

func writePlan(w io.Writer, plan *forecast.Plan) {
	fmt.Fprintf(w, "\nPlan for ReplicaSet %s/%s: %s\n", session.Text(plan.Namespace), session.Text(plan.ReplicaSet), summarize(plan))
	// No step is omitted: the last one may be the one that destroys data.
	if len(plan.Steps) > 0 {
		fmt.Fprintln(w)
		table := session.NewTable(w, "STAGE", "ACTION", "TARGET", "DETAIL")
		for _, step := range plan.Steps {
			table.Row(step.Stage, step.Action, step.Target, step.Detail)
		}
		table.Flush()
	}
	writeRows(w, plan.Moves, []any{"PARTITION", "FROM", "TO", "COPIES"}, func(m forecast.Move) []any {
		return []any{fmt.Sprintf("%s-%d", m.Topic, m.Partition), session.IDs(m.From), session.IDs(m.To), copies(m)}
	})
	writeRows(w, plan.Loads, []any{"BROKER", "LOAD BEFORE", "LOAD AFTER"}, func(l forecast.Load) []any {
		return []any{l.Broker, session.Bytes(l.Before) + "/s", session.Bytes(l.After) + "/s"}
	})
	writeClients(w, plan.Clients)
	session.Section(w, "Blocked by", noticeTexts(plan.Blockers))
	session.Section(w, "The plan assumes that", plan.Assumptions)
}

// writeClients omits no principal.
func writeClients(w io.Writer, c *forecast.ClientComparison) {
	if c == nil {
		return
	}
	if !c.Failed() {
		fmt.Fprintf(w, "\nCompared the ACLs of %s with those of the source: none would be locked out.\n", session.Count(c.Principals, "principal"))
	}
	var lockouts []string
	for _, l := range c.Lockouts {
		lockouts = append(lockouts, l.String())
	}
	session.Section(w, "Locked out here, but allowed in the source; first apply Users for them, which highwater import can write", lockouts)
	session.Section(w, "NOT CHECKED whether clients would be locked out", c.Unchecked)
}

func summarize(plan *forecast.Plan) string {
	restarts := plan.Targets(forecast.RestartPod)
	pods := len(slices.Compact(slices.Sorted(slices.Values(restarts))))
	parts := []string{"restart " + session.Count(pods, "pod")}
	if len(restarts) > pods {
		parts[0] += fmt.Sprintf(" (%d restarts)", len(restarts))
	}
	mirrors := plan.Targets(forecast.CreateMirror)
	if len(mirrors) > 0 { // A Mirror has its own plan, which affects no pod and no replica.
		parts = []string{"create Mirror " + session.Text(mirrors[0])}
	}
	if n := len(plan.Targets(forecast.AddPod)); n > 0 {
		parts = append(parts, "add "+session.Count(n, "pod"))
	}
	if n := len(plan.Targets(forecast.RemovePod)); n > 0 {
		parts = append(parts, "remove "+session.Count(n, "pod"))
	}
	if n := len(plan.Targets(forecast.DeletePVC)); n > 0 {
		parts = append(parts, "delete "+session.Count(n, "PVC"))
	}
	if n := len(plan.Targets(forecast.PromoteTopic)); n > 0 {
		parts = append(parts, "promote "+session.Count(n, "topic"))
	}
	if len(plan.Targets(forecast.Restore)) > 0 {
		parts = append(parts, "restore a backup")
	}
	if len(plan.Targets(forecast.CreateRestorePoint)) > 0 {
		parts = append(parts, "create a restore point")
	}
	if n := len(plan.Targets(forecast.EraseTopic)); n > 0 {
		parts = append(parts, "erase "+session.Count(n, "topic")+" from restore points")
	}
	replicas, bytes, known := plan.Copied()
	if len(mirrors) == 0 {
		parts = append(parts, "copy "+session.Count(replicas, "replica"))
	}
	text := strings.Join(parts, ", ")
	if replicas > 0 && known {
		text += " (" + session.Bytes(bytes) + ")"
	}
	if c := plan.Clients; c.Failed() && len(c.Lockouts) > 0 {
		text += ", lock out " + session.Count(len(c.Lockouts), "principal")
	} else if c.Failed() {
		text += ", may lock out clients"
	}
	verdict := "not checked"
	if slices.ContainsFunc(plan.Blockers, func(n forecast.Notice) bool { return n.Reason != forecast.NotChecked }) {
		verdict = "blocked"
	}
	switch {
	case len(plan.Steps) == 0 && len(plan.Blockers) == 0 && !plan.Clients.Failed() && len(plan.Losses) == 0:
		return "nothing to do"
	case len(plan.Steps) == 0 && len(plan.Blockers) > 0:
		return verdict
	case len(plan.Blockers) > 0:
		return text + ", then " + verdict
	}
	return text
}

func copies(m forecast.Move) string {
	switch {
	case m.Copies == 0:
		return ""
	case m.Bytes == nil:
		return session.Count(m.Copies, "replica") + ", size unknown"
	}
	return session.Count(m.Copies, "replica") + ", " + session.Bytes(*m.Bytes)
}

func noticeTexts(notices []forecast.Notice) (texts []string) {
	for _, n := range notices {
		if n.Bytes != nil {
			n.Message += " (up to " + session.Bytes(*n.Bytes) + " now)"
		} else if n.Reason == forecast.RecordsDeleted {
			n.Message += " (size unknown)"
		}
		texts = append(texts, fmt.Sprintf("%s: %s: %s", n.Object, n.Reason, n.Message))
	}
	return texts
}

// writeRows writes a table of the first maxRows items, if there are any.
func writeRows[T any](w io.Writer, items []T, headers []any, row func(T) []any) {
	if len(items) == 0 {
		return
	}
	fmt.Fprintln(w)
	table := session.NewTable(w, headers...)
	for _, item := range items[:min(maxRows, len(items))] {
		table.Row(row(item)...)
	}
	table.Flush()
	if more := len(items) - maxRows; more > 0 {
		fmt.Fprintf(w, "... and %d more; -o json lists all\n", more)
	}
}
