package session

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// Approval has the flags of a command that shows a change before it makes it.
type Approval struct {
	Format
	Yes, DryRun bool
}

// AddFlags adds --yes, --dry-run and --output to cmd, and rejects an output format that would hide the prompt's subject.
func (a *Approval) AddFlags(cmd *cobra.Command) {
	cmd.Flags().BoolVarP(&a.Yes, "yes", "y", false, "make the change without asking for confirmation")
	cmd.Flags().BoolVar(&a.DryRun, "dry-run", false, "print the change, and change nothing")
	a.AddFlag(cmd)
	cmd.PreRunE = func(*cobra.Command, []string) error {
		if a.Format != "" && !a.Yes && !a.DryRun {
			return Usagef("--output shows no prompt; add --yes or --dry-run")
		}
		return nil
	}
}

// Await returns an error unless --yes is set or the user confirms.
func (a *Approval) Await(ctx context.Context, s *Session, question string) error {
	if a.Yes || Confirm(ctx, s.In, s.ErrOut, question+" Type yes to continue: ") {
		return nil
	}
	return errors.New("the change was not confirmed, and nothing was changed; type yes at the prompt, or pass --yes in a script")
}

// SuggestOn is Suggest for a subcommand with the principal and the listener of this invocation. Its argument, name, may
// look like a flag.
func (s *Session) SuggestOn(command, subcommand, name string, flags ...string) string {
	flags = slices.Concat(flags, s.ClientArgs(), givenFlags("--listener", s.clientFlags.listener))
	if strings.HasPrefix(name, "-") {
		return s.Suggest(append([]string{command, subcommand}, flags...)...) + " -- " + shellLine([]string{name})
	}
	return s.Suggest(append([]string{command, subcommand, name}, flags...)...)
}
