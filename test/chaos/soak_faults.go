package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/test/devcluster"
)

// soakKinds are the faults that the soak test adds to kinds.
var soakKinds = []kind{
	{name: "outage", play: (*player).outage},
	{name: "long-outage", alone: true, play: (*player).longOutage},
	{name: "rolling-update", alone: true, killsAny: true, announced: true, play: (*player).rollingUpdate},
}

// soakMaxAhead keeps disk use comparable between quarters. A coordinator stamps its records with its own clock, and as in
// Kafka, a segment that begins with a future timestamp does not roll by age until then.
const soakMaxAhead = 30 * time.Second

// faultsDuringUpdate are the kinds that work while pods are being replaced.
var faultsDuringUpdate = []string{"kill-node", "kill-operator", "pause-node", "cut-node", "slow-link", "resets"}

// rollingUpdate has the operator restart every node, and injects 2 other faults meanwhile.
func (p *player) rollingUpdate() error {
	return p.update(fmt.Sprintf(`{"restartedAt":%q}`, time.Now().UTC().Format(time.RFC3339)), func() error {
		others := slices.DeleteFunc(slices.Clone(p.chosen), func(k kind) bool { return !slices.Contains(faultsDuringUpdate, k.name) })
		plan := newSchedule(p.step.seed, others)
		for range min(2, len(others)) {
			if err := errors.Join(p.hold(), p.playOne(p.ctx, plan.next())); err != nil {
				return err
			}
		}
		return nil
	})
}

// update merges JSON into the ReplicaSet's spec, calls meanwhile, and waits until the rolling update has finished.
func (p *player) update(spec string, meanwhile func() error) error {
	rs := &hwv1alpha1.ReplicaSet{}
	rs.Namespace, rs.Name = devcluster.Namespace, devcluster.SampleReplicaSet
	if err := p.Client.Patch(p.ctx, rs, client.RawPatch("application/merge-patch+json", []byte(`{"spec":`+spec+`}`))); err != nil {
		return err
	}
	if err := meanwhile(); err != nil {
		return err
	}
	return p.Eventually(p.ctx, 5*time.Minute, func(ctx context.Context) error {
		now, err := p.ReplicaSet(ctx, rs.Name)
		if err != nil {
			return err
		}
		c := meta.FindStatusCondition(now.Status.Conditions, hwv1alpha1.ReplicaSetProgressing)
		if c == nil || c.ObservedGeneration < rs.Generation || c.Status != metav1.ConditionFalse || now.Status.Rollout != nil {
			return fmt.Errorf("the rolling update has not finished: %v", c)
		}
		return nil
	})
}
