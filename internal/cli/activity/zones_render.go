package activity

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/kafka/clientzone"
)

func renderZones(w io.Writer, top *Top) {
	if len(top.Rows) == 0 {
		fmt.Fprintf(w, "No %s that you may see has written or read records in the last 5 s.\n", top.By)
		return
	}
	table, names := session.NewTable(w), nameHeaders[top.By]
	// The columns for the zone and for costs are optional.
	row := func(name []string, zone string, rates []string, cost, saves, change string) {
		cells := slices.Clone(name)
		if top.By == Clients {
			cells = append(cells, zone)
		}
		cells = append(cells, rates...)
		if top.Price > 0 {
			cells = append(cells, cost)
		}
		addRow(table, cells, saves, change)
	}
	loadRow := func(name []string, zone string, z *ZoneLoad) {
		var saved Saving
		var changes []string
		for _, s := range z.Savings {
			saved.Bytes, saved.Cost, changes = saved.Bytes+s.Bytes, saved.Cost+s.Cost, append(changes, string(s.Change))
		}
		rates := []string{byteRate(z.Produce), byteRate(z.Replication), byteRate(z.Consume), byteRate(z.Unknown), byteRate(z.Local)}
		saves := byteRate(saved.Bytes)
		if top.Price > 0 {
			saves = money(saved.Cost)
		}
		row(name, zone, rates, money(z.Cost), saves, strings.Join(changes, ","))
	}
	saves := "SAVES/S"
	if top.Price > 0 {
		saves = "SAVES/MONTH"
	}
	row(names, "ZONE", []string{"PRODUCE/S", "REPLICATION/S", "CONSUME/S", "UNKNOWN/S", "LOCAL/S"}, "COST/MONTH", saves, "CHANGE")
	for _, r := range top.Rows {
		zone := cmp.Or(r.Zone, clientzone.Unknown)
		if r.Other || r.Followers {
			zone = ""
		}
		loadRow(r.cells(top.By), zone, r.Zones)
	}
	total := make([]string, len(names))
	total[0] = "(total)"
	loadRow(total, "", top.Zones)
	table.Flush()
	renderOmitted(w, top)
	session.Section(w, "To reduce it", top.Advice())
}

// Advice explains the total of a report from CollectZones.
func (top *Top) Advice() (items []string) {
	for _, s := range top.Zones.Savings {
		amount := byteRate(s.Bytes) + "/s"
		if top.Price > 0 {
			amount += fmt.Sprintf(", or %s a month", money(s.Cost))
		}
		items = append(items, fmt.Sprintf("%s saves up to %s. %s", s.Change, amount, s.Remedy))
	}
	if top.Zones.Replication > 0 {
		items = append(items, "Replication keeps records through the loss of a zone. Compression in the producers shrinks it, and the other traffic too.")
	}
	if top.Zones.Unknown > 0 {
		items = append(items, fmt.Sprintf("%s/s have an unknown zone, and count towards no cost. Add the clients' addresses to spec.rack.clientZones.",
			byteRate(top.Zones.Unknown)))
	}
	return items
}

// byteRate returns "" for 0.
func byteRate(perSecond float64) string {
	if perSecond == 0 {
		return ""
	}
	return session.Bytes(int64(perSecond))
}

// money returns "" for 0.
func money(amount float64) string {
	if amount == 0 {
		return ""
	}
	return fmt.Sprintf("%.2f", amount)
}
