package transactions

import (
	"errors"
	"io"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/session"
)

// Command returns the transactions command.
func Command(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "transactions",
		Aliases: []string{"transaction", "txn"},
		Short:   "Show transactions, and abort one that hangs",
		Args:    cobra.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(listCommand(s), describeCommand(s), hangingCommand(s), abortCommand(s))
	return cmd
}

// explainDenial names the missing ACL if a coordinator refused to describe an id.
func explainDenial(err error, c *session.Cluster, id string) error {
	if errors.Is(err, kerr.TransactionalIDAuthorizationFailed) {
		return c.MissingACL(hwv1alpha1.OperationDescribe, hwv1alpha1.ResourceTransactionalID, id)
	}
	return err
}

// finish prints a report and the reasons why it is incomplete.
func finish(s *session.Session, format session.Format, report any, render func(io.Writer), problems []string) error {
	if err := format.Print(s.Out, report, render); err != nil {
		return err
	}
	return s.Warn(problems)
}
