package disruption

import (
	"strings"
	"testing"
	"time"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/resolved"
)

type windows = []hwv1alpha1.MaintenanceWindow

func scheduled(zone string, all windows) *resolved.ReplicaSet {
	return &resolved.ReplicaSet{Spec: hwv1alpha1.ReplicaSetSpec{UpdateStrategy: &hwv1alpha1.UpdateStrategy{
		Maintenance: &hwv1alpha1.MaintenanceSpec{TimeZone: zone, Windows: all},
	}}}
}

func TestAWindowFollowsTheWallClockOfItsTimeZone(t *testing.T) {
	sunday := []hwv1alpha1.Weekday{"Sunday"}
	night := windows{{Days: []hwv1alpha1.Weekday{"Saturday"}, Start: "22:00", End: "04:00"}}
	for name, c := range map[string]struct {
		zone    string
		windows windows
		now     string
		// opens is empty for an open window.
		opens string
	}{
		"before the start":            {"", night, "2026-01-31T21:59:59Z", "Saturday 2026-01-31 at 22:00 UTC"},
		"at the start":                {"", night, "2026-01-31T22:00:00Z", ""},
		"after midnight":              {"", night, "2026-02-01T03:59:59Z", ""},
		"at the end":                  {"", night, "2026-02-01T04:00:00Z", "Saturday 2026-02-07 at 22:00 UTC"},
		"the morning before":          {"", night, "2026-01-31T03:00:00Z", "Saturday 2026-01-31 at 22:00 UTC"},
		"a day that UTC has not":      {"Pacific/Auckland", windows{{Days: sunday, Start: "01:00", End: "02:00"}}, "2026-01-31T12:30:00Z", ""},
		"a whole day":                 {"", windows{{Days: sunday, Start: "00:00", End: "00:00"}}, "2026-02-01T23:59:59Z", ""},
		"the earliest of several":     {"", append(night, hwv1alpha1.MaintenanceWindow{Start: "12:00", End: "12:30"}), "2026-01-31T08:00:00Z", "Saturday 2026-01-31 at 12:00 UTC"},
		"the end of a short night":    {"Europe/Berlin", night, "2026-03-29T02:00:00Z", "Saturday 2026-04-04 at 22:00 CEST"},
		"the end of a long night":     {"Europe/Berlin", night, "2026-10-25T02:59:00Z", ""},
		"an hour that does not exist": {"Europe/Berlin", windows{{Days: sunday, Start: "02:00", End: "03:00"}}, "2026-03-22T02:00:00Z", "Sunday 2026-04-05 at 02:00 CEST"},
	} {
		now, err := time.Parse(time.RFC3339, c.now)
		if err != nil {
			t.Fatal(err)
		}
		var notes findings.Log
		w := WindowAt(&notes, scheduled(c.zone, c.windows), now)
		if w.Closed != (c.opens != "") {
			t.Errorf("%s: closed is %t", name, w.Closed)
		} else if w.ReportWaiting(&notes, "it"); w.Closed && (!strings.HasSuffix(notes.Progress[0].Message, c.opens) || notes.Again <= 0 || now.Add(notes.Again).After(w.opens)) {
			t.Errorf("%s: %q, recheck after %v; want %s", name, notes.Progress[0].Message, notes.Again, c.opens)
		}
	}
}

func TestAnUnknownTimeZoneNeverOpens(t *testing.T) {
	for _, zone := range []string{"Berlin", "Local", "../UTC", "+02:00"} {
		var notes findings.Log
		if w := WindowAt(&notes, scheduled(zone, windows{{Start: "00:00", End: "00:00"}}), time.Unix(0, 0)); !w.Closed || len(notes.Skipped) != 1 {
			t.Errorf("%s: closed is %t, and the report is %v", zone, w.Closed, notes.Skipped)
		}
	}
}
