package benchmark

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/highwater-io/highwater/internal/testkit/program"
)

// InTempDir is program.InTempDir, but also removes the directory after an interrupt, because it may hold many GB.
func InTempDir(ctx context.Context, name string, work func(dir string) error) error {
	err := program.InTempDir(name, func(dir string) error {
		if err := work(dir); ctx.Err() == nil {
			return err
		}
		return nil
	})
	return errors.Join(err, ctx.Err())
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
		return errors.Join(WritePage(target, text), failures.Err())
	}
	return failures.Err()
}
