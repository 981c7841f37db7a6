// Package mirror has the commands that show a Mirror's progress and verify its copy. They work without the operator.
package mirror

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/mirrorplan"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/internal/cli/session"
)

// Command returns the mirror command.
func Command(s *session.Session) *cobra.Command {
	var format session.Format
	cmd := &cobra.Command{
		Use:   "mirror [NAME]",
		Short: "Show how far a Mirror has copied each topic",
		Long: `Show the state and the lag of each topic of a Mirror, as its brokers report them now. NAME defaults to the only Mirror.

  Seeding      the first copy, or the first after a resync
  Copying      following the source
  Checking     comparing a topic that was taken over
  Discarding   applying a resync
  Finishing    copying while a planned promotion waits
  Closing      aborting open transactions; the promotion can no longer be cancelled
  Promoted     an ordinary topic

The exit code is 4 if a topic or the group offsets are not caught up.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return progress(cmd.Context(), s, format, args) },
	}
	format.AddFlag(cmd)
	cmd.AddCommand(verifyCommand(s), omittedCommand(s))
	return s.Bind(cmd)
}

// subject is a Mirror with the state of its topics.
type subject struct {
	*hwv1alpha1.Mirror
	spec     mirrorplan.Spec
	cluster  *session.Cluster
	observed mirrorplan.Observed
	topics   []mirrorplan.Topic
}

// open reads the Mirror that args names. The caller closes its cluster.
func open(ctx context.Context, s *session.Session, args []string) (*subject, error) {
	ctx, cancel := s.WithTimeout(ctx)
	defer cancel()
	m, err := find(ctx, s, args)
	if err != nil {
		return nil, err
	}
	m, _ = omission.Mirror(m)
	spec, err := mirrorplan.Parse(m)
	if err != nil {
		return nil, fmt.Errorf("the spec of Mirror %s is invalid: %w", m.Name, err)
	}
	c, err := s.Connect(ctx, m.Spec.ReplicaSetRef.Name)
	if err != nil {
		return nil, err
	}
	observed, err := c.Mirrors(ctx)
	if err != nil {
		c.Close()
		return nil, err
	}
	return &subject{m, spec, c, observed, mirrorplan.Plan(mirrorplan.Input{Spec: spec, Observed: observed, Now: time.Now(), Reported: m.Status.Problems})}, nil
}

func find(ctx context.Context, s *session.Session, args []string) (*hwv1alpha1.Mirror, error) {
	namespace, err := s.Namespace()
	if err != nil {
		return nil, err
	}
	kube, err := s.Client()
	if err != nil {
		return nil, err
	}
	var list hwv1alpha1.MirrorList
	if err := session.List(ctx, kube, &list, client.InNamespace(namespace)); err != nil {
		return nil, fmt.Errorf("list the Mirrors: %w", err)
	}
	var names []string
	for i, m := range list.Items {
		if names = append(names, m.Name); len(args) == 0 && len(list.Items) == 1 || len(args) == 1 && args[0] == m.Name {
			return &list.Items[i], nil
		}
	}
	if len(names) == 0 {
		return nil, fmt.Errorf("namespace %s has no Mirror; pass --namespace", namespace)
	}
	return nil, session.Usagef("name one of the Mirrors in namespace %s: %s", namespace, strings.Join(names, ", "))
}
