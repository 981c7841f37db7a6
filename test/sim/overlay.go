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

func (m overlay) edits() []sourceoverlay.Edit {
	return append(slices.Clone(m.also), sourceoverlay.Edit{File: m.file, From: m.from, To: m.to})
}

var failedLine = regexp.MustCompile(`(?m)^FAILED: seed (\d+)[^:]*: (.*)$`)

// catch plays schedules until one catches the mutant, and returns its seed and violation. The violation is empty if the
// mutant survives. program comes from buildMutants.
func (p *proof) catch(program string, m mutant) (seed uint64, violation string, err error) {
	out, failed, err := m.run(program, p.huntArgs(m, "-shrink=0")...)
	if err != nil || !failed {
		return 0, "", err
	}
	match := failedLine.FindSubmatch(out)
	if match == nil {
		return 0, "", fmt.Errorf("the mutated program failed without a violation:\n%s", out)
	}
	seed, err = strconv.ParseUint(string(match[1]), 10, 64)
	if err != nil {
		return 0, "", err
	}
	if unmutated := m.of.run(schedule{seed: seed, disk: m.disk}).Violation; unmutated != "" {
		return 0, "", fmt.Errorf("seed %d fails without the mutant too: %s", seed, unmutated)
	}
	return seed, string(match[2]), nil
}

// huntArgs returns the arguments with which this program plays only the schedules that must catch a mutant.
func (p *proof) huntArgs(m mutant, more ...string) []string {
	args := []string{"-twice=0", fmt.Sprint("-seed=", p.seed), fmt.Sprint("-workers=", p.workers), "-disk=" + string(m.disk)}
	for _, s := range simulations {
		schedules := 0
		if s.name == m.of.name {
			schedules = m.within
		}
		args = append(args, fmt.Sprintf("-%s=%d", s.name, schedules))
	}
	return append(args, more...)
}

// replay prints the trace of one schedule with the mutant, and returns the exit code.
func (m mutant) replay(sch schedule) int {
	program, remove, err := buildMutants(m)
	if err != nil {
		fmt.Fprintln(os.Stderr, "sim:", err)
		return 2
	}
	defer remove()
	out, failed, err := m.run(program, m.of.replayArgs(sch)...)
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

// buildMutants builds one copy of this program that contains the overlays of some mutants.
func buildMutants(list ...mutant) (program string, remove func(), err error) {
	variants := sourceoverlay.Variants{}
	for _, m := range list {
		variants[m.name] = m.edits()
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

// run runs the program from buildMutants with this mutant selected.
func (m overlay) run(program string, args ...string) (out []byte, failed bool, err error) {
	out, err = sourceoverlay.Command(program, m.name, args...).CombinedOutput()
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) {
		return out, true, nil
	}
	return out, false, err
}
