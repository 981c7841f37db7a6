package operate

import (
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
	"github.com/highwater-io/highwater/pkg/kafka/access"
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

For a User with passwordSecretRef, the command replaces no password. It sets the overlap for every later change of that
Secret; change the password there afterwards.

The command sets spec.authentication.rotation, so it needs only the permission to get and patch the User.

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
	case u.Spec.Authentication.Rotation == nil:
		return report, fmt.Errorf("the API server dropped the rotation of User %s, so its password is unchanged; upgrade the CRDs and the operator", name)
	}
	report = r.report(u)
	if report.DryRun = dryRun; dryRun {
		return report, nil
	}
	if err := awaitUser(ctx, kube, u, &report); err != nil || !r.finish || report.State != Complete {
		return report, err
	}
	return report, restoreOverlap(ctx, kube, u, before.Spec.Authentication.Rotation)
}

// restoreOverlap undoes the overlap of 0s with which --finish has revoked the old password. The next change of the password
// would otherwise cut off the User's clients.
func restoreOverlap(ctx context.Context, kube client.Writer, u *hwv1alpha1.User, previous *hwv1alpha1.PasswordRotation) error {
	if previous == nil {
		return nil
	}
	patch := client.MergeFrom(u.DeepCopy())
	u.Spec.Authentication.Rotation.Overlap = previous.Overlap
	if err := kube.Patch(ctx, u, patch); err != nil {
		return fmt.Errorf("the old password of User %s is revoked, but its overlap is still 0s: %w\nSet spec.authentication.rotation.overlap to %s", u.Name, err, previous.Overlap)
	}
	return nil
}

// awaitUser waits until the operator has applied a User's spec, or ctx has expired.
func awaitUser(ctx context.Context, kube client.Reader, requested *hwv1alpha1.User, report *RotationReport) error {
	report.State, report.Message = TimedOut, "the operator has not observed the change"
	err := wait.PollUntilContextCancel(ctx, userPollInterval, true, func(ctx context.Context) (bool, error) {
		var u hwv1alpha1.User
		if err := kube.Get(ctx, client.ObjectKeyFromObject(requested), &u); err != nil {
			return false, err
		}
		if u.UID != requested.UID || u.RotationRequest() != requested.RotationRequest() || u.PasswordOverlap() != requested.PasswordOverlap() {
			return false, errReverted
		}
		accepted := meta.FindStatusCondition(u.Status.Conditions, hwv1alpha1.UserAccepted)
		switch {
		case accepted == nil || u.Status.ObservedGeneration < requested.Generation:
		case accepted.Status != metav1.ConditionTrue:
			report.Message = accepted.Reason + ": " + accepted.Message
			// The operator still applies the credentials of a User that it partly rejects, and the digest covers them.
			if digest := u.Status.AccessDigest; digest != requested.Status.AccessDigest && digest != access.Unknown && accepted.Status == metav1.ConditionFalse {
				report.State, report.OldPassword = Complete, u.Status.OldPassword
			}
		default:
			report.State, report.Message, report.OldPassword = Complete, "", u.Status.OldPassword
		}
		return report.State == Complete, nil
	})
	if err != nil && ctx.Err() == nil {
		return fmt.Errorf("wait for the rotation of User %s: %w", requested.Name, err)
	}
	return nil
}
