// Package claims measures for how long the claims of a status contradict the behaviour of the cluster.
package claims

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"
)

// maxViolations bounds the violations that a Ledger describes.
const maxViolations = 10

// Sample is the result of comparing one kind of claim with the evidence at one instant. It maps each subject for which
// there is evidence to a description of the contradiction, or to "" if the claim is right.
type Sample map[string]string

// Check adds a subject. The description is used only if the claim is wrong.
func (s Sample) Check(subject string, right bool, format string, args ...any) {
	s[subject] = ""
	if !right {
		s[subject] = fmt.Sprintf(format, args...)
	}
}

// Ledger follows one kind of claim. Its memory does not grow with the number of samples.
type Ledger struct {
	Name string
	// Limit is the time after which a wrong claim is a violation. With 0, one sample is enough.
	Limit time.Duration

	// Checks counts the comparisons.
	Checks int
	// Longest is the longest time for which the claim about one subject was wrong in every sample.
	Longest time.Duration

	wrong      map[string]episode
	violations []error
}

type episode struct {
	since    time.Time
	reported bool
}

// Add records a sample and returns the violations that it adds. A subject without evidence counts as right.
func (l *Ledger) Add(now time.Time, sample Sample) error {
	l.Checks += len(sample)
	maps.DeleteFunc(l.wrong, func(subject string, _ episode) bool { return sample[subject] == "" })
	if l.wrong == nil {
		l.wrong = map[string]episode{}
	}
	known := len(l.violations)
	for _, subject := range slices.Sorted(maps.Keys(sample)) {
		if sample[subject] == "" {
			continue
		}
		e, continues := l.wrong[subject]
		if !continues {
			e.since = now
		}
		l.Longest = max(l.Longest, now.Sub(e.since))
		if !e.reported && now.Sub(e.since) >= l.Limit && len(l.violations) < maxViolations {
			e.reported = true
			l.violations = append(l.violations, fmt.Errorf("%s is wrong for %s from %s: %s", l.Name, subject, e.since.Format(time.TimeOnly), sample[subject]))
		}
		l.wrong[subject] = e
	}
	return errors.Join(l.violations[known:]...)
}

// Err returns the violations. A claim that was never compared with evidence fails too.
func (l *Ledger) Err() error {
	if l.Checks == 0 {
		return fmt.Errorf("%s was never compared with evidence", l.Name)
	}
	return errors.Join(l.violations...)
}
