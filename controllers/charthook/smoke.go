package charthook

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/internal/wire/clientconfig"
)

const (
	testName       = "highwater-helm-test"
	cleanupTimeout = 25 * time.Second
)

// SmokeTest checks an installation with a temporary Partition and, on a listener with authentication, a temporary User.
type SmokeTest struct {
	Client client.Client
	// Namespace must be watched by the operator.
	Namespace string
	// ReplicaSet receives a record in a temporary topic. If it is empty, only the operator is checked.
	ReplicaSet string
	// ServiceAccount is that of the test's pod, which has a token at hwv1alpha1.DefaultTokenPath. It is used on a
	// listener that accepts nothing else.
	ServiceAccount hwv1alpha1.ServiceAccountReference
	// Out receives a line for each check that passes.
	Out io.Writer
}

// Run deletes the Partition, its topic and the User even if a check fails or ctx ends.
func (t SmokeTest) Run(ctx context.Context) (err error) {
	p := &hwv1alpha1.Partition{
		ObjectMeta: metav1.ObjectMeta{Namespace: t.Namespace, GenerateName: testName + "-"},
		Spec: hwv1alpha1.PartitionSpec{
			ReplicaSetRef:     hwv1alpha1.ReplicaSetReference{Name: testName},
			ReplicationFactor: new(int32(1)), DeletionPolicy: new(hwv1alpha1.DeletionDelete),
		},
	}
	var set hwv1alpha1.ReplicaSet
	if t.ReplicaSet != "" {
		if err := t.check(ctx, "ReplicaSet "+t.ReplicaSet+" is Ready", func(ctx context.Context) error {
			if err := t.Client.Get(ctx, client.ObjectKey{Namespace: t.Namespace, Name: t.ReplicaSet}, &set); err != nil {
				return err
			}
			return isTrue(set.Status.Conditions, hwv1alpha1.ReplicaSetReady)
		}); err != nil {
			return err
		}
		p.Spec.ReplicaSetRef.Name = set.Name
		p.Spec.ReplicationFactor = new(min(3, set.Spec.Replicas))
		p.Spec.MinInSyncReplicas = p.Spec.ReplicationFactor
	}
	if err := t.check(ctx, "the API server accepts a Partition", func(ctx context.Context) error { return t.Client.Create(ctx, p) }); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, t.remove(ctx, hwv1alpha1.KindPartition, p)) }()

	if err := t.check(ctx, "the operator reconciles Partition "+p.Name, func(ctx context.Context) error {
		if err := t.Client.Get(ctx, client.ObjectKeyFromObject(p), p); err != nil {
			return err
		}
		if len(p.Status.Conditions) == 0 {
			return errors.New("it has no status; check the operator's pod and log")
		}
		if t.ReplicaSet == "" {
			return nil
		}
		return isTrue(p.Status.Conditions, hwv1alpha1.PartitionReady)
	}); err != nil || t.ReplicaSet == "" {
		return err
	}
	return t.checkTraffic(ctx, omission.InForce(&set), p.EffectiveTopic())
}

func (t SmokeTest) checkTraffic(ctx context.Context, set *resolved.ReplicaSet, topic string) (err error) {
	var listener hwv1alpha1.ListenerStatus
	if err := t.check(ctx, "a listener is usable", func(ctx context.Context) (err error) {
		var stored hwv1alpha1.ReplicaSet
		if err = t.Client.Get(ctx, set.Key(), &stored); err == nil {
			set = omission.InForce(&stored)
			listener, err = testListener(set)
		}
		return err
	}); err != nil {
		return err
	}
	configure := func(ctx context.Context) (clientconfig.Config, error) { return t.anonymousConfig(ctx, set, listener) }
	if userType(listener) != "" {
		u := t.testUser(listener, topic)
		if set.EffectiveAuthorization().Mode == hwv1alpha1.AuthorizationDisabled {
			u.Spec.ACLs = nil // The operator would refuse them.
		}
		if err := t.check(ctx, "the API server accepts a User", func(ctx context.Context) error {
			err := t.Client.Create(ctx, u)
			if apierrors.IsAlreadyExists(err) { // A test that was killed has left it.
				err = errors.Join(err, t.Client.Delete(ctx, u))
			}
			return err
		}); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, t.remove(ctx, hwv1alpha1.KindUser, u)) }()
		configure = func(ctx context.Context) (clientconfig.Config, error) { return t.userConfig(ctx, u) }
	}
	return t.check(ctx, "a record is produced with acks=all and consumed on listener "+listener.Name, func(ctx context.Context) error {
		config, err := configure(ctx)
		if err != nil {
			return fmt.Errorf("configure the client: %w", err)
		}
		return roundTrip(ctx, config, topic)
	})
}

func (t SmokeTest) remove(ctx context.Context, kind string, object client.Object) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	return t.check(ctx, kind+" "+object.GetName()+" is deleted", func(ctx context.Context) error {
		err := t.Client.Delete(ctx, object)
		if apierrors.IsNotFound(err) {
			return nil
		}
		return errors.Join(errors.New("it still exists"), err)
	})
}

// check repeats try until it succeeds. If ctx ends first, the error says what was missing.
func (t SmokeTest) check(ctx context.Context, expectation string, try func(context.Context) error) error {
	var last error
	err := wait.PollUntilContextCancel(ctx, pollInterval, true, func(ctx context.Context) (bool, error) {
		err := try(ctx)
		if ctx.Err() == nil || last == nil {
			last = err
		}
		return err == nil, nil
	})
	if err != nil {
		return fmt.Errorf("timed out waiting until %s: %w", expectation, last)
	}
	fmt.Fprintln(t.Out, "ok:", expectation)
	return nil
}

func isTrue(conditions []metav1.Condition, conditionType string) error {
	switch c := meta.FindStatusCondition(conditions, conditionType); {
	case c == nil:
		return fmt.Errorf("it has no %s condition; check the operator's pod and log", conditionType)
	case c.Status != metav1.ConditionTrue:
		return fmt.Errorf("%s is %s (%s): %s", c.Type, c.Status, c.Reason, c.Message)
	}
	return nil
}
