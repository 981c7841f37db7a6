// Package topicadmin carries out what package topicplan has decided.
package topicadmin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/internal/finalizers"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/controllers/topicplan"
	"github.com/highwater-io/highwater/pkg/ident"
)

// Delays before the next plan, unless a watch triggers it earlier.
const (
	// AfterRejection follows a request that the controller rejected.
	AfterRejection = 10 * time.Second
	// AfterRequest follows any other request, whose result may never reach the metadata.
	AfterRequest = 2 * time.Second
	// AfterWait follows a request that waits for a status write.
	AfterWait = 200 * time.Millisecond
)

// Outcome is the result of some requests.
type Outcome struct {
	// Added means that the controller has created the topic, or added partitions.
	Added bool
	// Exists means that the topic was there before: another client's, or that of a request whose response was lost.
	Exists bool
	// Refused is the first rejection.
	Refused error
	// Unknown means that a request got no response, and that the rest was not sent.
	Unknown bool
	// Again is when to plan again at the latest, or 0.
	Again time.Duration
}

// Send sends a topic's requests in order. All are safe to repeat: the controller rejects an existing topic, and a count
// that is not higher than the current one.
func Send(ctx context.Context, admin cluster.Admin, topic string, requests ...topicplan.Request) (result Outcome) {
	for _, request := range requests {
		again := AfterRequest
		err := Do(ctx, admin, topic, request)
		refusal, refused := errors.AsType[*cluster.RefusedError](err)
		if refused {
			err = refusal // A status shows it without the name of the request.
		}
		switch {
		case request == topicplan.Request{}:
			continue
		case request.Wait:
			again = AfterWait
		case errors.Is(err, kerr.TopicAlreadyExists):
			result.Exists = true
		case refused || request.Impossible != nil:
			result.Refused, again = cmp.Or(result.Refused, err), AfterRejection
		case err != nil:
			log.FromContext(ctx).Info("admin request failed; retrying", "topic", topic, "error", err.Error())
			result.Unknown = true
		default:
			result.Added = result.Added || request.Create != nil || request.Grow != nil
		}
		result.Again = min(cmp.Or(result.Again, again), again)
		if result.Unknown {
			break
		}
	}
	return result
}

// Do sends one request, and returns the controller's response.
func Do(ctx context.Context, admin cluster.Admin, topic string, r topicplan.Request) error {
	switch {
	case r.Create != nil:
		return admin.CreateTopic(ctx, *r.Create)
	case r.Grow != nil:
		return admin.GrowTopic(ctx, topic, r.Grow.Count, r.Grow.Assignments)
	case r.Alter != nil:
		return admin.AlterTopicConfig(ctx, topic, r.Alter.Set, r.Alter.Remove)
	case r.Move != nil:
		return admin.Reassign(ctx, topic, r.Move.Index, r.Move.Replicas)
	}
	return r.Impossible
}

// Delete deletes the topic that d has decided on, and returns what remains to do. live reads from the API server.
func Delete(ctx context.Context, admin cluster.Admin, live client.Reader, d topicplan.Deletion, id ident.UUID) (topicplan.Verdict, error) {
	switch departing, err := finalizers.DepartureBegun(ctx, live, d.Set); {
	case err != nil:
		return topicplan.Verdict{}, err
	case departing:
		return d.Keep(finalizers.DepartureCause), nil
	}
	err := admin.DeleteTopic(ctx, id)
	if refused, is := errors.AsType[*cluster.RefusedError](err); is {
		return d.Keep(fmt.Sprintf("the cluster rejected its deletion: %v", refused)), nil
	}
	if err != nil {
		log.FromContext(ctx).Info("failed to delete the topic", "topic", d.Name, "error", err.Error())
		return d.Retry(), nil
	}
	return d.Deleted(), nil
}

// MayHold selects the brokers for new replicas: those that the ReplicaSet keeps, and whose PVC exists and is not being deleted.
func MayHold(ctx context.Context, cache client.Reader, set *resolved.ReplicaSet) func(ident.NodeID) bool {
	return func(id ident.NodeID) bool {
		kept := slices.ContainsFunc(specs.Nodes(set), func(node specs.Node) bool { return node.ID == int32(id) && node.Role.HoldsData() })
		var claim corev1.PersistentVolumeClaim
		key := client.ObjectKey{Namespace: set.Namespace, Name: specs.ClaimName(set, int32(id))}
		return kept && cache.Get(ctx, key, &claim, client.UnsafeDisableDeepCopy) == nil && claim.DeletionTimestamp.IsZero()
	}
}
