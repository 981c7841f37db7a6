package plan

import (
	"context"
	"errors"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/mirrorplan"
	"github.com/highwater-io/highwater/internal/cli/forecast"
	"github.com/highwater-io/highwater/internal/cli/session"
)

// planMirror plans a Mirror on its own, because it affects no node.
func planMirror(ctx context.Context, s *session.Session, m *hwv1alpha1.Mirror, isNew bool) (*forecast.Plan, error) {
	ctx, cancel := s.WithTimeout(ctx)
	defer cancel()
	kube, err := s.Client()
	if err != nil {
		return nil, err
	}
	rs := &hwv1alpha1.ReplicaSet{}
	if err := kube.Get(ctx, m.ReplicaSetKey(), rs); apierrors.IsNotFound(err) || err == nil && (rs.Status.Quorum == nil || session.Hibernated(rs)) {
		return forecast.OfMirror(m, isNew, mirrorplan.Observed{}, time.Now()), nil
	} else if err != nil {
		return nil, fmt.Errorf("read ReplicaSet %s: %w", m.ReplicaSetKey(), err)
	}
	c, err := s.ConnectTo(ctx, rs)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	observed, err := c.Mirrors(ctx)
	if err != nil && (m.Spec.Promotion != nil || m.Spec.Resync != nil || !errors.Is(err, session.ErrNoQuorumLeader)) {
		return nil, fmt.Errorf("read the state of Mirror %s: %w", m.Name, err)
	}
	return forecast.OfMirror(m, isNew, observed, time.Now()), nil
}
