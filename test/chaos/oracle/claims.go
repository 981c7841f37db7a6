package oracle

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"
)

// maxViolations bounds the violations that a Ledger describes.
const maxViolations = 10

// ClaimSample is the result of comparing one kind of claim with the evidence at one instant. It maps each subject for which
// there is evidence to a description of the contradiction, or to "" if the claim is right.
type ClaimSample map[string]string

// Check adds a subject. The description is used only if the claim is wrong.
func (s ClaimSample) Check(subject string, right bool, format string, args ...any) {
	s[subject] = ""
	if !right {
		s[subject] = fmt.Sprintf(format, args...)
	}
}

// Claims follows one kind of claim. Its memory does not grow with the number of samples.
type Claims struct {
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
func (l *Claims) Add(now time.Time, sample ClaimSample) error {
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
func (l *Claims) Err() error {
	if l.Checks == 0 {
		return fmt.Errorf("%s was never compared with evidence", l.Name)
	}
	return errors.Join(l.violations...)
}
