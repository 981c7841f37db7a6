package quorum

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
	"github.com/highwater-io/highwater/test/internal/snapshottap"
)

// randomPosition returns a position in the first 90% of the snapshot, whose size may still change slightly.
func (in *install) randomPosition() int64 { return in.random.Int64N(in.snapshotBytes * 9 / 10) }

// awaitGate blocks instead of polling, so that a kill follows the chosen byte immediately.
func (in *install) awaitGate(ctx context.Context, g *snapshottap.Gate) {
	GinkgoHelper()
	ctx, cancel := context.WithTimeout(ctx, fw.Seconds(60))
	defer cancel()
	select {
	case <-g.Reached:
	case <-ctx.Done():
		Fail(fmt.Sprintf("the transfer reached only byte %d of %d", in.transfer().Bytes, g.At))
	}
}

// killPoint is the moment at which the installing node is killed.
type killPoint struct {
	fraction float64       // of the snapshot transferred
	stall    bool          // stop the transfer at that byte
	delay    time.Duration // after a complete transfer
}

func (p killPoint) complete() bool { return p.fraction >= 1 }

func randomKillPoint(random *rand.Rand) killPoint {
	p := killPoint{fraction: min(1, random.Float64()*1.2), stall: random.IntN(2) == 0}
	if delay := time.Duration(random.Int64N(int64(40 * time.Millisecond))); p.complete() {
		p.delay, p.stall = delay, false
	}
	return p
}

func (in *install) gateAt(p killPoint) *snapshottap.Gate {
	if p.complete() {
		return in.tap.AwaitWhole()
	}
	return in.tap.Await(int64(p.fraction*float64(in.snapshotBytes)), p.stall)
}

// killDuringInstall kills the installing node once, and sometimes again during the next download.
func (f *snapshotFixture) killDuringInstall(ctx context.Context, r role) {
	points := []killPoint{randomKillPoint(f.random), randomKillPoint(f.random)}
	if points[0].complete() || f.random.IntN(3) != 0 {
		points = points[:1]
	}
	in := f.fallBehind(ctx, r)
	in.tap.Slow(8_000_000)
	next := in.gateAt(points[0])
	in.start(ctx)
	for i, point := range points {
		in.awaitGate(ctx, next)
		fw.Delay(ctx, point.delay)
		Expect(f.Local.KillProcess(in.pod)).To(ConsistOf(in.pid))
		in.tap.Open()
		if i+1 < len(points) {
			next = in.gateAt(points[i+1])
		}
		f.kills++
		fw.Logf("killed %s at %+v", in.pod, point)
		in.awaitNewProcess(ctx)
	}
	in.verify(ctx, outcome{killed: true})
}
