package report

import (
	"fmt"
	"strconv"
)

// goal bounds the median of a row's rounds: from above, or from below if a higher value is better. The zero value is no goal.
type goal struct {
	limit float64
	// reference is the system whose value in the same round divides Highwater's.
	reference System
}

// absolute is the reference of a goal that bounds Highwater's value itself.
const absolute System = ""

var referenceNames = map[System]string{Kafka: "Kafka", Floor: "floor"}

// judged returns the figure that the goal bounds. It is nil without a goal, or if a system that the goal needs did not run.
func (c comparison) judged() *spread {
	switch {
	case c.goal == goal{}:
		return nil
	case c.goal.reference == Kafka:
		return c.toKafka
	case c.goal.reference == Floor:
		return c.toFloor
	}
	return c.values[Highwater]
}

func (c comparison) missed() bool {
	figure := c.judged()
	if figure == nil {
		return false
	}
	if c.metric.higherIsBetter {
		return figure.median < c.goal.limit
	}
	return figure.median > c.goal.limit
}

func (c comparison) goalText() string {
	bound := "≤ "
	if c.metric.higherIsBetter {
		bound = "≥ "
	}
	if c.goal.reference == absolute {
		return bound + c.metric.format(c.goal.limit)
	}
	return bound + strconv.FormatFloat(c.goal.limit, 'f', -1, 64) + " × " + referenceNames[c.goal.reference]
}

// verdict is the row's entry in the column of goals.
func (c comparison) verdict() string {
	switch {
	case c.goal == goal{}:
		return ""
	case c.judged() == nil:
		return c.goalText() + " (not checked)"
	case c.missed():
		return c.goalText() + " **missed**"
	}
	return c.goalText()
}

// Missed describes each goal that was checked and missed.
func (r Results) Missed() []string {
	var missed []string
	for _, c := range r.comparisons() {
		if !c.missed() {
			continue
		}
		figure := c.metric.format(c.judged().median)
		if c.goal.reference != absolute {
			figure = significant(c.judged().median, 3) + " × " + referenceNames[c.goal.reference]
		}
		missed = append(missed, fmt.Sprintf("%s: %s against a goal of %s", c.title, figure, c.goalText()))
	}
	return missed
}
