package main

import (
	"github.com/highwater-io/highwater/internal/testkit/program"
)

// report prints the checks and counts them.
type report struct {
	passed, failed int
}

// check runs one and prints what it saw.
func (r *report) check(what string, f func() (saw string, err error)) bool {
	saw, err := f()
	if err != nil {
		r.fail(what, err)
		return false
	}
	r.passed++
	if saw != "" {
		saw = ": " + saw
	}
	program.Logf("ok      %s%s", what, saw)
	return true
}

func (r *report) fail(what string, err error) {
	r.failed++
	program.Logf("FAILED  %s: %v", what, err)
}
