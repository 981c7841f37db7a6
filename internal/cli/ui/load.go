package ui

import (
	"cmp"
	"context"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"k8s.io/utils/ptr"

	"github.com/highwater-io/highwater/internal/cli/activity"
	"github.com/highwater-io/highwater/internal/cli/groups"
)

// maxRows limits the tables of load and lag.
const maxRows = 6

// ranking is the start of a sorted report.
type ranking[T any] struct {
	Rows    []T `json:"rows"`
	Omitted int `json:"omitted"`
	// Problems has the first reasons why the report is incomplete.
	Problems []string `json:"problems,omitempty"`
}

func rank[T any](rows []T, limit int, problems []string) ranking[T] {
	return ranking[T]{Rows: first(rows, limit), Omitted: max(0, len(rows)-limit), Problems: first(problems, maxListed)}
}

// first never returns nil, which JSON would have as null.
func first[T any](list []T, n int) []T { return append([]T{}, list[:min(len(list), n)]...) }

// weightedRow adds the value that the rows are sorted by.
type weightedRow struct {
	activity.Row
	Weight float64 `json:"weight"`
}

func weighted(top *activity.Top) (rows []weightedRow) {
	for _, row := range top.Rows {
		rows = append(rows, weightedRow{row, row.Load()})
	}
	return rows
}

func readTop(by activity.Subject) func(context.Context, *kgo.Client) (any, error) {
	return func(ctx context.Context, client *kgo.Client) (any, error) {
		top, err := activity.CollectTop(ctx, client, by)
		if err != nil {
			return nil, err
		}
		rows := weighted(top)
		if by == activity.Brokers { // The page shows each of them.
			return rank(rows, len(rows), top.Problems), nil
		}
		return rank(rows, maxRows, top.Problems), nil
	}
}

// zoneRanking is the traffic across zones.
type zoneRanking struct {
	ranking[weightedRow]
	Total  *activity.ZoneLoad `json:"total"`
	Priced bool               `json:"priced"`
	Advice []string           `json:"advice"`
}

func readZones(by activity.Subject, price activity.Price) func(context.Context, *kgo.Client) (any, error) {
	return func(ctx context.Context, client *kgo.Client) (any, error) {
		top, err := activity.CollectZones(ctx, client, by, price)
		if err != nil {
			return nil, err
		}
		return zoneRanking{rank(weighted(top), maxRows, top.Problems), top.Zones, price > 0, append([]string{}, top.Advice()...)}, nil
	}
}

// groupLag is a groups.Group without its lists.
type groupLag struct {
	Name       string   `json:"name"`
	State      string   `json:"state"`
	Members    int      `json:"members"`
	Lag        *int64   `json:"lag"`
	LagSeconds *float64 `json:"lagSeconds"`
}

func readLag(ctx context.Context, client *kgo.Client) (any, error) {
	report, err := groups.All(ctx, client)
	return rankByLag(report), err
}

// age ranks a backlog of unknown age as the oldest, so that it cannot be hidden.
func (g groupLag) age() float64 {
	if g.LagSeconds == nil && ptr.Deref(g.Lag, 0) > 0 {
		return math.Inf(1)
	}
	return ptr.Deref(g.LagSeconds, 0)
}

// rankByLag puts the oldest backlog first. Records break ties.
func rankByLag(report groups.Report) ranking[groupLag] {
	var rows []groupLag
	for _, g := range report.Groups {
		rows = append(rows, groupLag{g.Name, g.State, len(g.Members), g.Lag, g.LagSeconds})
	}
	slices.SortStableFunc(rows, func(a, b groupLag) int {
		return cmp.Or(cmp.Compare(b.age(), a.age()), cmp.Compare(ptr.Deref(b.Lag, 0), ptr.Deref(a.Lag, 0)))
	})
	return rank(rows, maxRows, slices.Concat(report.Problems, report.Notes))
}
