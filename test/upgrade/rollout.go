package main

import (
	"context"
	"errors"
	"fmt"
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
	"github.com/highwater-io/highwater/internal/localkube/kubelet"
	"github.com/highwater-io/highwater/test/devcluster"
)

// rollingUpdates follow a new image: one for that, and one for each TLS stage.
const rollingUpdates = 4

// replaceOperator installs the CRDs, RBAC and operator of a build, which must neither restart a node nor mark its pod
// outdated. snapshotInterval must differ from the one in the ReplicaSet's spec.
func (u *upgrade) replaceOperator(ctx context.Context, to *build, snapshotInterval string) error {
	return u.withoutRestarts(ctx, func() error {
		for _, dir := range []string{"crd", "rbac"} {
			if _, err := u.Kubectl(ctx, "apply", "--server-side", "-k", filepath.Join(to.config, dir)); err != nil {
				return err
			}
		}
		if err := install(to, "highwater-operator", u.Options.Bin); err != nil {
			return err
		}
		if _, err := localkube.Signal(u.Dir, "operator", syscall.SIGTERM); err != nil {
			return err
		}
		if err := u.Eventually(ctx, waitTimeout, func(context.Context) error { return u.operatorRuns(to.version) }); err != nil {
			return err
		}
		if u.fractional { // This operator reports the Partition as invalid, so the cluster is healthy only without it.
			if err := u.delete(ctx, "hwp/fractional"); err != nil {
				return err
			}
		}
		// Nodes reload this field. The new generation proves that this operator wrote the status checked below.
		if err := u.patchSpec(ctx, replicaSet, `{"quorum":{"snapshots":{"maxInterval":"`+snapshotInterval+`"}}}`); err != nil {
			return err
		}
		reason := hwv1alpha1.ReasonFullRestartRequired
		if u.previous {
			reason = hwv1alpha1.ReasonSettled
		}
		if err := u.awaitProgressing(ctx, reason, ""); err != nil {
			return err
		}
		return u.awaitServing(ctx)
	})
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

// restartOldNodes verifies that old nodes accept the flags and configuration that the new operator generates.
func (u *upgrade) restartOldNodes(ctx context.Context) error {
	if err := u.replacePod(ctx, voters[0], u.old.version); err != nil {
		return err
	}
	return u.replacePod(ctx, brokers[0], u.old.version)
}

func (u *upgrade) setImage(ctx context.Context, b *build) error {
	image := "highwater:" + b.version
	if err := install(b, nodeBinary, kubelet.ImageDir(u.Options.Bin, image)); err != nil {
		return err
	}
	return u.patchSpec(ctx, replicaSet, fmt.Sprintf(`{"image":%q}`, image))
}

// replaceNodes changes spec.image, after which the operator must replace every pod by itself.
func (u *upgrade) replaceNodes(ctx context.Context, to *build) error {
	if err := u.setImage(ctx, to); err != nil {
		return err
	}
	return u.awaitNodes(ctx, to)
}

// awaitNodes waits until all nodes run a build with mutual TLS, and serve clients. None may have crashed.
func (u *upgrade) awaitNodes(ctx context.Context, b *build) error {
	// The ReplicaSet can settle briefly before the rolling updates to mutual TLS begin.
	if err := u.Eventually(ctx, rollingUpdates*waitTimeout, u.verifyPeerTLS); err != nil {
		return err
	}
	if err := u.awaitSettled(ctx); err != nil {
		return err
	}
	if err := u.nodesRun(ctx, b.version, slices.Concat(voters, brokers)...); err != nil {
		return err
	}
	counts, err := u.restartCounts(ctx)
	if err != nil {
		return err
	}
	for uid, restarts := range counts {
		if restarts > 0 {
			return fmt.Errorf("the replaced pod with UID %s restarted %d times", uid, restarts)
		}
	}
	return u.awaitServing(ctx)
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
