package ui

import (
	"fmt"
	"slices"
	"testing"

	"github.com/highwater-io/highwater/internal/cli/groups"
)

func TestGroupsWithTheOldestBacklogComeFirst(t *testing.T) {
	var report groups.Report
	for i := range maxRows {
		report.Groups = append(report.Groups, groups.Group{Name: fmt.Sprint("idle-", i)})
	}
	report.Groups = append(report.Groups,
		groups.Group{Name: "without-age", Lag: new(int64(500))},
		groups.Group{Name: "busy", Lag: new(int64(9000)), LagSeconds: new(2.0)},
		groups.Group{Name: "stuck", Lag: new(int64(1)), LagSeconds: new(3600.0)})
	got, want := rankByLag(report), []string{"without-age", "stuck", "busy", "idle-0"}
	if !slices.EqualFunc(got.Rows[:4], want, func(g groupLag, name string) bool { return g.Name == name }) || len(got.Rows) != maxRows || got.Omitted != 3 {
		t.Errorf("got %+v, want %v first and 3 omitted", got, want)
	}
}
