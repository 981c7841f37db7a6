package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/internal/storage/tier/points"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// withVerifyTimeout bounds a step of a verification, which can download 200 MB.
func withVerifyTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, 5*time.Minute)
}

// reader reads one cluster's backup. It bounds the time of each request, and is safe for concurrent use.
type reader interface {
	list(ctx context.Context) (nodeapi.RestorePoints, error)
	describe(ctx context.Context, id string) (nodeapi.RestorePointContent, error)
	verify(ctx context.Context, id ident.TopicPartition, pin string, from ident.Offset) (nodeapi.PinVerification, error)
}

// bucketReader reads the bucket itself.
type bucketReader struct {
	s     *session.Session
	store objstore.Store
}

func (b bucketReader) list(ctx context.Context) (nodeapi.RestorePoints, error) {
	ctx, cancel := b.s.WithTimeout(ctx)
	defer cancel()
	return points.List(ctx, b.store)
}

func (b bucketReader) describe(ctx context.Context, id string) (nodeapi.RestorePointContent, error) {
	ctx, cancel := b.s.WithTimeout(ctx)
	defer cancel()
	return points.Describe(ctx, b.store, id)
}

func (b bucketReader) verify(ctx context.Context, id ident.TopicPartition, pin string, from ident.Offset) (nodeapi.PinVerification, error) {
	ctx, cancel := withVerifyTimeout(ctx)
	defer cancel()
	return points.VerifyPin(ctx, b.store, id, pin, from)
}

// brokerAttempts limits the brokers that get one request, because a failure of the store is the same on all of them.
const brokerAttempts = 3

const busyInterval = 200 * time.Millisecond

// brokerReader has a broker read the bucket, so the user needs no credentials for it.
type brokerReader struct {
	s       *session.Session
	cluster *session.Cluster
	brokers []int32
	// current is the index of the broker that last responded.
	current atomic.Int32
}

var (
	errBucketUnset = errors.New("has no bucket; set spec.tieredStorage with backup")
	errBackupUnset = errors.New("has no backup; set spec.tieredStorage.backup")
)

// connect returns a reader for a running cluster. The caller closes its cluster.
func connect(ctx context.Context, s *session.Session, name string) (*brokerReader, error) {
	ctx, cancel := s.WithTimeout(ctx)
	defer cancel()
	stored, err := s.ReplicaSet(ctx, name)
	if err != nil {
		return nil, err
	}
	c, err := s.ConnectTo(ctx, stored)
	if err != nil {
		return nil, err
	}
	switch rs := c.ReplicaSet; {
	case rs.Spec.TieredStorage == nil:
		return nil, fmt.Errorf("ReplicaSet %s %w", rs.Name, errBucketUnset)
	case session.Hibernated(rs):
		return nil, fmt.Errorf("ReplicaSet %s is hibernated; set spec.hibernate to false, or list and verify its bucket with -f", rs.Name)
	}
	return &brokerReader{s: s, cluster: c, brokers: brokersOf(c.ReplicaSet)}, nil
}

// brokersOf returns the ready brokers first.
func brokersOf(rs *resolved.ReplicaSet) []int32 {
	var ready, others []int32
	for _, node := range specs.Nodes(rs) {
		switch {
		case !node.Role.HoldsData():
		case slices.ContainsFunc(rs.Status.Nodes, func(n hwv1alpha1.NodeStatus) bool { return n.ID == node.ID && n.PodReady }):
			ready = append(ready, node.ID)
		default:
			others = append(others, node.ID)
		}
	}
	return append(ready, others...)
}

// bound limits the time of a request.
type bound = func(context.Context) (context.Context, context.CancelFunc)

func get[T any](ctx context.Context, b *brokerReader, limit bound, path string, query url.Values) (T, error) {
	return fromAny(ctx, b, limit, func(ctx context.Context, broker int32) (T, error) {
		return session.Getter[T](ctx, b.cluster, path, query)(ctx, broker)
	})
}

// fromAny waits for a busy broker, and passes over one that fails. It returns the first error.
func fromAny[T any](ctx context.Context, b *brokerReader, limit bound, request func(context.Context, int32) (T, error)) (value T, err error) {
	err = errors.New("the ReplicaSet has no broker")
	first := int(b.current.Load())
	for attempt := range min(len(b.brokers), brokerAttempts) {
		i := (first + attempt) % len(b.brokers)
		var failure error
		step, cancel := limit(ctx)
		timeout := wait.PollUntilContextCancel(step, busyInterval, true, func(ctx context.Context) (bool, error) {
			value, failure = request(ctx, b.brokers[i])
			return !errors.Is(failure, session.ErrBusy), nil
		})
		cancel()
		if failure = cmp.Or(failure, timeout); failure == nil {
			b.current.Store(int32(i))
			return value, nil
		} else if attempt == 0 {
			err = fmt.Errorf("broker %d: %w", b.brokers[i], failure)
		}
	}
	return value, err
}

func (b *brokerReader) list(ctx context.Context) (nodeapi.RestorePoints, error) {
	return get[nodeapi.RestorePoints](ctx, b, b.s.WithTimeout, nodeapi.RestorePointsPath, nil)
}

func (b *brokerReader) describe(ctx context.Context, id string) (nodeapi.RestorePointContent, error) {
	return get[nodeapi.RestorePointContent](ctx, b, b.s.WithTimeout, nodeapi.RestorePointPath, url.Values{"id": {id}})
}

func (b *brokerReader) verify(ctx context.Context, id ident.TopicPartition, pin string, from ident.Offset) (nodeapi.PinVerification, error) {
	query := url.Values{"topicId": {id.Topic.String()}, "index": {fmt.Sprint(id.Index)}, "pin": {pin}, "from": {fmt.Sprint(int64(from))}}
	return get[nodeapi.PinVerification](ctx, b, withVerifyTimeout, nodeapi.RestorePointVerifyPath, query)
}

func (b *brokerReader) deletion(ctx context.Context) (nodeapi.BucketDeletion, error) {
	return get[nodeapi.BucketDeletion](ctx, b, b.s.WithTimeout, nodeapi.BucketDeletionPath, nil)
}
