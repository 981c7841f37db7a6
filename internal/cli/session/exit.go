package session

import (
	"errors"
	"fmt"
)

// Exit codes. 3 is not used, because the project's test scripts reserve it for "not run".
const (
	// ExitOK means that the command succeeded and found no problem.
	ExitOK = 0
	// ExitError means that the command could not do its work.
	ExitError = 1
	// ExitUsage means that the arguments or flags are invalid.
	ExitUsage = 2
	// ExitProblem means that the command ran and found a problem, such as an unhealthy partition.
	ExitProblem = 4
)

// ErrProblem ends a command with ExitProblem and without a message, after the command has printed its findings.
var ErrProblem = errors.New("found a problem")

var errNoKubeconfig = errors.New("no kubeconfig found; set KUBECONFIG or pass --kubeconfig")

type usageError struct{ error }

func (e usageError) Unwrap() error { return e.error }

// Usagef is fmt.Errorf for an error that ends a command with ExitUsage.
func Usagef(format string, args ...any) error { return usageError{fmt.Errorf(format, args...)} }

// ExitCode returns the exit code for a command's result.
func ExitCode(err error) int {
	switch {
	case err == nil:
		return ExitOK
	case errors.Is(err, ErrProblem):
		return ExitProblem
	case errors.As(err, new(usageError)):
		return ExitUsage
	default:
		return ExitError
	}
}

// Warn prints the reasons why a report is incomplete, and returns ErrProblem if there are any.
func (s *Session) Warn(problems []string) error {
	for _, problem := range problems {
		fmt.Fprintln(s.ErrOut, "warning:", Text(problem))
	}
	if len(problems) > 0 {
		return ErrProblem
	}
	return nil
}
