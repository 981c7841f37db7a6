package main

import (
	"context"
	"errors"
	"fmt"
	"maps"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/pkg/release"
	"github.com/highwater-io/highwater/test/devcluster"
)

// awaitFormat waits for status.format. scheduled is whether it has a time for finalizing the upgrade.
func (u *upgrade) awaitFormat(ctx context.Context, version release.Version, scheduled bool) error {
	return u.Eventually(ctx, waitTimeout, func(ctx context.Context) error {
		rs, err := u.ReplicaSet(ctx, devcluster.SampleReplicaSet)
		if err != nil {
			return err
		}
		if f := rs.Status.Format; f == nil || f.Version != int32(version) || (f.FinalizesAt != nil) != scheduled {
			return fmt.Errorf("status.format is %+v, want version %d and scheduled=%t", f, version, scheduled)
		}
		return nil
	})
}

// verifyFormat checks status.format while all nodes run a build and the upgrade is not finalized.
func (u *upgrade) verifyFormat(ctx context.Context, running *build) error {
	if u.unfinalized {
		return u.awaitFormat(ctx, release.Unversioned, false)
	}
	return u.awaitFormat(ctx, release.Previous, running == &u.new)
}

// finalizePrevious stops holding the format version, which the operator must then raise without a delay.
func (u *upgrade) finalizePrevious(ctx context.Context) error {
	u.unfinalized = false
	return u.withoutRestarts(ctx, func() error {
		if err := u.patchSpec(ctx, replicaSet, `{"formatVersion":null}`); err != nil {
			return err
		}
		return errors.Join(u.awaitFormat(ctx, release.Previous, false), u.awaitSettled(ctx))
	})
}

// awaitVersion waits until status.version shows that all nodes run a build.
func (u *upgrade) awaitVersion(ctx context.Context, running *build) error {
	return u.Eventually(ctx, waitTimeout, func(ctx context.Context) error {
		rs, err := u.ReplicaSet(ctx, devcluster.SampleReplicaSet)
		if err != nil {
			return err
		}
		if v := rs.Status.Version; v != running.version {
			return fmt.Errorf("status.version is %q, want %q", v, running.version)
		}
		return nil
	})
}

// withoutRestarts fails if a node restarts during an action.
func (u *upgrade) withoutRestarts(ctx context.Context, action func() error) error {
	before, err := u.restartCounts(ctx)
	if err != nil {
		return err
	}
	if err := action(); err != nil {
		return err
	}
	after, err := u.restartCounts(ctx)
	if err == nil && !maps.Equal(before, after) {
		err = fmt.Errorf("nodes restarted: restart counts by pod UID were %v and are %v", before, after)
	}
	return err
}

func (u *upgrade) finalize(ctx context.Context) error {
	return u.withoutRestarts(ctx, func() error {
		if err := u.patchSpec(ctx, replicaSet, fmt.Sprintf(`{"formatVersion":%d}`, release.Current)); err != nil {
			return err
		}
		return errors.Join(u.awaitFormat(ctx, release.Current, false), u.awaitSettled(ctx))
	})
}

// attemptRollback verifies that the old image restarts no pod of a finalized cluster, and that no lost pod gets it.
func (u *upgrade) attemptRollback(ctx context.Context) error {
	err := u.withoutRestarts(ctx, func() error {
		if err := u.setImage(ctx, &u.old); err != nil {
			return err
		}
		if err := u.awaitProgressing(ctx, hwv1alpha1.ReasonRollbackRefused, "restore spec.image"); err != nil {
			return err
		}
		return u.awaitServing(ctx)
	})
	if err != nil {
		return err
	}
	if err := u.replacePod(ctx, brokers[0], u.new.version); err != nil {
		return err
	}
	return u.withoutRestarts(ctx, func() error { return u.replaceNodes(ctx, &u.new) })
}

// attemptRoll verifies that the new image restarts no pod of a release that is too old for a rolling update.
func (u *upgrade) attemptRoll(ctx context.Context) error {
	return u.withoutRestarts(ctx, func() error {
		if err := u.setImage(ctx, &u.new); err != nil {
			return err
		}
		if err := u.awaitProgressing(ctx, hwv1alpha1.ReasonFullRestartRequired, "spec.hibernate"); err != nil {
			return err
		}
		return u.awaitServing(ctx)
	})
}

// stopAndStart stops all nodes, and starts them on the new build.
func (u *upgrade) stopAndStart(ctx context.Context) error {
	if err := u.patchSpec(ctx, replicaSet, `{"hibernate":true}`); err != nil {
		return err
	}
	timeout := "--timeout=" + wait.Scaled(waitTimeout).String()
	if _, err := u.Kubectl(ctx, "wait", replicaSet, "--for=jsonpath={.status.progress}=Hibernated", timeout); err != nil {
		return err
	}
	// The local cluster of an old release may run every image from one directory.
	if err := errors.Join(install(&u.new, nodeBinary, u.Options.Bin), u.setImage(ctx, &u.new)); err != nil {
		return err
	}
	if err := u.patchSpec(ctx, replicaSet, `{"hibernate":false}`); err != nil {
		return err
	}
	return u.awaitNodes(ctx, &u.new)
}
