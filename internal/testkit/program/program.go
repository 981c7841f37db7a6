// Package program runs a test or benchmark that is a command. It handles signals, the working files and the exit code.
package program

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// ErrNotRun means that a prerequisite is missing. Wrap it first, so that the message is "NOT RUN: why".
var ErrNotRun = errors.New("NOT RUN")

// ExitNotRun is the exit code of a program or script that neither passed nor failed.
const ExitNotRun = 3

var started = time.Now()

// Main calls run and exits with its result.
func Main(name string, run func(context.Context) error) { Exit(name, Run(run)) }

// Run calls run with a context that SIGINT and SIGTERM cancel, so that it can stop its processes.
func Run(run func(context.Context) error) error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	return run(ctx)
}

// Exit prints the result. It exits with ExitNotRun for ErrNotRun and with 1 for another error, and returns for nil.
func Exit(name string, err error) {
	switch {
	case errors.Is(err, flag.ErrHelp):
		return
	case errors.Is(err, ErrNotRun):
		fmt.Println(err)
		os.Exit(ExitNotRun)
	case err != nil:
		fmt.Fprintf(os.Stderr, "\n%s: FAILED: %v\n", name, err)
		os.Exit(1)
	}
	fmt.Printf("\n%s: ok\n", name)
}

// InTempDir calls run with a new directory. The directory is kept only after a failure, whose error then names it.
func InTempDir(name string, run func(dir string) error) error {
	dir, err := os.MkdirTemp("", "highwater-"+name+"-")
	if err != nil {
		return err
	}
	if err = run(dir); err != nil && !errors.Is(err, ErrNotRun) {
		return fmt.Errorf("%w\nlogs and state are kept in %s", err, dir)
	}
	return errors.Join(err, os.RemoveAll(dir))
}

// Logf prints a line of progress with the time since the program started.
func Logf(format string, args ...any) {
	fmt.Printf("%7.1fs  %s\n", time.Since(started).Seconds(), fmt.Sprintf(format, args...))
}
