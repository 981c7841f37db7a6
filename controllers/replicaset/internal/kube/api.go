package kube

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/resolved"
)

// API is one reconciliation's access to the API server. It is not safe for concurrent use.
//
// Send every write through Attempt, so that a rejection reaches the status and is retried with backoff. Call
// CheckCurrent before a write that cannot be undone.
type API struct {
	// Client reads from the cache, which may lack even this operator's own writes. Live reads from the API server.
	Client client.Client
	Live   client.Reader
	Events *report.Events
	// Owner is the ReplicaSet that is being reconciled.
	Owner *resolved.ReplicaSet
	// Notes receives rejected writes, and whatever else the steps report.
	Notes *findings.Log
	// Now is when the reconciliation started.
	Now     time.Time
	Backoff Backoff
}

// Record writes events about the ReplicaSet immediately.
func (api *API) Record(ctx context.Context, events ...report.Event) error {
	return api.Events.Write(ctx, hwv1alpha1.KindReplicaSet, api.Owner.Object(), events...)
}

// ErrStale ends a reconciliation whose cached ReplicaSet has since been edited, deleted or replaced.
var ErrStale = errors.New("the cached ReplicaSet is out of date")

// CheckCurrent returns ErrStale unless the API server has Owner with the same spec, annotations and deletion state. Success
// also proves that every earlier ReplicaSet of that name is gone.
func (api *API) CheckCurrent(ctx context.Context) error {
	rs := api.Owner
	var live hwv1alpha1.ReplicaSet
	if err := api.Live.Get(ctx, rs.Key(), &live); client.IgnoreNotFound(err) != nil {
		return Describe(err, "read", rs.Object())
	}
	if live.UID != rs.UID || live.Generation != rs.Generation || !live.DeletionTimestamp.Equal(rs.DeletionTimestamp) ||
		!maps.Equal(live.Annotations, rs.Annotations) {
		return ErrStale
	}
	return nil
}

// Describe adds the action and the object to err. It returns nil if err is nil.
func Describe(err error, doing string, object client.Object) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s %s %s/%s: %w", doing, apiview.Kind(object), object.GetNamespace(), object.GetName(), err)
}
