package activity

import (
	"fmt"
	"io"
	"time"

	"github.com/highwater-io/highwater/internal/cli/session"
)

var nameHeaders = map[Subject][]string{
	Topics: {"TOPIC"}, Users: {"PRINCIPAL"}, Clients: {"CLIENT-ID", "PRINCIPAL", "HOST"}, Groups: {"GROUP"}, Brokers: {"BROKER"},
}

func renderTop(w io.Writer, top *Top) {
	if top.Zones != nil {
		renderZones(w, top)
		return
	}
	if len(top.Rows) == 0 {
		fmt.Fprintf(w, "No %s that you may see has had a request in the last 5 s.\n", top.By)
		return
	}
	table := session.NewTable(w)
	addRow(table, nameHeaders[top.By], "IN/S", "OUT/S", "RECORDS-IN/S", "RECORDS-OUT/S", "REQUESTS/S", "ERRORS/S", "THROTTLED/S", "LATENCY", "MAX")
	for _, r := range top.Rows {
		addRow(table, r.cells(top.By), session.Bytes(int64(r.BytesIn)), session.Bytes(int64(r.BytesOut)), rate(r.RecordsIn), rate(r.RecordsOut),
			rate(r.Requests), rate(r.Errors), seconds(r.Throttled), seconds(r.MeanLatency), seconds(r.MaxLatency))
	}
	table.Flush()
	renderOmitted(w, top)
}

func addRow(table *session.Table, texts []string, more ...any) {
	var cells []any
	for _, text := range texts {
		cells = append(cells, text)
	}
	table.Row(append(cells, more...)...)
}

func renderOmitted(w io.Writer, top *Top) {
	if top.Omitted > 0 {
		fmt.Fprintf(w, "... and %d more; --limit=0 shows all\n", top.Omitted)
	}
}

func rate(perSecond float64) string {
	if perSecond > 0 && perSecond < 10 {
		return fmt.Sprintf("%.1f", perSecond)
	}
	return fmt.Sprintf("%.0f", perSecond)
}

// seconds returns "" for 0.
func seconds(s float64) string {
	d := time.Duration(s * float64(time.Second))
	switch {
	case d == 0:
		return ""
	case d < 10*time.Millisecond:
		return fmt.Sprintf("%.2fms", s*1000)
	}
	return d.Round(time.Millisecond).String()
}
