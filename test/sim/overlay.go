package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"

	sourceoverlay "github.com/highwater-io/highwater/internal/testkit/overlay"
	"github.com/highwater-io/highwater/test/sim/simulator"
)

// overlay is a mutant that is compiled into a copy of this program, so that the product needs no switch for it.
type overlay struct {
	name, mistake string
	// within is the number of schedules in which it must be caught, well above the average because seeds are random.
	within int
	// disk is the only mode of the isr simulation in which it shows, if any.
	disk simulator.DiskMode
	// from must occur exactly once in file, inside a function, and is replaced with to.
	file, from, to string
	// also are further edits, for a mistake that 2 rules prevent.
	also []sourceoverlay.Edit
}

func (m *overlay) edits() []sourceoverlay.Edit {
	return append(slices.Clone(m.also), sourceoverlay.Edit{File: m.file, From: m.from, To: m.to})
}

var failedLine = regexp.MustCompile(`(?m)^FAILED: seed (\d+)[^:]*: (.*)$`)

// catchOverlay returns a schedule of the named simulation that catches the mutant, and its position from 1 on.
func (p *proof) catchOverlay(m *overlay, name string) (seed uint64, violation string, n int, err error) {
	args := []string{"-twice=0", "-shrink=0", fmt.Sprint("-seed=", p.seed), fmt.Sprint("-workers=", p.workers), "-disk=" + string(m.disk)}
	for _, s := range simulations {
		args = append(args, "-"+s.name+"=0")
	}
	out, failed, err := m.run(p.mutated, append(args, fmt.Sprint("-", name, "=", m.within))...)
	if err != nil || !failed {
		return 0, "", 0, err
	}
	match := failedLine.FindSubmatch(out)
	if match == nil {
		return 0, "", 0, fmt.Errorf("the mutated program failed without a violation:\n%s", out)
	}
	seed, err = strconv.ParseUint(string(match[1]), 10, 64)
	return seed, string(match[2]), int(seed-p.seed) + 1, err
}

// replay prints the trace of one schedule with the mutant, and returns the exit code.
func (m *overlay) replay(args ...string) int {
	program, remove, err := buildOverlays(mutant{overlay: m})
	if err != nil {
		fmt.Fprintln(os.Stderr, "sim:", err)
		return 2
	}
	defer remove()
	out, failed, err := m.run(program, args...)
	fmt.Printf("%s", out)
	switch {
	case err != nil:
		fmt.Fprintln(os.Stderr, "sim:", err)
		return 2
	case failed:
		return 1
	}
	return 0
}

// buildOverlays builds one copy of this program that contains the overlays of some mutants.
func buildOverlays(list ...mutant) (program string, remove func(), err error) {
	variants := sourceoverlay.Variants{}
	for _, m := range list {
		if m.overlay != nil {
			variants[m.overlay.name] = m.overlay.edits()
		}
	}
	dir, err := os.MkdirTemp("", "sim-mutants-")
	if err != nil {
		return "", nil, err
	}
	remove = func() { _ = os.RemoveAll(dir) }
	program, err = variants.Build(dir, "github.com/highwater-io/highwater/test/sim")
	if err != nil {
		remove()
		return "", nil, err
	}
	return program, remove, nil
}

// run runs the program from buildOverlays with this mutant selected.
func (m *overlay) run(program string, args ...string) (out []byte, failed bool, err error) {
	out, err = sourceoverlay.Command(program, m.name, args...).CombinedOutput()
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) {
		return out, true, nil
	}
	return out, false, err
}
