package plan

import (
	"context"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/mirrorplan"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/cli/forecast"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// planMirror plans a Mirror on its own, because it affects no node.
func planMirror(ctx context.Context, s *session.Session, m *hwv1alpha1.Mirror, isNew bool) (*forecast.Plan, error) {
	ctx, cancel := s.WithTimeout(ctx)
	defer cancel()
	kube, err := s.Client()
	if err != nil {
		return nil, err
	}
	if m, err = withInheritedSelectors(ctx, kube, m); err != nil {
		return nil, err
	}
	rs := &hwv1alpha1.ReplicaSet{}
	if err := kube.Get(ctx, m.ReplicaSetKey(), rs); apierrors.IsNotFound(err) || err == nil && (rs.Status.Quorum == nil || session.Hibernated(omission.InForce(rs))) {
		return forecast.OfMirror(m, isNew, mirrorplan.Observed{}, time.Now()), nil
	} else if err != nil {
		return nil, fmt.Errorf("read ReplicaSet %s: %w", m.ReplicaSetKey(), err)
	}
	c, err := s.ConnectTo(ctx, omission.InForce(rs))
	if err != nil {
		return nil, err
	}
	defer c.Close()
	observed, err := c.Mirrors(ctx)
	if err != nil && (m.Spec.Promotion != nil || m.Spec.Resync != nil || !errors.Is(err, session.ErrNoQuorumLeader)) {
		return nil, fmt.Errorf("read the state of Mirror %s: %w", m.Name, err)
	}
	plan := forecast.OfMirror(m, isNew, observed, time.Now())
	plan.CompareClients(c.ReplicaSet, observed.Image, m, func() (nodeapi.MirrorACLs, error) {
		return session.ListSource[nodeapi.MirrorACLs](ctx, c, observed, nodeapi.MirrorACLsPath, m.Name)
	})
	return plan, nil
}

// withInheritedSelectors gives a new Mirror the status.guarded of a deleted one with its name, as the operator would.
func withInheritedSelectors(ctx context.Context, kube client.Reader, m *hwv1alpha1.Mirror) (*hwv1alpha1.Mirror, error) {
	if m.Status.Guarded != nil {
		return m, nil
	}
	var claims corev1.PersistentVolumeClaimList
	set := m.ReplicaSetKey()
	if err := kube.List(ctx, &claims, client.InNamespace(set.Namespace), client.MatchingLabels{specs.LabelReplicaSet: set.Name}); err != nil {
		return nil, fmt.Errorf("list the PVCs of ReplicaSet %s: %w", set, err)
	}
	return omission.MirrorRecordsOn(claims.Items).Inherit(m), nil
}
