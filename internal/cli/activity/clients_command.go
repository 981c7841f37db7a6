package activity

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/kafka/activity"
)

// ClientsCommand returns the clients command.
func ClientsCommand(s *session.Session) *cobra.Command {
	var filter activity.ConnectionFilter
	var format session.Format
	cmd := &cobra.Command{
		Use:   "clients",
		Short: "List the connections of clients, with their principal, software and topics",
		Long: `List the connections of Kafka clients to each broker. Check it before you remove a User, a listener or a topic, and add --closed to find jobs that connect only briefly.

TOPICS has those that the connection has written or read. A broker remembers 128 for each, and --topic lists a connection with more regardless of which they are.

The exit code is 4 if a broker is missing from the report.`,
		Example: fmt.Sprintf("  %[1]s clients --topic orders\n  %[1]s clients --principal ANONYMOUS --closed\n  %[1]s clients --on-listener plain -o json", s.Program),
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if filter.Principal != "" && !strings.HasPrefix(filter.Principal, "User:") {
				filter.Principal = "User:" + filter.Principal
			}
			ctx, cancel := s.WithTimeout(cmd.Context())
			defer cancel()
			return s.WithKafka(ctx, func(c *session.Cluster, client *kgo.Client) error {
				report, err := CollectConnections(ctx, c, client, filter)
				if errors.Is(err, kerr.TopicAuthorizationFailed) {
					return c.MissingACL(hwv1alpha1.OperationDescribe, hwv1alpha1.ResourceTopic, filter.Topic)
				} else if err != nil {
					return err
				}
				if len(report.Connections) == 0 {
					if err := checkNames(ctx, s, client, filter); err != nil {
						return err
					}
				}
				if err := format.Print(s.Out, report, func(w io.Writer) { renderConnections(w, report) }); err != nil {
					return err
				}
				return s.Warn(report.Problems)
			})
		},
	}
	cmd.Flags().StringVar(&filter.Principal, "principal", "", "list only the connections of this principal, with or without User:")
	cmd.Flags().StringVar(&filter.Listener, "on-listener", "", "list only the connections to this listener")
	cmd.Flags().StringVar(&filter.Topic, "topic", "", "list only the connections that have written or read this topic")
	cmd.Flags().BoolVar(&filter.OldPassword, "old-password", false, "list only the connections that logged in with a password that has since been replaced")
	cmd.Flags().BoolVar(&filter.Closed, "closed", false, "also list the last connection that each client has closed")
	format.AddFlag(cmd)
	return s.BindClient(cmd)
}

// checkNames keeps a mistyped name from looking unused. Only a topic can be checked: a principal needs no record in the cluster.
func checkNames(ctx context.Context, s *session.Session, client *kgo.Client, filter activity.ConnectionFilter) error {
	if filter.Principal != "" {
		fmt.Fprintf(s.ErrOut, "note: check the spelling of %s against kubectl get hwu, because any name is accepted\n", session.Text(filter.Principal))
	}
	if filter.Topic == "" {
		return nil
	}
	topics, err := kadm.NewClient(client).ListTopicsWithInternal(ctx, filter.Topic)
	if err == nil && topics[filter.Topic].Err != nil {
		return fmt.Errorf("topic %s does not exist; list the topics with kubectl get hwt", session.Text(filter.Topic))
	}
	return err
}

func renderConnections(w io.Writer, r *Connections) {
	if len(r.Connections) == 0 {
		fmt.Fprintln(w, "No connection that you may see matches.")
	} else {
		table := session.NewTable(w, "PRINCIPAL", "CLIENT-ID", "SOFTWARE", "ADDRESS", "BROKER", "LISTENER", "AGE", "IDLE", "TOPICS")
		for _, c := range r.Connections {
			age, topics := session.Age(c.OpenedAt, r.ObservedAt), strings.Join(c.Topics, ",")
			if c.Closed {
				age = "closed"
			}
			if c.MoreTopics {
				topics += ",..."
			}
			if c.OldPassword {
				c.Principal += " (old password)"
			}
			table.Row(c.Principal, c.ClientID, strings.TrimSpace(c.Software+" "+c.Version), c.Address, c.Broker, c.Listener,
				age, session.Age(c.LastActiveAt, r.ObservedAt), topics)
		}
		table.Flush()
	}
	if !r.ClosedSince.IsZero() {
		fmt.Fprintf(w, "\nThe brokers remember all closed connections of the last %s.\n", session.Age(r.ClosedSince, r.ObservedAt))
	}
}
