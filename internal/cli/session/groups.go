package session

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/highwater-io/highwater/pkg/group"
)

// GroupArgument requires 1 argument that is a valid group id.
func GroupArgument(cmd *cobra.Command, args []string) error {
	switch {
	case len(args) == 0:
		return fmt.Errorf("name a group; to show one that is called %[1]s, run: %[2]s -- %[1]s", cmd.CalledAs(), cmd.Parent().CommandPath())
	case len(args) > 1:
		return fmt.Errorf("expected 1 argument, the group, but got %d", len(args))
	case args[0] == "" || len(args[0]) > group.MaxIDBytes:
		return fmt.Errorf("the name of a group has 1 to %d bytes", group.MaxIDBytes)
	}
	return nil
}

// CompleteTopics completes the name of a topic that the client may describe.
func (s *Session) CompleteTopics() cobra.CompletionFunc {
	return s.Complete(func(ctx context.Context) (names []string, err error) {
		err = s.WithKafka(ctx, func(_ *Cluster, client *kgo.Client) error {
			details, err := kadm.NewClient(client).ListTopics(ctx)
			names = details.Names()
			return err
		})
		return names, err
	})
}

// AwaitCoordinator repeats an idempotent request until a group's coordinator is available or ctx ends, and returns the last
// error. A cluster's first group has none until a broker has created the offsets topic.
func AwaitCoordinator(ctx context.Context, request func() error) (err error) {
	_ = wait.PollUntilContextCancel(ctx, 200*time.Millisecond, true, func(context.Context) (bool, error) {
		err = request()
		return !errors.Is(err, kerr.CoordinatorNotAvailable) && !errors.Is(err, kerr.CoordinatorLoadInProgress) && !errors.Is(err, kerr.NotCoordinator), nil
	})
	return err
}
