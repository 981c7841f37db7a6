package loopvolume

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/highwater-io/highwater/internal/localkube"
	"github.com/highwater-io/highwater/test/devcluster"
)

// Node is a node of a local cluster whose data lies on a volume while it is moved in.
type Node struct {
	*Volume
	Cluster *devcluster.Cluster
	Pod     string
	Claim   string // directory of its PersistentVolume
	Ran     []int  // its processes, as of MoveIn or Restart
}

// Of returns a node whose volume's images will lie in dir.
func Of(ctx context.Context, c *devcluster.Cluster, pod, dir string) (*Node, error) {
	claim, err := c.ClaimDir(ctx, pod)
	if err != nil {
		return nil, err
	}
	return &Node{Volume: &Volume{Dir: dir, At: claim}, Cluster: c, Pod: pod, Claim: claim}, nil
}

// MoveIn has the node's data on the volume from now on: while the process is stopped, its files are copied and the
// volume is mounted in their place. Then the process is killed, and the kubelet starts the next one.
func (n *Node) MoveIn(ctx context.Context, bytes int64, mkfs ...string) error {
	if err := n.Cluster.Freeze(ctx, n.Pod); err != nil {
		return err
	}
	n.At = filepath.Join(n.Dir, "mnt")
	if err := os.MkdirAll(n.At, 0o755); err != nil {
		return err
	}
	if err := n.Create(ctx, bytes, mkfs...); err != nil {
		return err
	}
	if _, err := Run(ctx, "cp", "-a", n.Claim+"/.", n.At); err != nil {
		return err
	}
	if err := n.Unmount(ctx); err != nil {
		return err
	}
	// Whoever starts while the volume is not mounted must find nothing rather than an old copy.
	if _, err := Run(ctx, "find", n.Claim, "-mindepth", "1", "-delete"); err != nil {
		return err
	}
	n.At = n.Claim
	if err := n.Mount(ctx); err != nil {
		return err
	}
	return n.Restart(ctx)
}

// Restart kills the node's process and waits for the next one.
func (n *Node) Restart(ctx context.Context) error {
	before, _ := localkube.Signal(n.Cluster.Dir, n.Pod, localkube.Kill) // none may run just now
	return n.Cluster.Eventually(ctx, 60*time.Second, func(context.Context) error {
		pids, err := localkube.Signal(n.Cluster.Dir, n.Pod, 0)
		if err == nil && (len(pids) == 0 || slices.ContainsFunc(pids, func(pid int) bool { return slices.Contains(before, pid) })) {
			err = fmt.Errorf("processes %v of %s, %v were killed", pids, n.Pod, before)
		}
		n.Ran = pids
		return err
	})
}

// MoveOut copies the node's files, while its process is stopped, to the volume that it had, and takes the other one
// away. It says whether the node was moved in; then it must be restarted.
func (n *Node) MoveOut(ctx context.Context) (moved bool, err error) {
	ctx = context.WithoutCancel(ctx)
	if !n.mounted || n.At != n.Claim {
		return false, n.Remove(ctx)
	}
	err = n.Cluster.Freeze(ctx, n.Pod)
	keep := filepath.Join(n.Dir, "keep")
	err = errors.Join(err, os.MkdirAll(keep, 0o755))
	_, copyErr := Run(ctx, "cp", "-a", n.At+"/.", keep)
	err = errors.Join(err, copyErr, n.Remove(ctx))
	if copyErr == nil {
		_, backErr := Run(ctx, "cp", "-a", keep+"/.", n.Claim)
		err = errors.Join(err, backErr)
	}
	return true, err
}
