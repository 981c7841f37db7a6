package backup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const (
	pollInterval = 500 * time.Millisecond
	defaultWait  = 10 * time.Minute
)

// request is a command that changes the spec of a backup, and waits for the status to confirm it.
type request struct {
	genericiooptions.IOStreams
	format  session.Format
	timeout time.Duration

	kube   client.Client
	rs     *resolved.ReplicaSet
	backup reader
	// deletion has a broker find out what the store does with a deleted object.
	deletion func(context.Context) (nodeapi.BucketDeletion, error)
}

func (r *request) addFlags(cmd *cobra.Command) {
	cmd.Flags().DurationVar(&r.timeout, "timeout", defaultWait, "how long to wait for the result; the request stays in the spec afterwards")
	r.format.AddFlag(cmd)
}

// run connects to a ReplicaSet and calls do.
func (r *request) run(ctx context.Context, s *session.Session, name string, do func() error) error {
	if r.timeout <= 0 {
		return session.Usagef("--timeout=%s is not positive; use a duration such as 10m", r.timeout)
	}
	b, err := connect(ctx, s, name)
	if err != nil {
		return err
	}
	defer b.cluster.Close()
	r.IOStreams, r.kube, r.rs, r.backup = s.IOStreams, b.cluster.Kube, b.cluster.ReplicaSet, b
	r.deletion = b.deletion
	return do()
}

// obstacle returns why a later state of the ReplicaSet would carry out no request.
func (r *request) obstacle(rs *resolved.ReplicaSet) error {
	switch {
	case rs.UID != r.rs.UID || !rs.DeletionTimestamp.IsZero():
		return fmt.Errorf("ReplicaSet %s was deleted", r.rs.Name)
	case rs.Spec.Hibernate:
		return fmt.Errorf("ReplicaSet %s is hibernated; set spec.hibernate to false", rs.Name)
	case rs.Spec.TieredStorage.BackupInterval() == 0:
		return fmt.Errorf("ReplicaSet %s %w", rs.Name, errBackupUnset)
	}
	return nil
}

// change edits the live spec, so that it overwrites no concurrent request.
func (r *request) change(ctx context.Context, edit func(*hwv1alpha1.BackupSpec) error) error {
	return retry.RetryOnConflict(retry.DefaultRetry, func() error {
		var rs hwv1alpha1.ReplicaSet
		if err := r.kube.Get(ctx, r.rs.Key(), &rs); err != nil {
			return fmt.Errorf("read ReplicaSet %s: %w", r.rs.Name, err)
		}
		if err := r.obstacle(omission.InForce(&rs)); err != nil {
			return err
		}
		patch := client.MergeFromWithOptions(rs.DeepCopy(), client.MergeFromWithOptimisticLock{})
		if rs.Spec.TieredStorage.Backup == nil { // Its omission is held.
			rs.Spec.TieredStorage.Backup = &hwv1alpha1.BackupSpec{}
		}
		if err := edit(rs.Spec.TieredStorage.Backup); err != nil {
			return err
		}
		if err := r.kube.Patch(ctx, &rs, patch); err != nil {
			return fmt.Errorf("change ReplicaSet %s: %w", rs.Name, err)
		}
		return nil
	})
}

// await polls the ReplicaSet until done reports true or an error. It outlasts failures of the API server.
func (r *request) await(ctx context.Context, what string, done func(context.Context, *resolved.ReplicaSet) (bool, error)) error {
	var delay string
	err := wait.PollUntilContextTimeout(ctx, pollInterval, r.timeout, true, func(ctx context.Context) (bool, error) {
		var rs hwv1alpha1.ReplicaSet
		previous := delay
		switch err := r.kube.Get(ctx, r.rs.Key(), &rs); {
		case ctx.Err() != nil:
			return false, ctx.Err()
		case apierrors.IsForbidden(err) || apierrors.IsUnauthorized(err) || apierrors.IsNotFound(err):
			return false, err
		case err != nil:
			delay = "cannot read the ReplicaSet: " + err.Error()
		default:
			if err := r.obstacle(omission.InForce(&rs)); err != nil {
				return false, err
			}
			if finished, err := done(ctx, omission.InForce(&rs)); finished || err != nil {
				return finished, err
			}
			delay = delayOf(omission.InForce(&rs))
		}
		if delay != previous && delay != "" {
			session.Wrap(r.ErrOut, "Waiting: ", delay)
		}
		return false, nil
	})
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return fmt.Errorf("stopped waiting for %s, which is still requested", what)
	case wait.Interrupted(err):
		late := what + " is not complete within --timeout, and is still requested"
		if delay != "" {
			late += ": " + delay
		}
		return errors.New(late)
	}
	return fmt.Errorf("wait for %s: %w", what, err)
}

// delayOf returns what the status reports that may delay a request, or "".
func delayOf(rs *resolved.ReplicaSet) string {
	if rs.Status.ObservedGeneration != rs.Generation {
		return "the operator has not observed the request"
	}
	for _, kind := range []string{hwv1alpha1.ReplicaSetBucketAvailable, hwv1alpha1.ReplicaSetBackupCurrent, hwv1alpha1.ReplicaSetRestorePointsValid} {
		if c := meta.FindStatusCondition(rs.Status.Conditions, kind); c != nil && c.Status == metav1.ConditionFalse {
			return c.Reason + ": " + c.Message
		}
	}
	if rs.Status.Rollout != nil {
		return "a rolling update is in progress"
	}
	return ""
}
