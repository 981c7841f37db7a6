package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/localkube"
	"github.com/highwater-io/highwater/test/devcluster"
)

// change replaces one build with another. An upgrade and a rollback take the same steps.
type change struct {
	*upgrade
	from, to *build
	// snapshotInterval must differ from the one in the ReplicaSet's spec.
	snapshotInterval string
}

func (c change) applyManifests(ctx context.Context) error {
	for _, dir := range []string{"crd", "rbac"} {
		if _, err := c.Kubectl(ctx, "apply", "--server-side", "-k", filepath.Join(c.to.config, dir)); err != nil {
			return err
		}
	}
	return c.awaitServing(ctx)
}

// replaceOperator verifies that the other operator neither restarts a node nor marks its pod outdated.
func (c change) replaceOperator(ctx context.Context) error {
	before, err := c.restartCounts(ctx)
	if err != nil {
		return err
	}
	if err := c.install(c.to, "highwater-operator"); err != nil {
		return err
	}
	if _, err := localkube.Signal(c.Dir, "operator", syscall.SIGTERM); err != nil {
		return err
	}
	if err := c.Eventually(ctx, waitTimeout, func(context.Context) error { return c.operatorRuns(c.to.version) }); err != nil {
		return err
	}
	if c.fractional {
		// This operator reports the Partition as invalid, so the cluster is healthy only without it.
		if err := c.delete(ctx, "hwp/fractional"); err != nil {
			return err
		}
	}
	// Nodes reload this field. The new generation proves that this operator wrote the status checked below.
	if err := c.patchSpec(ctx, replicaSet, `{"quorum":{"snapshots":{"maxInterval":"`+c.snapshotInterval+`"}}}`); err != nil {
		return err
	}
	if err := c.awaitSettled(ctx); err != nil {
		return err
	}
	if err := c.awaitServing(ctx); err != nil {
		return err
	}
	after, err := c.restartCounts(ctx)
	if err == nil && !maps.Equal(before, after) {
		err = fmt.Errorf("nodes restarted: restart counts by pod UID were %v and are %v", before, after)
	}
	return err
}

func (u *upgrade) restartCounts(ctx context.Context) (map[types.UID]int32, error) {
	counts := map[types.UID]int32{}
	for _, id := range slices.Concat(voters, brokers) {
		pod, err := u.Pod(ctx, devcluster.SamplePod(id))
		if err != nil {
			return nil, err
		}
		for _, container := range pod.Status.ContainerStatuses {
			counts[pod.UID] += container.RestartCount
		}
	}
	return counts, nil
}

// restartNodes verifies that nodes accept the flags and configuration that the other version's operator generates.
func (c change) restartNodes(ctx context.Context) error {
	if err := c.replacePod(ctx, voters[0], c.from.version); err != nil {
		return err
	}
	return c.replacePod(ctx, brokers[0], c.from.version)
}

func (u *upgrade) setImage(ctx context.Context, b *build) error {
	if err := u.install(b, "highwater-node"); err != nil {
		return err
	}
	return u.patchSpec(ctx, replicaSet, `{"image":"highwater:`+b.version+`"}`)
}

// replaceNodes changes spec.image, after which the operator must replace every pod by itself.
func (c change) replaceNodes(ctx context.Context) error {
	if err := c.setImage(ctx, c.to); err != nil {
		return err
	}
	if err := c.awaitSettled(ctx); err != nil {
		return err
	}
	if err := c.nodesRun(ctx, c.to.version, slices.Concat(voters, brokers)...); err != nil {
		return err
	}
	counts, err := c.restartCounts(ctx)
	if err != nil {
		return err
	}
	for uid, restarts := range counts {
		if restarts > 0 {
			return fmt.Errorf("the replaced pod with UID %s restarted %d times", uid, restarts)
		}
	}
	return c.awaitServing(ctx)
}

// verifyPeerTLS checks that the upgrade has secured the nodes' own ports, and that a rollback keeps them secured.
func (u *upgrade) verifyPeerTLS(ctx context.Context) error {
	for _, id := range slices.Concat(voters, brokers) {
		pod, err := u.Pod(ctx, devcluster.SamplePod(id))
		if err != nil {
			return err
		}
		if stage := specs.StageOf(pod); stage != hwv1alpha1.TLSRequire {
			return fmt.Errorf("pod %s is in the TLS stage %s", pod.Name, stage)
		}
	}
	return nil
}

// replacePod evicts a node's pod and waits for the replacement.
func (u *upgrade) replacePod(ctx context.Context, id int32, version string) error {
	old, err := u.Pod(ctx, devcluster.SamplePod(id))
	if err != nil {
		return err
	}
	if err := u.evict(ctx, old.Name); err != nil {
		return fmt.Errorf("evict %s: %w", old.Name, err)
	}
	err = u.Eventually(ctx, waitTimeout, func(ctx context.Context) error {
		pod, err := u.Pod(ctx, old.Name)
		if err != nil {
			return err
		}
		if pod.UID == old.UID || !slices.ContainsFunc(pod.Status.ContainerStatuses, func(c corev1.ContainerStatus) bool { return c.Ready }) {
			return errors.New("no replacement is ready")
		}
		return u.nodesRun(ctx, version, id)
	})
	if err != nil {
		return fmt.Errorf("replace %s: %w", old.Name, err)
	}
	u.Say("  %s runs %s", old.Name, version)
	return u.awaitServing(ctx)
}

// evict retries the eviction until the disruption budget allows it.
func (u *upgrade) evict(ctx context.Context, pod string) error {
	file := filepath.Join(u.Dir, "eviction.json")
	body := fmt.Appendf(nil, `{"apiVersion":"policy/v1","kind":"Eviction","metadata":{"name":%q}}`, pod)
	if err := os.WriteFile(file, body, 0o644); err != nil {
		return err
	}
	return u.Eventually(ctx, waitTimeout, func(ctx context.Context) error {
		_, err := u.Kubectl(ctx, "create", "--raw", "/api/v1/namespaces/"+devcluster.Namespace+"/pods/"+pod+"/eviction", "-f", file)
		return err
	})
}

func (u *upgrade) awaitSettled(ctx context.Context) error {
	return u.awaitProgressing(ctx, hwv1alpha1.ReasonSettled, "")
}

// awaitProgressing waits for a reason of the Progressing condition whose message contains text.
func (u *upgrade) awaitProgressing(ctx context.Context, reason, text string) error {
	const rollingUpdates = 4 // One for the image, and one for each TLS stage.
	return u.Eventually(ctx, rollingUpdates*waitTimeout, func(ctx context.Context) error {
		rs, err := u.ReplicaSet(ctx, devcluster.SampleReplicaSet)
		if err != nil {
			return err
		}
		c := meta.FindStatusCondition(rs.Status.Conditions, hwv1alpha1.ReplicaSetProgressing)
		if c == nil || c.Reason != reason || !strings.Contains(c.Message, text) || c.ObservedGeneration != rs.Generation {
			return fmt.Errorf("got %v, want reason %s with %q at generation %d", c, reason, text, rs.Generation)
		}
		return nil
	})
}
