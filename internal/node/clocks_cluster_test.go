package node

import (
	"math"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/pkg/clustertime"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/deletedtopic"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
)

const (
	clockErrorMetric = "highwater_clock_error_seconds"
	beyondGrace      = 25 * time.Hour
)

// newClockCluster starts the quorum leader 1000 and the brokers 0 and 1, whose clocks can be set.
func newClockCluster(t *testing.T) undoCluster {
	t.Helper()
	c := emptyCluster(t)
	c.prepare(1, 2)
	for id, n := range c.nodes {
		n.config.ClockOffsetFile = filepath.Join(c.dir, "clock-"+strconv.Itoa(int(id)))
	}
	c.startAll()
	c.waitReady(1000, 0, 1)
	c.awaitClockError(0, 1000, 0, 1)
	return asUndoCluster(c)
}

func (c *testCluster) setClock(ahead time.Duration, ids ...ident.NodeID) {
	c.t.Helper()
	for _, id := range ids {
		c.must(os.WriteFile(c.nodes[id].config.ClockOffsetFile, []byte(ahead.String()), 0o600))
	}
}

func (c *testCluster) awaitClockError(want time.Duration, ids ...ident.NodeID) {
	c.t.Helper()
	for _, id := range ids {
		c.waitMetric(id, clockErrorMetric, func(s float64) bool { return math.Abs(s-want.Seconds()) < clustertime.Tolerance.Seconds() })
	}
}

func (c undoCluster) awaitForgotten(deleted deletedtopic.Topic) {
	c.t.Helper()
	c.eventually(deleted.Name+" is no longer kept", wait.True(func() bool { return !deletedtopic.Has(c.metadata.Image(), deleted.ID) }))
}

// awaitExpiryCheck returns once the controller has checked all grace periods, which it does when it applies an erasure.
func (c undoCluster) awaitExpiryCheck() {
	c.t.Helper()
	var witness deletedtopic.Topic
	// A leader that has read only one other clock stamps a deletion with the later of the 2.
	c.eventually("a deletion has the true time", wait.True(func() bool {
		c.createOn("witness", 0)
		witness = c.delete("witness")
		return time.Until(time.UnixMilli(witness.DeletedAtMs)) < clustertime.Tolerance
	}))
	erasure := marks.Backup{Erasures: []marks.Erasure{{Topic: "witness", BeforeMs: witness.DeletedAtMs}}}
	c.alterRecords(erasure.ChangesFrom(marks.Backup{}).Request())
	c.awaitForgotten(witness)
}

func TestQuorumLeaderWhoseClockIsAheadEndsNoGracePeriod(t *testing.T) {
	t.Parallel()
	c := newClockCluster(t)
	c.createOn("orders", 0, 1)
	c.produce(c.client(), "orders", 0, 100)
	deleted := c.delete("orders", 0, 1)

	c.setClock(beyondGrace, 1000)
	c.awaitClockError(beyondGrace, 1000)
	c.awaitExpiryCheck()
	if got := c.facts(1000).Clock.Message; !strings.Contains(got, "node 1000 differs") || c.facts(0).Clock.Message != "" {
		t.Errorf("the leader reports %q, and a broker %+v", got, c.facts(0).Clock)
	}
	c.setClock(0, 1000)
	c.eventually("the problem ends", wait.True(func() bool { return c.facts(1000).Clock.Message == "" }))
	c.undo(deleted, "orders", nil)
	c.consume("orders", 100)

	deleted = c.delete("orders", 0, 1)
	c.setClock(beyondGrace, 1000, 0, 1)
	c.awaitForgotten(deleted)
}

func TestQuorumLeaderThatStartsAloneWithAWrongClockWaitsForAnother(t *testing.T) {
	t.Parallel()
	c := newClockCluster(t)
	c.createOn("orders", 0, 1)
	c.produce(c.client(), "orders", 0, 10)
	deleted := c.delete("orders", 0, 1)
	c.mustStop(0, 1)
	c.mustStop(1000)

	c.setClock(beyondGrace, 1000)
	c.start(1000)
	c.waitReady(1000)
	c.waitMetric(1000, clockErrorMetric, func(s float64) bool { return math.IsInf(s, 1) })
	c.start(0)
	c.start(1)
	c.waitReady(0, 1)
	c.awaitClockError(beyondGrace, 1000)
	c.awaitExpiryCheck()
	c.undo(deleted, "orders", nil)
	c.consume("orders", 10)
}

func TestClockThatIsBehindStampsNothingEarly(t *testing.T) {
	t.Parallel()
	c := newClockCluster(t)
	c.createWithConfigs("orders", []int32{0}, "message.timestamp.type", "LogAppendTime")
	earliest := time.Now().Add(-clustertime.Tolerance)

	c.setClock(-beyondGrace, 0)
	c.awaitClockError(beyondGrace, 0)
	c.produce(c.client(), "orders", 0, 1)
	records := c.client(kgo.ConsumeTopics("orders")).PollRecords(c.patience(), 1).Records()
	if len(records) != 1 || records[0].Timestamp.Before(earliest) {
		t.Errorf("got the records %+v, want 1 after %s", records, earliest)
	}
	c.setClock(0, 0)
	c.awaitClockError(0, 0)

	c.setClock(-beyondGrace, 1000)
	c.awaitClockError(beyondGrace, 1000)
	if deleted := c.delete("orders", 0); deleted.DeletedAtMs < earliest.UnixMilli() {
		t.Errorf("the deletion is dated %s, before %s", deleted.DeletedAt(), earliest)
	}
}

func TestOnlyNodeConfirmsItsOwnClock(t *testing.T) {
	t.Parallel()
	c := newCombinedCluster(t, 1)
	c.waitReady(0)
	c.awaitClockError(0, 0)
}
