package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

type outcome string

const (
	passed outcome = "passed"
	failed outcome = "FAILED"
	notRun outcome = "NOT RUN" // the suite lacked a prerequisite
	// pending is never recorded. It stands for a result that is missing or belongs to other sources.
	pending outcome = "pending"
)

// result is the last completed run of a suite.
type result struct {
	Hash     string        `json:"hash"`
	Outcome  outcome       `json:"outcome"`
	Duration time.Duration `json:"duration"`
	Detail   string        `json:"detail,omitempty"`
}

// at returns the result if it is valid for the sources with the hash.
func (r result) at(hash string) result {
	switch r.Hash {
	case hash:
		return r
	case "":
		return result{Outcome: pending}
	}
	return result{Outcome: pending, Detail: fmt.Sprintf("%s on other sources", r.Outcome)}
}

var (
	notRunLine = regexp.MustCompile(`(?m)^\s*NOT RUN: *(.*)$`)
	// make exits 2 whenever a recipe fails, and reports the recipe's exit code only in this line.
	recipeError = regexp.MustCompile(`(?m)^g?make: \*\*\* .* Error (\d+)$`)
)

// classify judges a run of make by its output. A run that succeeds although it skipped a part has not passed.
func classify(succeeded bool, output []byte) (_ outcome, detail string) {
	skipped, recipes := notRunLine.FindSubmatch(output), recipeError.FindAllSubmatch(output, -1)
	exited3 := len(recipes) > 0 && string(recipes[len(recipes)-1][1]) == "3"
	switch {
	case skipped != nil && (succeeded || exited3):
		return notRun, string(skipped[1])
	case succeeded:
		return passed, ""
	}
	return failed, ""
}

type row struct {
	name string
	result
}

// exitCode is 0 if every suite has passed, 1 if one has failed, and otherwise 3.
func exitCode(rows []row) int {
	switch {
	case slices.ContainsFunc(rows, func(r row) bool { return r.Outcome == failed }):
		return 1
	case slices.ContainsFunc(rows, func(r row) bool { return r.Outcome != passed }):
		return 3
	}
	return 0
}

// table formats the rows. total is the number of all suites, so that a selection does not read like a release.
func table(rows []row, total int) string {
	var text strings.Builder
	w := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "SUITE\tRESULT\tDURATION\tDETAIL")
	counts := map[outcome]int{}
	var sum time.Duration
	for _, r := range rows {
		duration := "-"
		if r.Outcome != pending {
			duration = r.Duration.Round(time.Second).String()
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", r.name, r.Outcome, duration, r.Detail)
		counts[r.Outcome]++
		sum += r.Duration
	}
	_ = w.Flush() // a strings.Builder never fails
	fmt.Fprintf(&text, "\n%d of %d suites passed, %d failed, %d NOT RUN, %d pending, %d not selected; %s in total\n",
		counts[passed], total, counts[failed], counts[notRun], counts[pending], total-len(rows), sum.Round(time.Second))
	return text.String()
}
