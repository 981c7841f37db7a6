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
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"
)

// resultsDir holds NAME.json and NAME.log for each suite. git ignores it.
const resultsDir = "out/release-check"

// checkout runs suites in a working tree and keeps their results there.
type checkout struct {
	root    string
	timeout time.Duration // of one suite
	grace   time.Duration // between SIGTERM and SIGKILL, for the suite to remove its clusters and mounts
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

// lock reserves the results for one check. The kernel releases the lock when the process ends, and suites do not inherit it.
func (c checkout) lock() (io.Closer, error) {
	path := filepath.Join(c.root, resultsDir)
	if err := os.MkdirAll(path, 0o755); err != nil {
		return nil, err
	}
	dir, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(dir.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		dir.Close()
		if errors.Is(err, syscall.EWOULDBLOCK) {
			return nil, fmt.Errorf("another release check is using %s; wait for it, and follow it with make release-status", path)
		}
		return nil, fmt.Errorf("lock %s: %w", path, err)
	}
	return dir, nil
}

// check runs each suite that has not passed. It continues after a failure, unless the suite's sources have changed.
func (c checkout) check(ctx context.Context, list []suite) error {
	lock, err := c.lock()
	if err != nil {
		return err
	}
	defer lock.Close()
	lanes := map[lane][]suite{}
	for _, s := range list {
		lanes[s.lane] = append(lanes[s.lane], s)
	}
	if err := c.checkInOrder(ctx, lanes[alone]); err != nil {
		return err
	}
	if len(lanes[e2eLane]) > 0 && len(lanes[peerLane]) > 0 {
		// Otherwise one lane could replace a binary while the other starts it. If this fails, so do the suites.
		if _, err := c.run(ctx, suite{Name: "build", lane: e2eLane}); err != nil {
			return err
		}
	}
	group, ctx := errgroup.WithContext(ctx)
	for _, l := range []lane{e2eLane, peerLane} {
		group.Go(func() error { return c.checkInOrder(ctx, lanes[l]) })
	}
	return group.Wait()
}

func (c checkout) checkInOrder(ctx context.Context, list []suite) error {
	for _, s := range list {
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
		fmt.Fprintf(c.out, "%s %s; output in %s\n", time.Now().Format(time.TimeOnly), s.Name, c.file(s, ".log"))
		if r, err = c.run(ctx, s); err != nil {
			return err
		}
		after, err := readSources(ctx, c.root)
		if err != nil {
			return err
		}
		r.Hash = hash
		if changed := s.changed(before, after); len(changed) > 0 {
			return c.sourcesChanged(s, r, changed)
		}
		if err := c.save(s, r); err != nil {
			return err
		}
		fmt.Fprintf(c.out, "  %s: %s after %s\n", s.Name, r.Outcome, r.Duration.Round(time.Second))
	}
	return nil
}

// sourcesChanged returns the error that stops the check. It records a failure, which is often the cause of the change, as when
// fuzzing saves an input. Any other result is discarded, because it may hold for neither version of the sources.
func (c checkout) sourcesChanged(s suite, r result, paths []string) error {
	const maxPaths = 20
	if len(paths) > maxPaths {
		paths = append(paths[:maxPaths:maxPaths], fmt.Sprintf("and %d more", len(paths)-maxPaths))
	}
	verdict := fmt.Sprintf("Its result (%s) was discarded", r.Outcome)
	if r.Outcome == failed {
		if err := c.save(s, r); err != nil {
			return err
		}
		verdict = "It FAILED; see " + c.file(s, ".log")
	}
	return fmt.Errorf("the sources changed while %s ran:\n  %s\n%s.\n"+
		"To keep the earlier results, undo the changes (git stash --include-untracked saves them) and run make release-check again.\n"+
		"If you commit the changes instead, the suites that depend on them run again", s.Name, strings.Join(paths, "\n  "), verdict)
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
	if s.lane != alone {
		// The default follows git, so committing a page would relink the binaries under the other lane.
		command.Env = append(command.Env, "VERSION=release-check")
	}
	command.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	command.Cancel = func() error { return stopGroup(command.Process.Pid, c.grace) } // Wait waits for it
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

// stopGroup sends SIGTERM to a process group, and SIGKILL to what remains of it after grace. It watches the whole group,
// because make can exit before the processes that its recipes started.
func stopGroup(id int, grace time.Duration) error {
	err := syscall.Kill(-id, syscall.SIGTERM)
	for deadline := time.Now().Add(grace); err == nil; err = syscall.Kill(-id, 0) {
		if time.Now().After(deadline) {
			return syscall.Kill(-id, syscall.SIGKILL)
		}
		time.Sleep(50 * time.Millisecond)
	}
	if errors.Is(err, syscall.ESRCH) {
		return nil
	}
	return err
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
