package plan

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/cli/forecast"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// listExisting returns the objects of forecast.Input.Existing.
func listExisting(ctx context.Context, kube client.Reader, rs *resolved.ReplicaSet) (objects []client.Object, err error) {
	for _, query := range []struct {
		what   string
		list   client.ObjectList
		labels client.MatchingLabels
	}{
		{"pods", &corev1.PodList{}, specs.AllNodesSelector(rs)},
		{"PVCs", &corev1.PersistentVolumeClaimList{}, client.MatchingLabels{specs.LabelReplicaSet: rs.Name}},
		{"Topics", &hwv1alpha1.TopicList{}, nil},
		{"Partitions", &hwv1alpha1.PartitionList{}, nil},
	} {
		found, err := listObjects(ctx, kube, query.list, client.InNamespace(rs.Namespace), query.labels)
		if err != nil {
			return nil, fmt.Errorf("list %s: %w", query.what, err)
		}
		objects = append(objects, found...)
	}
	return objects, nil
}

func listObjects(ctx context.Context, kube client.Reader, list client.ObjectList, options ...client.ListOption) (objects []client.Object, err error) {
	if err := session.List(ctx, kube, list, options...); err != nil && !meta.IsNoMatchError(err) { // The operator also runs without the Topic CRD.
		return nil, err
	}
	err = meta.EachListItem(list, func(item runtime.Object) error {
		objects = append(objects, item.(client.Object))
		return nil
	})
	return objects, err
}

// observeIfRunning reads the metadata and the partition sizes. It returns nothing if the operator has no quorum either.
func observeIfRunning(ctx context.Context, s *session.Session, rs *resolved.ReplicaSet) (forecast.Observed, error) {
	if rs.Status.Quorum == nil || rs.Status.Progress == hwv1alpha1.ReasonHibernated {
		return forecast.Observed{}, nil
	}
	ctx, cancel := s.WithTimeout(ctx)
	defer cancel()
	c, err := s.ConnectTo(ctx, rs)
	if err != nil {
		return forecast.Observed{}, err
	}
	defer c.Close()
	m, err := c.Metadata(ctx)
	switch {
	case errors.Is(err, session.ErrNoQuorumLeader),
		errors.Is(err, session.ErrNoVoter) && !meta.IsStatusConditionTrue(rs.Status.Conditions, hwv1alpha1.ReplicaSetQuorumAvailable):
		return forecast.Observed{}, nil
	case err != nil:
		return forecast.Observed{}, fmt.Errorf("read the metadata of ReplicaSet %s: %w", rs.Name, err)
	}
	sizes, _ := cluster.PartitionBytes(ctx, c.Dialer, m.Image) // The plan states that sizes are unknown.
	observed := forecast.Observed{Image: m.Image, Quorum: m.Quorum, Sizes: sizes, Traffic: observeTraffic(ctx, c, m.Image)}
	if leaders := cluster.TieredLeaders(m.Image); len(leaders) > 0 {
		var views []nodeapi.Broker
		for _, view := range c.Views(ctx, leaders, nil) {
			views = append(views, view.Value)
		}
		observed.Tails, observed.Uploads = cluster.TailsOf(m.Image, views), c.Uploads(ctx, m.Image, leaders)
	}
	return observed, nil
}

// observeTraffic returns the reports of the active brokers that respond.
func observeTraffic(ctx context.Context, c *session.Cluster, image *metadata.Image) map[ident.NodeID]nodeapi.Traffic {
	var brokers []int32
	for broker := range image.Brokers() {
		if broker.Active() {
			brokers = append(brokers, int32(broker.ID))
		}
	}
	reports := map[ident.NodeID]nodeapi.Traffic{}
	for id, report := range session.EachNode(ctx, brokers, session.Getter[nodeapi.Traffic](ctx, c, nodeapi.TrafficPath, nil)) {
		if report.Err == nil {
			reports[ident.NodeID(id)] = report.Value
		}
	}
	return reports
}
