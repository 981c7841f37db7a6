package node

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/storage/tier/lineage"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// whileStopped stops all nodes, calls f and starts them again.
func (c *tieredCluster) whileStopped(f func()) {
	c.t.Helper()
	c.stopAll()
	f()
	c.run()
}

// snapshot copies the volumes of some nodes, and returns a function that puts the copies back into a stopped cluster.
func (c *tieredCluster) snapshot(ids ...ident.NodeID) (revert func()) {
	c.t.Helper()
	copies := map[string]string{}
	c.whileStopped(func() {
		for _, id := range ids {
			volume := filepath.Join(c.dir, fmt.Sprint(id))
			copies[volume] = filepath.Join(c.dir, fmt.Sprint("snapshot-", id))
			c.must(os.CopyFS(copies[volume], os.DirFS(volume)))
		}
	})
	return func() {
		for volume, saved := range copies {
			c.must(errors.Join(os.RemoveAll(volume), os.CopyFS(volume, os.DirFS(saved))))
		}
	}
}

// listBucket returns the time of each object below a directory.
func (c *tieredCluster) listBucket(dir string) map[string]time.Time {
	objects := map[string]time.Time{}
	c.must(filepath.Walk(filepath.Join(c.tiering.Bucket.Bucket, dir), func(path string, info fs.FileInfo, err error) error {
		if err == nil && !info.IsDir() && !strings.Contains(strings.TrimPrefix(path, c.dir), "/.") {
			objects[path] = info.ModTime()
		}
		return nil
	}))
	return objects
}

// awaitAhead returns a function that follows the message's instruction for discarding the newer state.
func (c *tieredCluster) awaitAhead(id ident.NodeID, newer string) (discard func()) {
	c.t.Helper()
	var key string
	c.awaitReport(id, "the bucket is ahead", func(r nodeapi.TieringReport) bool {
		if r.Bucket != nil && r.Bucket.Reason == nodeapi.BucketAhead && strings.Contains(r.Bucket.Message, newer) {
			key = regexp.MustCompile(`discard-newer/\S+`).FindString(r.Bucket.Message)
		}
		return key != ""
	})
	c.wantMetric(id, "highwater_tiered_bucket_ahead", 1)
	return func() {
		path := filepath.Join(c.tiering.Bucket.Bucket, key)
		c.must(errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, nil, 0o644)))
	}
}

func (c *tieredCluster) expectUnchanged(dir string, before map[string]time.Time) {
	c.t.Helper()
	if after := c.listBucket(dir); !maps.Equal(before, after) {
		c.t.Fatalf("the bucket has changed from\n%v to\n%v", before, after)
	}
}

// backedUpCluster has 150 records in each of the tiered topic orders and the untiered topic plain.
func backedUpCluster(t *testing.T) *tieredCluster {
	c := prepareTiered(t, 1, withBackup).run()
	c.createTiered(0)
	c.createOn("plain", 0)
	c.fillBoth(0, 150)
	c.awaitBackup(2)
	return c
}

func (c *tieredCluster) fillBoth(from, to int) {
	c.t.Helper()
	producer := c.producer()
	defer producer.Close()
	c.fill(producer, "orders", from, to)
	c.fill(producer, "plain", from, to)
}

func TestOldVolumesLeaveTheBucketRestorable(t *testing.T) {
	t.Parallel()
	c := backedUpCluster(t)
	revert := c.snapshot(0, 1000)
	c.fillBoth(150, 300)
	c.createOn("late", 0)
	c.fill(c.producer(), "late", 0, 10)
	c.awaitBackup(3)

	// The old state overtakes the bucket's offsets and epochs before it can see them.
	c.stopAll()
	revert()
	before := c.listBucket("")
	reconnect := c.cutBucket()
	c.run()
	c.createTopic("wide", 100, 1, nil)
	c.fillBoth(1000, 1300)
	c.whileStopped(reconnect)
	c.awaitAhead(0, "newer metadata")
	c.whileStopped(func() {})
	c.awaitAhead(0, "newer metadata")

	r := c.restored(1, 3)
	r.expect("orders", 0, 300)
	r.expect("plain", 0, 300)
	r.expect("late", 0, 10)
	c.expectUnchanged("", before)
	if first := filepath.Base(c.segmentsOf(0, "orders")[0]); first > fmt.Sprintf("%020d.log", 150) {
		t.Errorf("the broker has dropped the segments before %s", first)
	}
}

func TestOldVolumesContinueOnlyWithConsent(t *testing.T) {
	t.Parallel()
	for name, restarts := range map[string]int{"in the same leader epoch": 0, "in a lower leader epoch": 2} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := backedUpCluster(t)
			revert := c.snapshot(0, 1000)
			for range restarts {
				c.whileStopped(func() {})
			}
			c.fillBoth(1000, 1100)
			c.createOn("late", 0)
			c.awaitBackup(3)
			c.whileStopped(revert)
			c.fillBoth(150, 400)
			c.awaitAhead(0, "newer metadata")()
			c.awaitBackup(2)
			c.awaitEvicted(250, 0)
			c.expect("orders", 0, 400)
			r := c.restored(1, 2)
			r.expect("orders", 0, 400)
			r.expect("plain", 0, 400)

			c.whileStopped(func() {})
			c.awaitBackup(2)
			c.whileStopped(revert) // The consent does not cover this.
			c.awaitAhead(0, "newer metadata")
		})
	}
}

func TestOldVolumeOfTheOnlyBrokerDoesNotCutTheBackup(t *testing.T) {
	t.Parallel()
	c := backedUpCluster(t)
	revert := c.snapshot(0)
	c.fill(c.producer(), "plain", 1000, 1050)
	c.awaitBackup(2)
	c.stopAll()
	revert()
	before := c.listBucket("topics")
	c.run().awaitAhead(0, "plain-0 offsets 150-199")
	c.fill(c.producer(), "plain", 150, 250)
	c.whileStopped(func() {})
	discard := c.awaitAhead(0, "plain-0 offsets 150-199")
	c.expectUnchanged("topics", before)
	discard()
	c.awaitBackup(2)
	c.restored(1, 2).expect("plain", 0, 250)
}

func TestNewerMetadataAloneIsNoticed(t *testing.T) {
	t.Parallel()
	for name, restart := range map[string]func(c *tieredCluster){
		"without markers": func(c *tieredCluster) {
			c.must(os.RemoveAll(filepath.Join(c.tiering.Bucket.Bucket, "brokers")))
			c.must(os.Remove(filepath.Join(c.nodes[0].config.DataDir, lineage.CountFile)))
			c.run()
		},
		"with only the voter's volume": func(c *tieredCluster) {
			c.replaceVolume(0)
			c.run()
		},
		"after a quorum recovery from the old broker": func(c *tieredCluster) {
			c.start(0)
			c.startRecovery(1000, 0)
			c.finishRecovery(1000)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := backedUpCluster(t)
			revert := c.snapshot(0, 1000)
			c.configure("plain", "retention.ms", "-1")
			c.awaitBackup(2)
			c.stopAll()
			revert()
			before := c.listBucket("metadata")
			restart(c)
			c.awaitAhead(0, "newer metadata")
			c.expectUnchanged("metadata", before)
		})
	}
}

func TestRecoveriesOnCurrentVolumesKeepTheBucketUsable(t *testing.T) {
	t.Parallel()
	c := backedUpCluster(t)
	c.configure("plain", "unclean.leader.election.enable", "true")
	c.configure("orders", "unclean.leader.election.enable", "true")

	c.whileStopped(func() { c.must(os.Remove(filepath.Join(c.nodes[0].config.DataDir, lineage.CountFile))) })
	c.awaitBackup(2)

	c.whileStopped(func() { c.must(os.Truncate(c.segmentsOf(0, "plain")[0], 0)) }) // As a host crash does
	c.awaitBackup(2)

	c.whileStopped(func() { c.replaceVolume(0) })
	c.awaitBackup(2)

	c.stopAll()
	c.start(0)
	c.startRecovery(1000, 0)
	c.finishRecovery(1000)
	c.awaitBackup(2)
	c.expect("orders", 0, 150)
}

func TestFollowerOnAnOldVolumeCatchesUpAndUploads(t *testing.T) {
	t.Parallel()
	c := prepareTiered(t, 2, withBackup).run()
	c.createOn("plain", 0)
	revert := c.snapshot(0)
	c.fill(c.producer(), "plain", 0, 50)
	c.awaitBackup(1)
	c.must(c.reassign(c.client(), "plain", 0, 1))
	c.moved("plain", 0, 1)
	c.mustStop(0)
	revert()
	c.start(0)
	c.waitReady(0)
	c.must(c.reassign(c.client(), "plain", 0))
	c.awaitBackup(1)
	c.expect("plain", 0, 50)
}
