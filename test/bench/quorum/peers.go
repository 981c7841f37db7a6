package quorum

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/highwater-io/highwater/internal/procs"
	"github.com/highwater-io/highwater/internal/testkit/benchmark"
	"github.com/highwater-io/highwater/internal/testkit/imagetest"
	"github.com/highwater-io/highwater/internal/testkit/program"
	"github.com/highwater-io/highwater/test/nodes"
)

// maxLatencyRatio bounds the median commit's latency relative to etcd's, as the median of the rounds. It has been met
// with every number of clients, so exceeding it is a regression.
const maxLatencyRatio = 1.25

// system is one of the two that take turns.
type system struct {
	name      string
	processes []*procs.Process
	run       func(context.Context, benchmark.Load) (benchmark.LoadResult, error)
}

// measured is one round of a system.
type measured struct {
	benchmark.LoadResult
	processor time.Duration // of the three servers, for each operation
}

func (s system) measure(ctx context.Context, settings benchmark.Load) (m measured, err error) {
	before, err := processorTime(s.processes)
	if err != nil {
		return m, err
	}
	if m.LoadResult, err = s.run(ctx, settings); err != nil {
		return m, err
	}
	after, err := processorTime(s.processes)
	// The warm-up's operations are not counted, and took as long each.
	share := settings.For.Seconds() / (settings.For + settings.Warmup).Seconds()
	m.processor = time.Duration(float64(after-before) * share / float64(m.Operations))
	return m, err
}

// comparePeers has three voters of ours and three members of etcd take turns on this machine and disk.
func (b *bench) comparePeers(ctx context.Context) error {
	program.Logf("commits beside etcd: three voters, three members, on the same disk, in turns")
	dir := filepath.Join(b.dir, "peers")
	cluster, err := nodes.New(b.bin, dir, 1, 2, 3)
	if err != nil {
		return err
	}
	defer cluster.Stop()
	if err := cluster.Configure(""); err != nil {
		return err
	}
	if err := cluster.StartVoters(); err != nil {
		return err
	}
	quorum, err := cluster.AwaitQuorum(ctx, time.Minute)
	if err != nil {
		return err
	}
	shape := imagetest.Shape{Topics: slices.Max(b.clients), Partitions: 1, Brokers: 3}
	brokers, err := register(ctx, cluster, shape)
	if err != nil {
		return err
	}
	defer brokers.stop()
	if _, err := create(ctx, quorum.Leader, shape); err != nil {
		return err
	}
	peer, err := startEtcd(ctx, b.etcd, dir)
	if err != nil {
		return err
	}
	defer peer.stop()

	ours := system{name: "Highwater"}
	ours.run = func(ctx context.Context, s benchmark.Load) (benchmark.LoadResult, error) {
		return loadController(ctx, s, quorum.Leader)
	}
	for _, n := range cluster.Voters {
		ours.processes = append(ours.processes, n.Process)
	}
	etcds := system{name: "etcd", processes: peer.members}
	etcds.run = func(ctx context.Context, s benchmark.Load) (benchmark.LoadResult, error) {
		return runLoad(ctx, s, b.etcdload, "-endpoint="+peer.urls[peer.leader])
	}
	table := &benchmark.Table{Columns: []string{"Clients", "Commits/s", "etcd", "Ratio", "p50", "etcd", "Ratio", "p99", "etcd", "Ratio", "Server CPU per commit", "etcd", "Ratio"}}
	for _, clients := range b.clients {
		settings := benchmark.Load{Clients: clients, Warmup: 500 * time.Millisecond, For: b.round}
		samples, err := benchmark.InTurns(b.rounds, []system{ours, etcds}, func(round int, s system) (measured, error) {
			m, err := s.measure(ctx, settings)
			program.Logf("%3d clients, round %d, %s: %.0f/s, p50 %s", clients, round+1, s.name, m.PerSecond(), short(m.P50))
			return m, err
		})
		if err != nil {
			return err
		}
		b.addRow(table, clients, samples[0], samples[1])
	}
	now, err := cluster.Quorum(ctx)
	if err != nil {
		return err
	}
	b.failures.Check(now.Leader == quorum.Leader && now.Epoch == quorum.Epoch,
		"the quorum's leader changed under the load: epoch %d, now %d", quorum.Epoch, now.Epoch)
	leader := peer.leader
	if err := peer.findLeader(ctx); err != nil {
		return err
	}
	if peer.leader != leader {
		return errors.New("etcd's leader changed under the load, so that its clients were no longer beside it: what was measured compares nothing")
	}
	fmt.Fprintf(&b.text, "Commits compared with etcd %s, medians of %d rounds of %v in turns:\n\n%s", peer.version, b.rounds, b.round, table)
	return nil
}

// addRow adds what the rounds with so many clients gave, and checks it.
func (b *bench) addRow(table *benchmark.Table, clients int, ours, etcds []measured) {
	cells := []string{strconv.Itoa(clients)}
	ratio := func(value func(measured) float64, show func(float64) string) float64 {
		a, e := benchmark.Each(ours, value), benchmark.Each(etcds, value)
		r := benchmark.Median(benchmark.Ratios(a, e))
		cells = append(cells, show(benchmark.Median(a)), show(benchmark.Median(e)), fmt.Sprintf("%.2f", r))
		return r
	}
	duration := func(f float64) string { return short(time.Duration(f)) }
	ratio(func(m measured) float64 { return m.PerSecond() }, func(f float64) string { return fmt.Sprintf("%.0f", f) })
	latency := ratio(func(m measured) float64 { return float64(m.P50) }, duration)
	ratio(func(m measured) float64 { return float64(m.P99) }, duration)
	ratio(func(m measured) float64 { return float64(m.processor) }, duration)
	table.Add(cells...)
	b.failures.Check(latency <= maxLatencyRatio,
		"%d clients: the median commit takes %.2f times etcd's, above %.2f", clients, latency, maxLatencyRatio)
}

// short shows a duration with three digits.
func short(d time.Duration) string {
	for unit := time.Nanosecond; ; unit *= 10 {
		if d < 1000*unit {
			return d.Round(unit).String()
		}
	}
}
