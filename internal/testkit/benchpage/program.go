package benchpage

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
)

// ErrNotRun reports that a benchmark cannot run here. The error that wraps it gives the reason.
var ErrNotRun = errors.New("NOT RUN")

// Main runs a benchmark until it ends or is interrupted. It exits 3 for ErrNotRun, and 1 for other errors.
func Main(name string, run func(context.Context) error) {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	err := run(ctx)
	stop()
	switch {
	case errors.Is(err, ErrNotRun):
		fmt.Println(err)
		os.Exit(3)
	case err != nil && !errors.Is(err, flag.ErrHelp):
		fmt.Fprintf(os.Stderr, "%s: %v\n", name, err)
		os.Exit(1)
	}
}

// InTempDir runs work in a new directory, which it keeps only after a failure.
func InTempDir(ctx context.Context, name string, work func(dir string) error) error {
	dir, err := os.MkdirTemp("", "highwater-"+name+"-")
	if err != nil {
		return err
	}
	if err = work(dir); err != nil && ctx.Err() == nil && !errors.Is(err, ErrNotRun) {
		return fmt.Errorf("%w; the logs and data are in %s", err, dir)
	}
	return errors.Join(err, os.RemoveAll(dir))
}

// Failures describes the checks that a run failed. A run continues after one, to report all its figures.
type Failures []string

// Check adds a failure unless ok is true.
func (f *Failures) Check(ok bool, format string, args ...any) {
	if !ok {
		*f = append(*f, fmt.Sprintf(format, args...))
	}
}

// Markdown lists the failures, if there are any.
func (f *Failures) Markdown() string {
	if len(*f) == 0 {
		return ""
	}
	return "**Failed checks:**\n\n- " + strings.Join(*f, "\n- ") + "\n\n"
}

// Err returns an error if a check failed.
func (f *Failures) Err() error {
	if len(*f) == 0 {
		return nil
	}
	return fmt.Errorf("failed checks: %d", len(*f))
}

// Report prints the tables and failures of a make target, and with write also puts them into Page. It returns an error
// if a check failed.
func Report(target string, write bool, tables string, failures Failures) error {
	text := Measured() + tables + failures.Markdown()
	fmt.Print("\n", text)
	if write {
		return errors.Join(Write(target, text), failures.Err())
	}
	return failures.Err()
}
