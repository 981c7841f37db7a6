package node

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// fillingCluster has brokers whose data and metadata share a volume in memory, with the default reserve.
type fillingCluster struct {
	*tieredCluster
	disks map[ident.NodeID]*vfs.Mem
}

// newFillingCluster starts a broker for each volume size.
func newFillingCluster(t *testing.T, mebibytes ...int64) fillingCluster {
	t.Helper()
	return newClusterWithReserve(t, -1, mebibytes...)
}

func newClusterWithReserve(t *testing.T, reserveBytes int64, mebibytes ...int64) fillingCluster {
	t.Helper()
	c := fillingCluster{prepareTiered(t, len(mebibytes), nil), map[ident.NodeID]*vfs.Mem{}}
	for i, size := range mebibytes {
		id := ident.NodeID(i)
		c.disks[id] = vfs.NewMem()
		c.disks[id].SetCapacity(c.volume(id), size<<20)
		c.nodes[id].disk, c.nodes[id].config.MinFreeBytes = c.disks[id], reserveBytes
	}
	c.run()
	return c
}

func (c fillingCluster) volume(id ident.NodeID) string {
	return filepath.Dir(c.nodes[id].config.DataDir)
}

func (c fillingCluster) isFull(id ident.NodeID) bool {
	_, metrics := c.probe(id, "/metrics")
	return strings.Contains(metrics, `highwater_log_dir_offline_reason{reason="DiskFull"} 1`)
}

// fillUntilFull writes 25 records at a time to orders until the brokers are full, and returns the number of records that
// were acknowledged. It uses no producer, so that no write is pending afterwards.
func (c fillingCluster) fillUntilFull(brokers ...ident.NodeID) (records int) {
	c.t.Helper()
	return c.fillKeysUntilFull(func(int) []byte { return nil }, brokers...)
}

func (c fillingCluster) fillKeysUntilFull(key func(int) []byte, brokers ...ident.NodeID) (records int) {
	c.t.Helper()
	client, id := c.client(), c.topicID("orders")
	produce := func() error {
		state, err := c.partition("orders")
		if err != nil || state.Leader < 0 {
			return errors.Join(err, kerr.LeaderNotAvailable)
		}
		// The sequence keeps a batch from being stored twice when its first response is an error.
		b := batch.NewBuilder(0, -1, c.firstMs).Producer(1<<40, 0, int32(records))
		for i := range 25 {
			b.Append(key(records+i), bulkyValue(records+i))
		}
		request := kmsg.NewPtrProduceRequest()
		request.Topics = []kmsg.ProduceRequestTopic{{Topic: "orders", TopicID: id, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: b.Build()}}}}
		response, err := client.Broker(int(state.Leader)).Request(c.t.Context(), request)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(response.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode)
	}
	// The time limit applies to each batch, because the duration of the whole depends on the machine.
	for hasSpace := true; hasSpace; {
		c.eventually("a batch is acknowledged, or the volumes are full", func() error {
			hasSpace = slices.ContainsFunc(brokers, func(id ident.NodeID) bool { return !c.isFull(id) })
			if !hasSpace {
				return nil
			}
			if err := produce(); err != nil {
				return err
			}
			records += 25
			return nil
		})
	}
	return records
}

// awaitRecovery waits until the brokers have space and orders is writable on all of them.
func (c fillingCluster) awaitRecovery() {
	c.t.Helper()
	c.fill(c.producer(), "orders", 0, 10)
	c.waitISR("orders", len(c.disks), anybody)
	for id := range c.disks {
		c.waitReady(id)
		c.eventually(fmt.Sprintf("broker %d has space", id), func() error {
			if c.isFull(id) {
				return errors.New("it is still full")
			}
			return nil
		})
	}
}

func (c fillingCluster) deleteAllRecords() {
	c.t.Helper()
	admin := kadm.NewClient(c.client())
	c.eventually("the records are deleted", func() error {
		var offsets kadm.Offsets
		offsets.AddOffset("orders", 0, -1, -1)
		results, err := admin.DeleteRecords(c.deadline(), offsets)
		return errors.Join(err, results.Error())
	})
}

// Each topic config is set through a full broker, because there is no other.
func TestFullBrokersDeleteRecordsAndRecover(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		segmentBytes string
		free         func(fillingCluster)
	}{
		"retention.bytes":                     {"1048576", func(c fillingCluster) { c.configure("orders", "retention.bytes", "1048576") }},
		"retention.ms":                        {"1048576", func(c fillingCluster) { c.configure("orders", "retention.ms", "60000") }},
		"DeleteRecords":                       {"1048576", fillingCluster.deleteAllRecords},
		"DeleteRecords in the active segment": {"1073741824", fillingCluster.deleteAllRecords},
	} {
		t.Run(name, func(t *testing.T) {
			c := newFillingCluster(t, 8, 8)
			c.createWithConfigs("orders", []int32{0, 1}, "segment.bytes", test.segmentBytes, "min.insync.replicas", "1")
			c.inSync("orders", 2)
			c.fillUntilFull(0, 1)
			c.waitISR("orders", 1, anybody)
			c.expect("orders", 0, 500)
			test.free(c)
			c.awaitRecovery()
		})
	}
}

// The last leader is below min ISR, so its high watermark can stay behind the end of its only segment.
func TestFullBrokersFreeAPartOfOneLargeSegment(t *testing.T) {
	t.Parallel()
	for name, free := range map[string]func(fillingCluster){
		"retention.bytes": func(c fillingCluster) { c.configure("orders", "retention.bytes", "6000000") },
		"retention.ms":    func(c fillingCluster) { c.configure("orders", "retention.ms", "60000") },
		"tiering":         func(c fillingCluster) { c.configure("orders", "remote.storage.enable", "true") },
		"DeleteRecords": func(c fillingCluster) {
			c.eventually("the records are deleted", func() error {
				var offsets kadm.Offsets
				offsets.AddOffset("orders", 0, 800, -1)
				results, err := kadm.NewClient(c.client()).DeleteRecords(c.deadline(), offsets)
				return errors.Join(err, results.Error())
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newClusterWithReserve(t, 2<<20, 16, 16)
			c.createWithConfigs("orders", []int32{0, 1}, "segment.bytes", "1073741824", "min.insync.replicas", "2")
			c.inSync("orders", 2)
			records := c.fillUntilFull(0)
			free(c)
			c.awaitRecovery()
			if name != "retention.ms" {
				c.expect("orders", 850, records-50, kgo.ConsumeResetOffset(kgo.NewOffset().At(850)))
			}
		})
	}
}

func TestFullBrokersCompactAndRecover(t *testing.T) {
	t.Parallel()
	const keys = 250 // their last values exceed the reserve
	c := newClusterWithReserve(t, 2<<20, 16, 16)
	c.createWithConfigs("orders", []int32{0, 1}, "cleanup.policy", "compact", "segment.bytes", "1073741824", "min.insync.replicas", "1")
	c.inSync("orders", 2)
	key := func(i int) []byte { return fmt.Append(nil, i%keys) }
	records := c.fillKeysUntilFull(key, 0)
	c.must(c.producer().ProduceSync(c.deadline(), &kgo.Record{Topic: "orders", Key: []byte("new")}).FirstErr())
	c.awaitFree(0, 8<<20)
	c.waitISR("orders", 2, anybody)
	from := records - keys + 50 // A batch that was not acknowledged may have replaced earlier values.
	c.expect("orders", from, records-50, kgo.ConsumeResetOffset(kgo.NewOffset().At(int64(from))))
}

func TestFullFollowerFollowsTheLogStartOfItsLeader(t *testing.T) {
	t.Parallel()
	c := newFillingCluster(t, 64, 8)
	c.createWithConfigs("orders", []int32{0, 1}, "segment.bytes", "1048576", "min.insync.replicas", "1")
	c.inSync("orders", 2)
	c.fillUntilFull(1)
	c.waitOffline(1, nodeapi.DiskFull)
	c.waitISR("orders", 1, func(id ident.NodeID) bool { return id == 0 })
	c.fill(c.producer(), "orders", 0, 10)

	// The new start lies within the follower's log, so each of its fetches also returns records that it cannot store.
	var offsets kadm.Offsets
	offsets.AddOffset("orders", 0, 600, -1)
	results, err := kadm.NewClient(c.client()).DeleteRecords(c.deadline(), offsets)
	c.must(errors.Join(err, results.Error()))
	c.awaitRecovery()
}

func TestFullLeaderHandsOverToAFollowerWithSpace(t *testing.T) {
	t.Parallel()
	c := newFillingCluster(t, 8, 64)
	c.createWithConfigs("orders", []int32{0, 1}, "min.insync.replicas", "1")
	c.inSync("orders", 2)
	c.must(c.stop(1))
	records := c.fillUntilFull(0)
	c.start(1)
	c.waitISR("orders", 1, func(id ident.NodeID) bool { return id == 1 })
	c.fill(c.producer(), "orders", records, records+10)
	c.expect("orders", 0, records+10)
}

// The last leader is below min ISR, so its high watermark stays behind its log end until the other broker is back.
func TestFullBrokersUploadAndRecoverWhenTheStoreReturns(t *testing.T) {
	t.Parallel()
	c := newFillingCluster(t, 8, 16)
	c.createWithConfigs("orders", []int32{0, 1}, "remote.storage.enable", "true", "min.insync.replicas", "2")
	c.inSync("orders", 2)
	restore := c.cutBucket()
	c.fillUntilFull(0)
	c.waitISR("orders", 1, func(id ident.NodeID) bool { return id == 1 })
	space, err := c.disks[1].Space(c.volume(1))
	c.must(err)
	c.disks[1].SetCapacity(c.volume(1), space.TotalBytes-space.FreeBytes+512<<10) // less than the reserve
	c.eventually("broker 1 is full too", func() error {
		if !c.isFull(1) {
			return errors.New("it still has space")
		}
		return nil
	})
	restore()
	c.awaitRecovery()
	c.expect("orders", 0, 500)
}

func TestBrokerWithoutAnyFreeSpaceLearnsOfDeletionsAndRecovers(t *testing.T) {
	t.Parallel()
	for name, free := range map[string]func(fillingCluster){
		"retention": func(c fillingCluster) { c.configure("old", "retention.bytes", "1") },
		"topic deletion": func(c fillingCluster) {
			_, err := kadm.NewClient(c.client()).DeleteTopic(c.deadline(), "old")
			c.must(err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newFillingCluster(t, 8)
			c.createWithConfigs("old", []int32{0}, "segment.bytes", "1048576")
			c.createOn("orders", 0)
			c.fill(c.producer(), "old", 0, 500)
			c.must(c.stop(0))
			foreign, err := c.disks[0].OpenFile(filepath.Join(c.volume(0), "foreign"), os.O_WRONLY|os.O_CREATE, 0o644)
			c.must(err)
			if _, err := foreign.WriteAt(make([]byte, 8<<20), 0); err == nil {
				t.Fatal("the volume still has space")
			}
			c.start(0)
			c.waitReady(0)
			c.expect("old", 0, 500)
			if !c.isFull(0) {
				t.Fatal("the broker does not report its full disk")
			}
			free(c)
			c.awaitRecovery()
		})
	}
}

func TestDiskPressureEvictsOnlyWhatIsMissing(t *testing.T) {
	t.Parallel()
	const volumeBytes = 16 << 20
	c := prepareTiered(t, 1, nil)
	mem, dir := vfs.NewMem(), c.nodes[0].config.DataDir
	mem.SetCapacity(dir, 4*volumeBytes)
	// The unlinking of dropped segments waits for this.
	unlink := make(chan struct{})
	c.nodes[0].disk = vfs.Inject(mem, func(op, path string) error {
		if op == vfs.OpRemove && strings.HasSuffix(path, ".log.deleted") {
			select {
			case <-unlink:
			case <-t.Context().Done():
			}
		}
		return nil
	})
	c.run()
	c.createWithConfigs("orders", []int32{0}, "remote.storage.enable", "true", "segment.bytes", "1048576")
	c.createWithConfigs("ticks", []int32{0}, "segment.ms", "1")
	producer := c.producer()
	c.fill(producer, "orders", 0, 1350)
	segments := func() (n int) {
		entries, err := mem.ReadDir(filepath.Join(dir, "orders-0"))
		c.must(err)
		for _, e := range entries {
			if filepath.Ext(e.Name()) == ".log" {
				n++
			}
		}
		return n
	}
	before := segments()
	mem.SetCapacity(dir, volumeBytes) // About 0.5 MiB is missing.
	c.eventually("a segment is evicted", func() error {
		if now := segments(); now == before {
			return fmt.Errorf("the replica has %d segments", now)
		}
		return nil
	})
	for i := range 20 { // Each roll has the pressure checked.
		c.fill(producer, "ticks", 2*i, 2*i+1)
	}
	close(unlink)
	c.awaitFree(0, volumeBytes/5)
	if evicted := before - segments(); evicted > 2 {
		t.Errorf("%d of %d segments were evicted", evicted, before)
	}
}
