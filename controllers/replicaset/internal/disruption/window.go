package disruption

import (
	"fmt"
	"slices"
	"time"
	_ "time/tzdata" // The operator's image has no time zone database.

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/resolved"
)

// Window is the state of the schedule at one instant. The zero value is open.
type Window struct {
	Closed bool
	// opens is zero if the schedule is invalid.
	opens time.Time
	now   time.Time
}

// WindowAt evaluates the schedule of rs. An invalid one is reported, and stays closed.
func WindowAt(notes *findings.Log, rs *resolved.ReplicaSet, now time.Time) Window {
	strategy := rs.Spec.UpdateStrategy
	if strategy == nil || strategy.Maintenance == nil {
		return Window{}
	}
	name := strategy.Maintenance.TimeZone
	zone, err := time.LoadLocation(name) // An empty name is UTC.
	if err != nil || zone == time.Local {
		notes.Skip("spec.updateStrategy.maintenance.timeZone %q is unknown, so no maintenance window opens: use an IANA name such as Europe/Berlin", name)
		return Window{Closed: true}
	}
	opens := currentOrNext(strategy.Maintenance.Windows, now.In(zone))
	return Window{Closed: opens.IsZero() || opens.After(now), opens: opens, now: now}
}

// ReportWaiting reports work that waits for a closed window, and requests a reconciliation for when it opens.
func (w Window) ReportWaiting(notes *findings.Log, what string) {
	if w.opens.IsZero() {
		return
	}
	notes.Report(hwv1alpha1.ReasonAwaitingMaintenanceWindow, "Waiting for window", "%s waits for the maintenance window that opens on %s",
		what, w.opens.Format("Monday 2006-01-02 at 15:04 MST"))
	// Timers do not follow corrections of the clock.
	notes.RecheckAfter(min(w.opens.Sub(w.now), time.Hour))
}

// currentOrNext returns the earliest start of a window that has not ended, in the time zone of now.
func currentOrNext(windows []hwv1alpha1.MaintenanceWindow, now time.Time) (opens time.Time) {
	// Yesterday's window may still be open. The search covers 2 weeks, because daylight saving time can skip a window.
	for offset := -1; offset <= 14; offset++ {
		day := time.Date(now.Year(), now.Month(), now.Day()+offset, 12, 0, 0, 0, now.Location())
		for _, w := range windows {
			if len(w.Days) > 0 && !slices.Contains(w.Days, hwv1alpha1.Weekday(day.Weekday().String())) {
				continue
			}
			start, end := on(day, w.Start), on(day, w.End)
			if w.End <= w.Start {
				end = on(day.AddDate(0, 0, 1), w.End)
			}
			if end.After(now) && end.After(start) && (opens.IsZero() || start.Before(opens)) {
				opens = start
			}
		}
	}
	return opens
}

func on(day time.Time, at hwv1alpha1.TimeOfDay) time.Time {
	var hour, minute int
	_, _ = fmt.Sscanf(string(at), "%d:%d", &hour, &minute) // The schema admits only valid times.
	return time.Date(day.Year(), day.Month(), day.Day(), hour, minute, 0, 0, day.Location())
}
