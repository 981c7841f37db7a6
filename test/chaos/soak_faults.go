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
	return p.update(fmt.Sprintf(`{"restartedAt":%q}`, time.Now().UTC().Format(time.RFC3339)), p.disturbUpdate)
}

func (p *player) disturbUpdate() error {
	others := slices.DeleteFunc(slices.Clone(p.chosen), func(k kind) bool { return !slices.Contains(faultsDuringUpdate, k.name) })
	plan := newSchedule(p.step.seed, others)
	for range min(2, len(others)) {
		if err := errors.Join(p.hold(), p.playOne(p.ctx, plan.next())); err != nil {
			return err
		}
	}
	return nil
}

// volumeReplacement is the last fault of a run, because the disk faults and the samples keep the paths of the volumes.
var volumeReplacement = kind{name: "volume-replacement", loss: true, play: (*player).replaceVolumes}

// replaceVolumes has the operator shrink the volume of every broker and voter, and injects 2 other faults meanwhile.
func (p *player) replaceVolumes() error {
	before, err := p.ReplicaSet(p.ctx, devcluster.SampleReplicaSet)
	if err := errors.Join(err, p.relaxProbe()); err != nil {
		return err
	}
	if err := p.update(`{"storage":{"updatePolicy":"Replace","size":"900Mi"},"quorum":{"storage":{"size":"900Mi"}}}`, p.disturbUpdate); err != nil {
		return fmt.Errorf("replace the volumes: %w", err)
	}
	after, err := p.ReplicaSet(p.ctx, devcluster.SampleReplicaSet)
	for _, node := range before.Status.Nodes {
		if slices.ContainsFunc(after.Status.Nodes, func(n hwv1alpha1.NodeStatus) bool { return n.DirectoryID == node.DirectoryID }) {
			err = errors.Join(err, fmt.Errorf("%s has kept its volume", node.Pod))
		}
	}
	return err
}

// relaxProbe lowers the min ISR of probe-all, which otherwise needs every broker and blocks the replacement of any volume.
func (p *player) relaxProbe() error {
	const minISR = dataNodes - 1
	probe := &hwv1alpha1.Partition{}
	probe.Namespace, probe.Name = devcluster.Namespace, "probe-all"
	if err := p.Client.Patch(p.ctx, probe, client.RawPatch("application/merge-patch+json", fmt.Appendf(nil, `{"spec":{"minInSyncReplicas":%d}}`, minISR))); err != nil {
		return err
	}
	return p.Eventually(p.ctx, time.Minute, func(ctx context.Context) error {
		now, err := p.Partition(ctx, probe.Name)
		if shown := now.Status.MinInSyncReplicas; err == nil && (shown == nil || *shown != minISR) {
			err = fmt.Errorf("%s does not have the min ISR %d yet", probe.Name, minISR)
		}
		return err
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
