package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	corev1 "k8s.io/api/core/v1"

	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/test/devcluster"
)

const replicaSet = "hwrs/" + devcluster.SampleReplicaSet

func (u *upgrade) patchSpec(ctx context.Context, object, spec string) error {
	_, err := u.Kubectl(ctx, "patch", object, "--type=merge", "-p", `{"spec":`+spec+`}`)
	return err
}

// delete returns once the objects' finalizers have run.
func (u *upgrade) delete(ctx context.Context, objects ...string) error {
	_, err := u.Kubectl(ctx, append([]string{"delete", "--timeout=" + wait.Scaled(waitTimeout).String()}, objects...)...)
	return err
}

// editStored verifies that an edit reaches the topic and preserves its other configs.
func (u *upgrade) editStored(ctx context.Context) error {
	if err := u.patchSpec(ctx, "hwp/"+archiveTopic, `{"retention":{"time":"24h"}}`); err != nil {
		return err
	}
	return u.awaitAdmin(ctx, func(ctx context.Context, admin *kadm.Client) error {
		described, err := admin.DescribeTopicConfigs(ctx, archiveTopic)
		if err != nil {
			return err
		}
		topic, err := described.On(archiveTopic, nil)
		if err != nil {
			return err
		}
		for key, want := range map[string]string{"retention.ms": "86400000", "retention.bytes": "104857600", "segment.bytes": "1048576"} {
			if !slices.ContainsFunc(topic.Configs, func(c kadm.Config) bool { return c.Key == key && c.MaybeValue() == want }) {
				return errors.Join(fmt.Errorf("%s is not %s", key, want), topic.Err)
			}
		}
		return u.Healthy(ctx)
	})
}

// deleteStored verifies that deletion completes and follows the stored policies for topics and volumes.
func (u *upgrade) deleteStored(ctx context.Context) error {
	objects, kept := []string{"hwp/" + devcluster.SamplePartition, "hwp/" + archiveTopic}, []string{ledger, devcluster.SamplePartition}
	if u.secured {
		objects = append(objects, "hwt/"+compactedTopic)
	}
	if u.fractional {
		kept = slices.Insert(kept, 0, "fractional")
	}
	if err := u.delete(ctx, objects...); err != nil {
		return err
	}
	err := u.awaitAdmin(ctx, func(ctx context.Context, admin *kadm.Client) error {
		topics, err := admin.ListTopics(ctx)
		if err == nil && !slices.Equal(topics.Names(), kept) {
			err = fmt.Errorf("topics %v remain, want %v", topics.Names(), kept)
		}
		return err
	})
	if err != nil {
		return err
	}
	if err := u.delete(ctx, replicaSet); err != nil {
		return err
	}
	return u.Eventually(ctx, waitTimeout, func(ctx context.Context) error {
		var pods corev1.PodList
		var claims corev1.PersistentVolumeClaimList
		if err := errors.Join(u.Client.List(ctx, &pods), u.Client.List(ctx, &claims)); err != nil {
			return err
		}
		retained := slices.DeleteFunc(claims.Items, func(c corev1.PersistentVolumeClaim) bool { return c.DeletionTimestamp != nil })
		if want := len(voters) + len(brokers); len(pods.Items) > 0 || len(retained) != want {
			return fmt.Errorf("%d pods and %d PVCs remain, want 0 and %d", len(pods.Items), len(retained), want)
		}
		return nil
	})
}
