package main

import (
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/test/chaos/oracle"
	"github.com/highwater-io/highwater/test/devcluster"
)

// transfer is a metadata snapshot's download, as the tap on the link shows it.
type transfer struct {
	tapped          bool
	received, total int64
	changedAt       time.Time
}

func (t transfer) inProgress() bool { return t.received < t.total }

func (c *statusChecker) observeTransfer(now time.Time) {
	tap := c.tap.Load()
	if tap == nil {
		c.transfer = transfer{}
		return
	}
	seen, _ := tap.Look() // slowInstall reports the error.
	if received := int64(len(seen.Last.Content)); !c.transfer.tapped || received != c.transfer.received {
		c.transfer = transfer{true, received, seen.Last.Size, now}
	}
}

// shownInstall returns what the ReplicaSet claims. At most one node installs a snapshot while the tap is in place.
func (c *statusChecker) shownInstall() (condition metav1.Condition, install hwv1alpha1.SnapshotInstallStatus) {
	rs := c.replicaSets[devcluster.SampleReplicaSet]
	if rs == nil {
		return condition, install
	}
	if found := meta.FindStatusCondition(rs.Status.Conditions, hwv1alpha1.ReplicaSetSnapshotInstalling); found != nil {
		condition = *found
	}
	for _, node := range rs.Status.Nodes {
		if node.SnapshotInstall != nil {
			install = *node.SnapshotInstall
		}
	}
	return condition, install
}

func (c *statusChecker) compareInstalling(_ time.Time, into oracle.ClaimSample) {
	if condition, _ := c.shownInstall(); c.transfer.tapped {
		into.Check("the ReplicaSet", (condition.Status == metav1.ConditionTrue) == c.transfer.inProgress(),
			"it is %s after %d of %d bytes", condition.Status, c.transfer.received, c.transfer.total)
	}
}

// compareReceivedBytes checks milestones, because the counts never agree while bytes flow. The time for which the link and
// the status are on different sides of a milestone is the age of the status.
func (c *statusChecker) compareReceivedBytes(_ time.Time, into oracle.ClaimSample) {
	const milestoneBytes = 64 << 10
	if !c.transfer.inProgress() {
		return
	}
	_, shown := c.shownInstall()
	into.Check("the total", shown.TotalBytes == c.transfer.total, "it is %d instead of %d", shown.TotalBytes, c.transfer.total)
	for at := int64(1); at < c.transfer.total; at += milestoneBytes {
		into.Check(fmt.Sprint("byte ", at), (shown.ReceivedBytes >= at) == (c.transfer.received >= at),
			"it is %d, but %d have passed", shown.ReceivedBytes, c.transfer.received)
	}
}

// compareInstallReason expects a reason while the download is stopped, or while it is not.
func (c *statusChecker) compareInstallReason(stopped bool, want string) func(time.Time, oracle.ClaimSample) {
	const betweenChunks = 2 * time.Second
	return func(now time.Time, into oracle.ClaimSample) {
		if quiet := now.Sub(c.transfer.changedAt); c.transfer.inProgress() && stopped == (quiet > betweenChunks) {
			condition, _ := c.shownInstall()
			into.Check("the ReplicaSet", condition.Reason == want, "the reason is %s, and the last bytes passed %v ago", condition.Reason, quiet.Round(time.Second))
		}
	}
}
