package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/highwater-io/highwater/internal/testkit/wait"
)

// patience limits every wait and command. It covers 2 session timeouts of 45 s on a busy machine.
const patience = 3 * time.Minute

type outcome string

const (
	passed        outcome = "pass"
	failed        outcome = "FAIL"
	notApplicable outcome = "n/a"
	notReached    outcome = "not reached"
)

// errNotApplicable marks a step that the client or the cluster has no means to perform.
var errNotApplicable = errors.New("not applicable")

type result struct {
	step    string
	outcome outcome
}

// trial is one run of a suite.
type trial struct {
	*cluster
	ctx       context.Context
	name      string
	dir       string
	installed map[string]string // directory by runtime
	jvm       string            // the runtime of java
	version   string            // of the software under test
	results   []result
	processes []*process
	// target and variables are set by logIn.
	target, variables []string
	barriers          int // see settle
}

// bootstrap returns the addresses for the programs under test.
func (t *trial) bootstrap() string {
	if t.target != nil {
		return strings.Join(t.target, ",")
	}
	return strings.Join(t.seeds, ",")
}

// step runs a step that depends on all earlier steps.
func (t *trial) step(name string, run func() error) {
	if len(t.steps(failed)) > 0 {
		t.results = append(t.results, result{name, notReached})
		return
	}
	t.check(name, run)
}

// check runs a step even if an earlier one failed.
func (t *trial) check(name string, run func() error) {
	if t.ctx.Err() != nil {
		return
	}
	began, r, detail := time.Now(), result{name, passed}, ""
	switch err := run(); {
	case errors.Is(err, errNotApplicable):
		r.outcome = notApplicable
	case err != nil:
		r.outcome, detail = failed, "\n"+err.Error()
	}
	t.results = append(t.results, r)
	fmt.Printf("%-4s  %-24s %s (%.0f s)%s\n", r.outcome, t.name, name, time.Since(began).Seconds(), detail)
}

// steps returns the names of the steps with an outcome.
func (t *trial) steps(o outcome) []string {
	var names []string
	for _, r := range t.results {
		if r.outcome == o {
			names = append(names, r.step)
		}
	}
	return names
}

// await polls until check succeeds. It fails early if a process exits unexpectedly.
func (t *trial) await(what string, check func(context.Context) error) error {
	var exited error
	// More frequent checks would slow down the programs under test.
	err := wait.Poll{Within: patience, Every: 300 * time.Millisecond}.Until(t.ctx, func(ctx context.Context) error {
		for _, p := range t.processes {
			if exited = p.unexpectedExit(); exited != nil {
				return nil
			}
		}
		return check(ctx)
	})
	if err = errors.Join(err, exited); err != nil {
		return fmt.Errorf("waiting for %s: %w", what, err)
	}
	return nil
}

// inOrder calls the functions until one fails.
func inOrder(actions ...func() error) error {
	for _, action := range actions {
		if err := action(); err != nil {
			return err
		}
	}
	return nil
}
