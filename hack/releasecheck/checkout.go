package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"
)

// resultsDir holds NAME.json and NAME.log for each suite. git ignores it.
const resultsDir = "out/release-check"

// checkout runs suites in a working tree and keeps their results there.
type checkout struct {
	root    string
	timeout time.Duration // of one suite
	out     io.Writer
}

func (c checkout) file(s suite, extension string) string {
	return filepath.Join(c.root, resultsDir, s.Name+extension)
}

// status returns the results that are valid for the present sources.
func (c checkout) status(ctx context.Context, list []suite) ([]row, error) {
	sources, err := readSources(ctx, c.root)
	if err != nil {
		return nil, err
	}
	var rows []row
	for _, s := range list {
		r, err := c.load(s)
		if err != nil {
			return nil, err
		}
		rows = append(rows, row{s.Name, r.at(s.hash(sources))})
	}
	return rows, nil
}

// check runs each suite that has not passed, and continues after a failure.
func (c checkout) check(ctx context.Context, list []suite) error {
	if err := os.MkdirAll(filepath.Join(c.root, resultsDir), 0o755); err != nil {
		return err
	}
	for i, s := range list {
		before, err := readSources(ctx, c.root)
		if err != nil {
			return err
		}
		r, err := c.load(s)
		if err != nil {
			return err
		}
		hash := s.hash(before)
		if r.at(hash).Outcome == passed {
			continue
		}
		fmt.Fprintf(c.out, "%s [%d/%d] %s; output in %s\n", time.Now().Format(time.TimeOnly), i+1, len(list), s.Name, c.file(s, ".log"))
		if r, err = c.run(ctx, s); err != nil {
			return err
		}
		after, err := readSources(ctx, c.root)
		if err != nil {
			return err
		}
		if s.hash(after) != hash {
			return fmt.Errorf("the sources changed while %s ran, so its result (%s) was discarded; see git status", s.Name, r.Outcome)
		}
		r.Hash = hash
		if err := c.save(s, r); err != nil {
			return err
		}
		fmt.Fprintf(c.out, "  %s after %s\n", r.Outcome, r.Duration.Round(time.Second))
	}
	return nil
}

// run returns an error, and no result, if ctx ends.
func (c checkout) run(ctx context.Context, s suite) (result, error) {
	makefile, err := os.ReadFile(filepath.Join(c.root, "Makefile"))
	if err != nil {
		return result{}, err
	}
	log, err := os.Create(c.file(s, ".log"))
	if err != nil {
		return result{}, err
	}
	defer log.Close()
	limited, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	command := exec.CommandContext(limited, "make", s.makeArgs()...)
	command.Dir, command.Env, command.Stdout, command.Stderr = c.root, environment(os.Environ(), string(makefile)), log, log
	// The whole process group gets SIGTERM and some time, so that the suite removes its clusters and mounts.
	command.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	command.Cancel = func() error { return syscall.Kill(-command.Process.Pid, syscall.SIGTERM) }
	command.WaitDelay = 2 * time.Minute
	started := time.Now()
	if err := command.Start(); err != nil {
		return result{}, err
	}
	succeeded := command.Wait() == nil
	r := result{Duration: time.Since(started)}
	if ctx.Err() != nil {
		return result{}, fmt.Errorf("interrupted during %s; run make release-check to resume", s.Name)
	}
	output, err := os.ReadFile(log.Name())
	if err != nil {
		return result{}, err
	}
	if r.Outcome, r.Detail = classify(succeeded, output); limited.Err() != nil {
		r.Outcome, r.Detail = failed, "timed out"
	}
	if r.Outcome != passed {
		lines := slices.Collect(strings.Lines(string(output)))
		fmt.Fprint(c.out, strings.Join(lines[max(0, len(lines)-40):], ""))
	}
	return r, nil
}

var makeVariable = regexp.MustCompile(`\$\((\w+)\)`)

// environment removes the variables that could shorten a suite or point it at the user's cluster: those that the Makefile
// or its scripts read, and those through which make passes on its own command line.
func environment(inherited []string, makefile string) []string {
	removed := []string{"MAKEFLAGS", "MAKEOVERRIDES", "MAKELEVEL", "MFLAGS", "BASELINE", "FUZZTIME"}
	for _, match := range makeVariable.FindAllStringSubmatch(makefile, -1) {
		removed = append(removed, match[1])
	}
	kept := slices.DeleteFunc(slices.Clone(inherited), func(entry string) bool {
		name, _, _ := strings.Cut(entry, "=")
		return slices.Contains(removed, name)
	})
	return append(kept, "LANGUAGE=en") // classify reads make's messages
}

// load returns the zero result if the suite has never completed.
func (c checkout) load(s suite) (r result, err error) {
	text, err := os.ReadFile(c.file(s, ".json"))
	if errors.Is(err, fs.ErrNotExist) {
		return r, nil
	}
	if err != nil {
		return r, err
	}
	if err := json.Unmarshal(text, &r); err != nil {
		return r, fmt.Errorf("read %s: %w; delete the file to rerun the suite", c.file(s, ".json"), err)
	}
	return r, nil
}

func (c checkout) save(s suite, r result) error {
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	if err := os.WriteFile(c.file(s, ".tmp"), text, 0o644); err != nil {
		return err
	}
	return os.Rename(c.file(s, ".tmp"), c.file(s, ".json"))
}
