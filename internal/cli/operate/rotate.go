package operate

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/session"
)

// userPollInterval is short because the operator applies a User within milliseconds.
const userPollInterval = 100 * time.Millisecond

// RotateCommand returns the rotate command.
func RotateCommand(s *session.Session) *cobra.Command {
	var r rotation
	var dryRun bool
	var format session.Format
	cmd := &cobra.Command{
		Use:   "rotate USER",
		Short: "Replace a User's password without an outage, or revoke it",
		Long: `Write a new password to a User's Secret, and keep the old one valid for --overlap. Restart the clients in that time.
The User's status.oldPassword and "clients --old-password" show which still use the old one. When the overlap ends, the
brokers reject it and close its connections. --finish ends the overlap early.

If a password has leaked, pass --overlap 0s, which revokes the old passwords immediately.

For a User with passwordSecretRef, the command replaces no password. Change the password in that Secret within 24
hours. The overlap applies to that one change.

The command annotates the User and leaves its spec alone, so it works with GitOps tools, and needs only the permission to
get and patch the User.

The exit code is 4 if the operator has not applied the change within --timeout.`,
		Example: fmt.Sprintf(`  %[1]s rotate billing --overlap 7d
  %[1]s clients --principal billing --old-password
  %[1]s rotate billing --finish
  %[1]s rotate billing --overlap 0s`, s.Program),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: session.FirstArg(s.CompleteUsers()),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := r.validate(); err != nil {
				return err
			}
			ctx, cancel := s.WithTimeout(cmd.Context())
			defer cancel()
			report, err := r.run(ctx, s, args[0], dryRun)
			if err != nil {
				return err
			}
			if err := format.Print(s.Out, report, func(w io.Writer) { report.write(w, s.Suggest) }); err != nil || report.State != TimedOut {
				return err
			}
			return session.ErrProblem
		},
	}
	flags := cmd.Flags()
	flags.StringVar((*string)(&r.overlap), "overlap", "", "how long the old password stays valid, from 0s to 30d (default: the User's overlap, or 24h)")
	flags.BoolVar(&r.finish, "finish", false, "revoke the old password of the rotation in progress, and keep the new one")
	flags.BoolVar(&r.force, "force", false, "revoke the old password of the rotation in progress even if clients may use it")
	flags.BoolVar(&dryRun, "dry-run", false, "print what would happen and change nothing")
	cmd.MarkFlagsMutuallyExclusive("overlap", "finish")
	session.CompleteValues(cmd, map[string][]string{"overlap": {"0s", "1h", "24h", "7d"}})
	format.AddFlag(cmd)
	s.Bind(cmd).Flag("namespace").Usage = "namespace of the User (default: that of the kubeconfig context)"
	return cmd
}

func (r rotation) run(ctx context.Context, s *session.Session, name string, dryRun bool) (report RotationReport, err error) {
	kube, err := s.Client()
	if err != nil {
		return report, err
	}
	namespace, err := s.Namespace()
	if err != nil {
		return report, err
	}
	writer := client.Client(kube)
	if dryRun {
		writer = client.NewDryRunClient(kube)
	}
	var before, u *hwv1alpha1.User
	err = retry.RetryOnConflict(retry.DefaultRetry, func() error { // The decision depends on the status.
		before = &hwv1alpha1.User{}
		if err := kube.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, before); err != nil {
			return err
		}
		if set := s.ReplicaSetFlag(); set != "" && set != before.Spec.ReplicaSetRef.Name {
			return session.Usagef("it belongs to ReplicaSet %s; omit --replicaset", before.ReplicaSetKey())
		}
		if u, err = r.apply(before, time.Now()); err != nil {
			return err
		}
		return writer.Patch(ctx, u, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}))
	})
	switch {
	case apierrors.IsNotFound(err):
		return report, fmt.Errorf("namespace %s has no User %q; list them with kubectl get hwu -n %[1]s", namespace, name)
	case err != nil:
		return report, fmt.Errorf("cannot rotate the password of User %s: %w", name, err)
	}
	report = r.report(u)
	if report.DryRun = dryRun; dryRun {
		return report, nil
	}
	err = awaitUser(ctx, kube, u, &report)
	return report, err
}

// awaitUser waits until the operator has applied a User's command, or ctx has expired.
func awaitUser(ctx context.Context, kube client.Reader, requested *hwv1alpha1.User, report *RotationReport) error {
	report.State, report.Message = TimedOut, "the operator has not observed the request; check that it runs, and is not older than this plugin"
	err := wait.PollUntilContextCancel(ctx, userPollInterval, true, func(ctx context.Context) (bool, error) {
		var u hwv1alpha1.User
		if err := kube.Get(ctx, client.ObjectKeyFromObject(requested), &u); err != nil {
			return false, err
		}
		if u.UID != requested.UID || u.Annotations[hwv1alpha1.RotationAnnotation] != requested.Annotations[hwv1alpha1.RotationAnnotation] {
			return false, errReplaced
		}
		// The operator still applies the credentials of a User that it partly rejects.
		var problem string
		if accepted := meta.FindStatusCondition(u.Status.Conditions, hwv1alpha1.UserAccepted); accepted != nil && accepted.Status != metav1.ConditionTrue {
			problem = accepted.Reason + ": " + accepted.Message
		}
		report.Message = cmp.Or(problem, report.Message)
		if u.Observed() {
			report.State, report.Message, report.OldPassword = Complete, problem, u.Status.OldPassword
		}
		return report.State == Complete, nil
	})
	if err != nil && ctx.Err() == nil {
		return fmt.Errorf("wait for the rotation of User %s: %w", requested.Name, err)
	}
	return nil
}
