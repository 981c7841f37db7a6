package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/internal/cli/operate"
	"github.com/highwater-io/highwater/internal/cli/session"
)

func createCommand(s *session.Session) *cobra.Command {
	var r request
	cmd := &cobra.Command{
		Use:   "create [REPLICASET]",
		Short: "Create a restore point now",
		Long: `Create a restore point that has every record acknowledged so far, by setting spec.tieredStorage.backup.requestedAt.
Wait for it, and print its time, which is the value for restore.at. It is not thinned, and expires after backup.keep.

The exit code is 4 if the point omits records or is damaged.`,
		Example: fmt.Sprintf(`  before=$(%s backup create logs)`, s.Program),
		Args:    cobra.MaximumNArgs(1), ValidArgsFunction: s.CompleteReplicaSet(),
		RunE: func(cmd *cobra.Command, args []string) error {
			return r.run(cmd.Context(), s, append(args, "")[0], func() error { return r.create(cmd.Context(), time.Now()) })
		},
	}
	r.addFlags(cmd)
	return s.Bind(cmd)
}

func (r *request) create(ctx context.Context, now time.Time) error {
	var requestedAt metav1.Time
	if err := r.change(ctx, func(spec *hwv1alpha1.BackupSpec) error {
		if keepsNone(spec) {
			return fmt.Errorf("ReplicaSet %s keeps no restore points; set spec.tieredStorage.backup.keep, such as 7d", r.rs.Name)
		}
		if spec.RequestedAt != nil && spec.RequestedAt.After(now.Add(apiview.MaxRequestLead)) {
			spec.RequestedAt = nil // The operator ignores it, and any later one.
		}
		requestedAt.Time = operate.NextTimestamp(spec.RequestedAt, now)
		spec.RequestedAt = &requestedAt
		return nil
	}); err != nil {
		return err
	}
	var at *metav1.Time
	if err := r.await(ctx, "the restore point", func(_ context.Context, rs *resolved.ReplicaSet) (_ bool, err error) {
		at, err = createdFor(rs, requestedAt)
		return at != nil, err
	}); err != nil {
		return err
	}
	point, err := r.pointAt(ctx, at.Time)
	if err != nil {
		return fmt.Errorf("restore point %s was created, but not checked for omitted records: %w", stamp(at.Time), err)
	}
	// Only the time goes to stdout, so that a script can keep it.
	if err := r.format.Print(r.Out, point, func(w io.Writer) { fmt.Fprintln(w, stamp(point.Time)) }); err != nil {
		return err
	}
	if writeProblems(r.ErrOut, point); point.Omitted != "" || point.Damage != "" {
		return session.ErrProblem
	}
	return nil
}

func keepsNone(spec *hwv1alpha1.BackupSpec) bool {
	return spec.Keep != nil && *spec.Keep == hwv1alpha1.KeepNone
}

// createdFor returns the time of the point that satisfies a request, or nil. A later request replaces this one, and
// its point has all the records too.
func createdFor(rs *resolved.ReplicaSet, requestedAt metav1.Time) (*metav1.Time, error) {
	spec, status := rs.Spec.TieredStorage.Backup, rs.Status.RestorePoints
	switch {
	case status != nil && status.RequestedAt.Equal(&requestedAt):
		return status.Requested, nil
	case keepsNone(spec) || spec.RequestedAt == nil || spec.RequestedAt.Before(&requestedAt):
		return nil, errors.New("the request was removed from the spec, perhaps by a GitOps tool")
	case status != nil && status.RequestedAt.Equal(spec.RequestedAt):
		return status.Requested, nil
	}
	return nil, nil
}

func (r *request) pointAt(ctx context.Context, at time.Time) (Point, error) {
	all, err := listPoints(ctx, r.backup)
	if err != nil {
		return Point{}, err
	}
	p, err := choose(all.Points, at)
	if err == nil && !timeOf(p.AtMs).Equal(at) {
		err = errors.New("the bucket does not list it")
	}
	return pointOf(p), err
}
