package plan

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/internal/cli/forecast"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// imageReader returns the committed metadata of a cluster.
type imageReader func(context.Context, *resolved.ReplicaSet) (*metadata.Image, error)

// clusterImages has the committed metadata of each ReplicaSet, or nil if it is unknown.
type clusterImages map[client.ObjectKey]*metadata.Image

// checkUsers adds the losses of the Users of a change, compared with the committed ACLs of their principals. It returns
// the metadata that it has read.
func checkUsers(ctx context.Context, kube client.Reader, read imageReader, outcomes []outcome, report *ChangeReport) (clusterImages, error) {
	images, stored := clusterImages{}, map[string]*hwv1alpha1.UserList{}
	for _, o := range outcomes {
		user, isUser := o.after.(*hwv1alpha1.User)
		if !isUser {
			continue
		}
		key := user.ReplicaSetKey()
		if _, tried := images[key]; !tried {
			var err error
			if images[key], err = imageIfCreated(ctx, kube, read, key); err != nil {
				report.merge(forecast.UnreadACLs(key, err))
			}
		}
		before, _ := o.before.(*hwv1alpha1.User)
		if before == nil {
			if stored[user.Namespace] == nil {
				stored[user.Namespace] = &hwv1alpha1.UserList{}
				if err := kube.List(ctx, stored[user.Namespace], client.InNamespace(user.Namespace)); err != nil {
					return nil, fmt.Errorf("list the Users that User %s may replace: %w", user.Name, err)
				}
			}
			if predecessor := forecast.Predecessor(user, stored[user.Namespace].Items); predecessor != nil {
				report.Losses = append(report.Losses, forecast.RenameLosses(images[key], predecessor, user)...)
				continue
			}
		}
		report.Losses = append(report.Losses, forecast.UserLosses(images[key], before, user)...)
	}
	return images, nil
}

// imageIfCreated returns nil for a ReplicaSet that does not exist. It does so too for one that the caller may not read,
// for which other checks add an assumption.
func imageIfCreated(ctx context.Context, kube client.Reader, read imageReader, key client.ObjectKey) (*metadata.Image, error) {
	var rs hwv1alpha1.ReplicaSet
	switch err := kube.Get(ctx, key, &rs); {
	case apierrors.IsNotFound(err), apierrors.IsForbidden(err):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("read ReplicaSet %s: %w", key, err)
	}
	return read(ctx, omission.InForce(&rs))
}

func readImage(ctx context.Context, s *session.Session, rs *resolved.ReplicaSet) (*metadata.Image, error) {
	if rs.Status.Quorum == nil {
		return nil, session.ErrNoQuorumLeader
	}
	ctx, cancel := s.WithTimeout(ctx)
	defer cancel()
	c, err := s.ConnectTo(ctx, rs)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	m, err := c.Metadata(ctx)
	if err != nil {
		return nil, err
	}
	return m.Image, nil
}
