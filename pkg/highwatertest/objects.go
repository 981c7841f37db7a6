package highwatertest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

const (
	pollInterval   = 100 * time.Millisecond
	defaultTimeout = 2 * time.Minute
)

// NewReplicaSet returns a small ReplicaSet: brokers with IDs from 0, 1 dedicated voter with ID 1000, 1 GiB volumes and
// a replicaLagTimeMax of 4 s. It admits anonymous clients, which only this machine can be. Edit it as needed before creating it.
func NewReplicaSet(namespace, name string, brokers int32) *hwv1alpha1.ReplicaSet {
	return &hwv1alpha1.ReplicaSet{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name},
		Spec: hwv1alpha1.ReplicaSetSpec{
			ClientAccess: hwv1alpha1.ClientAccessOpen,
			Replicas:     brokers,
			Quorum:       hwv1alpha1.QuorumSpec{Voters: 1, Mode: hwv1alpha1.QuorumDedicated},
			Storage:      hwv1alpha1.StorageSpec{Size: resource.MustParse("1Gi")},
			Defaults:     &hwv1alpha1.Defaults{ReplicaLagTimeMax: new(hwv1alpha1.Duration("4s"))},
		},
	}
}

// NewTopic returns the topic name on rs. Edit it as needed before creating it.
func NewTopic(rs *hwv1alpha1.ReplicaSet, name string, partitions, replicationFactor int32) *hwv1alpha1.Topic {
	return &hwv1alpha1.Topic{
		ObjectMeta: metav1.ObjectMeta{Namespace: rs.Namespace, Name: name},
		Spec: hwv1alpha1.TopicSpec{
			ReplicaSetRef: hwv1alpha1.ReplicaSetReference{Name: rs.Name}, Partitions: partitions, ReplicationFactor: &replicationFactor,
		},
	}
}

// NewPartition returns partition 0 of the topic name on rs. Edit it as needed before creating it.
func NewPartition(rs *hwv1alpha1.ReplicaSet, name string, replicationFactor int32) *hwv1alpha1.Partition {
	return &hwv1alpha1.Partition{
		ObjectMeta: metav1.ObjectMeta{Namespace: rs.Namespace, Name: name},
		Spec: hwv1alpha1.PartitionSpec{
			ReplicaSetRef: hwv1alpha1.ReplicaSetReference{Name: rs.Name}, ReplicationFactor: &replicationFactor,
		},
	}
}

// NewUser returns the User name on rs, with a generated password and no ACLs. Edit it as needed before creating it.
func NewUser(rs *hwv1alpha1.ReplicaSet, name string) *hwv1alpha1.User {
	return &hwv1alpha1.User{
		ObjectMeta: metav1.ObjectMeta{Namespace: rs.Namespace, Name: name},
		Spec: hwv1alpha1.UserSpec{
			ReplicaSetRef:  hwv1alpha1.ReplicaSetReference{Name: rs.Name},
			Authentication: hwv1alpha1.UserAuthentication{Type: hwv1alpha1.UserPassword},
		},
	}
}

// CreateReplicaSet creates rs and waits, as WaitFor does, until it is Ready. Here spec.clientAccess defaults to Open.
func (c *Cluster) CreateReplicaSet(ctx context.Context, rs *hwv1alpha1.ReplicaSet) error {
	rs.Spec.ClientAccess = cmp.Or(rs.Spec.ClientAccess, hwv1alpha1.ClientAccessOpen)
	if err := c.client.Create(ctx, rs); err != nil {
		return err
	}
	return c.WaitFor(ctx, rs, HaveCondition(hwv1alpha1.ReplicaSetReady, metav1.ConditionTrue))
}

// CreateTopic creates t and waits, as WaitFor does, until all its partitions are Ready and InSync.
func (c *Cluster) CreateTopic(ctx context.Context, t *hwv1alpha1.Topic) error {
	if err := c.client.Create(ctx, t); err != nil {
		return err
	}
	return c.WaitFor(ctx, t, HaveCondition(hwv1alpha1.TopicReady, metav1.ConditionTrue), HaveCondition(hwv1alpha1.TopicInSync, metav1.ConditionTrue))
}

// CreatePartition creates p and waits, as WaitFor does, until it is Ready and InSync.
func (c *Cluster) CreatePartition(ctx context.Context, p *hwv1alpha1.Partition) error {
	if err := c.client.Create(ctx, p); err != nil {
		return err
	}
	return c.WaitFor(ctx, p,
		HaveCondition(hwv1alpha1.PartitionReady, metav1.ConditionTrue), HaveCondition(hwv1alpha1.PartitionInSync, metav1.ConditionTrue))
}

// CreateUser creates u and waits, as WaitFor does, until it is Ready. The ReplicaSet needs a listener that accepts its
// credentials.
func (c *Cluster) CreateUser(ctx context.Context, u *hwv1alpha1.User) error {
	if err := c.client.Create(ctx, u); err != nil {
		return err
	}
	return c.WaitFor(ctx, u, HaveCondition(hwv1alpha1.UserReady, metav1.ConditionTrue))
}

// WaitFor refreshes a ReplicaSet, Topic, Partition, User or Mirror in place until all conditions match. It waits until the
// deadline of ctx, or for 2 minutes if there is none. The error reports the last mismatch.
func (c *Cluster) WaitFor(ctx context.Context, object client.Object, conditions ...Condition) error {
	if _, _, err := conditionsOf(object); err != nil {
		return err
	}
	if _, ok := ctx.Deadline(); !ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, defaultTimeout)
		defer cancel()
	}
	key := client.ObjectKeyFromObject(object)
	var readErr, mismatch error
	err := wait.PollUntilContextCancel(ctx, pollInterval, true, func(ctx context.Context) (bool, error) {
		if readErr = c.client.Get(ctx, key, object); readErr != nil {
			return false, nil
		}
		for _, condition := range conditions {
			if ok, err := condition.Match(object); !ok {
				mismatch = errors.New(condition.FailureMessage(object))
				return false, err
			}
		}
		return true, nil
	})
	if err != nil {
		return fmt.Errorf("wait for %s: %w", key, errors.Join(err, readErr, mismatch))
	}
	return nil
}

// Object returns a function that refreshes object in place, for Gomega's Eventually and Consistently:
//
//	Eventually(ctx, cluster.Object(orders)).Should(HaveCondition("InSync", metav1.ConditionTrue))
func (c *Cluster) Object(object client.Object) func(context.Context) (client.Object, error) {
	key := client.ObjectKeyFromObject(object)
	return func(ctx context.Context) (client.Object, error) { return object, c.client.Get(ctx, key, object) }
}
