package node

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// runAsStandby starts a prepared cluster whose Mirror can copy orders from a source.
func (c *tieredCluster) runAsStandby(source *tieredCluster) *mirroredCluster {
	c.t.Helper()
	c.shared.ClusterID[0]++
	content, err := json.Marshal([]nodeapi.MirrorConfig{{
		Name: "m", Bootstrap: []string{source.nodes[0].config.AdvertisedExternal},
		Topics: nodeapi.Selector{Include: []string{"orders"}},
	}})
	file := filepath.Join(c.dir, "mirrors.json")
	c.must(errors.Join(err, os.WriteFile(file, content, 0o600)))
	for _, n := range c.nodes {
		n.config.MirrorsFile = file
	}
	return &mirroredCluster{testCluster: c.run().testCluster, link: mirrorlink.Link{Mirror: "m"}}
}

// complete enters a state, and returns the report of orders once it is ready for the next one.
func (c *mirroredCluster) complete(state mirrorlink.State) (p nodeapi.MirrorPartition) {
	c.t.Helper()
	c.enter(state)
	c.awaitReport("the end of "+string(state), func(r nodeapi.Mirrors) bool {
		if len(r.Partitions) == 1 {
			p = r.Partitions[0]
		}
		return p.Done && int64(p.LeaderEpoch) >= c.link.Serial
	})
	return p
}

func TestMissingHeadIsReportedAndCopiedAgainIntoEveryReplicaAndTheBucket(t *testing.T) {
	t.Parallel()
	for _, tiered := range []string{"false", "true"} {
		t.Run("tiered="+tiered, func(t *testing.T) {
			t.Parallel()
			source := prepareTiered(t, 1, nil).run()
			source.createOn("orders", 0)
			source.fill(source.producer(), "orders", 0, 600)
			c := prepareTiered(t, 2, withBackup)
			m := c.runAsStandby(source)
			c.createWithConfigs("orders", []int32{0, 1},
				"remote.storage.enable", tiered, "segment.bytes", "1048576", "retention.bytes", "1", "min.insync.replicas", "1")
			m.complete(mirrorlink.Seeding)
			m.link.PromotedAtMs = time.Now().UnixMilli()
			m.enter(mirrorlink.Promoted)
			c.expect("orders", 0, 600)
			admin := kadm.NewClient(c.client())
			c.eventually("the deletion of the head", func() error {
				r, err := admin.DeleteRecords(t.Context(), kadm.OffsetsList{{Topic: "orders", At: 250}}.Offsets())
				return errors.Join(err, r.Error())
			})
			c.awaitBackup(1)

			reported := m.complete(mirrorlink.Checking).MissingHead
			c.wantMetric(0, `highwater_mirror_stopped_partitions{mirror="m",reason="RecordsMissing"}`, 1)
			var verified nodeapi.MirrorVerification
			_, body := c.probe(0, nodeapi.MirrorVerifyPath+"?topic=orders&index=0&from=0")
			c.must(json.Unmarshal([]byte(body), &verified))
			for _, got := range []*nodeapi.OffsetRange{reported, verified.MissingHead} {
				if got == nil || *got != (nodeapi.OffsetRange{To: 250}) {
					t.Fatalf("the report has the missing offsets %v, and the verification is %s", reported, body)
				}
			}

			m.complete(mirrorlink.Discarding)
			if missing := m.complete(mirrorlink.Seeding).MissingHead; missing != nil {
				t.Fatalf("the offsets %v are missing after the resync", missing)
			}
			if tiered == "true" {
				c.awaitEvicted(1, 0, 1)
			}
			c.awaitBackup(1)
			c.expect("orders", 0, 600)
			c.inSync("orders", 2)
			c.mustStop(0)
			c.expect("orders", 0, 600)
			c.stopAll()
			c.restored(2, 1).expect("orders", 0, 600)
		})
	}
}

func TestCopyWhoseBucketLostEvictedRecordsIsReportedAndCopiedAgain(t *testing.T) {
	t.Parallel()
	source := prepareTiered(t, 1, nil).run()
	source.createOn("orders", 0)
	source.fill(source.producer(), "orders", 0, 600)
	c := prepareTiered(t, 1, nil)
	m := c.runAsStandby(source)
	c.createTiered(0)
	m.complete(mirrorlink.Seeding)
	c.awaitEvicted(1, 0)
	c.must(os.Remove(c.objects(c.topicID("orders"))[0]))
	c.probe(0, nodeapi.MirrorVerifyPath+"?topic=orders&index=0&from=0") // A failed read starts a sweep.
	m.awaitReport("the loss", func(r nodeapi.Mirrors) bool {
		return len(r.Partitions) == 1 && r.Partitions[0].MissingHead != nil
	})
	m.complete(mirrorlink.Discarding)
	if missing := m.complete(mirrorlink.Seeding).MissingHead; missing != nil {
		t.Fatalf("the offsets %v are missing after the resync", missing)
	}
	c.expect("orders", 0, 600)
}
