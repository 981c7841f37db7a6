// Command upgrade follows docs/upgrading.md on a local cluster that an older build created, under an acks=all producer
// and a consumer. It either stops and starts the nodes, or rolls them forward, back and forward again. Run it with make upgrade-test.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/test/devcluster"
	"github.com/highwater-io/highwater/test/workload"
)

const (
	waitTimeout = 2 * time.Minute
	runTimeout  = 30 * time.Minute
)

// The ReplicaSet in test/upgrade/cluster has these nodes.
var (
	voters  = []int32{1000, 1001, 1002}
	brokers = []int32{0, 1, 2}
)

type upgrade struct {
	*devcluster.Proof
	old, new         build
	secured, rolling bool
	transactional    bool // the old build creates clusters with transactions enabled
	queues           bool // the old build has queues
	unfinalized      bool // the baseline has spec.formatVersion: 4
	previous         bool // the old build can run together with the new one

	// fractional is set if the baseline has stored a Partition that later releases reject.
	fractional bool

	producer  *workload.Producer
	consumer  *workload.Consumer
	access    access
	committed int64                              // the offset in the archive at which the groups must resume
	accepted  int64                              // the same for the queue
	compacted [compactedPartitions][]*kgo.Record // the records written at or above each log start
	ledger    []string                           // the values that transactions have committed
	rounds    int                                // calls of writeCompacted
}

func main() {
	u := &upgrade{new: build{config: "config"}}
	flag.StringVar(&u.old.bin, "old-bin", "", "directory with the binaries to upgrade from; -bin must be a scratch copy of it")
	flag.StringVar(&u.old.config, "old-config", "", "config directory of the version to roll back to")
	flag.StringVar(&u.new.bin, "new-bin", "bin", "directory with the binaries to upgrade to")
	flag.BoolVar(&u.secured, "secured", false, "use Users, a Topic and groups from the start; requires -samples test/upgrade/secured")
	flag.BoolVar(&u.previous, "previous", false, "the old build is the previous release, or later")
	flag.BoolVar(&u.rolling, "rolling", false, "upgrade and roll back without a stop; requires -previous")
	flag.BoolVar(&u.transactional, "transactional", false, "use transactions from the start")
	flag.BoolVar(&u.queues, "queues", false, "use a queue from the start")
	flag.BoolVar(&u.unfinalized, "unfinalized", false, "the samples have spec.formatVersion: 4; requires -rolling")
	u.Proof = &devcluster.Proof{Name: "upgrade", Samples: "test/upgrade/cluster", Ready: u.readVersions, Run: u.run}
	u.Main()
}

type step struct {
	name string
	run  func(context.Context) error
}

// only returns the steps if the condition holds.
func only(condition bool, steps ...step) []step {
	if condition {
		return steps
	}
	return nil
}

func (u *upgrade) steps() []step {
	return slices.Concat(
		[]step{{"check the baseline cluster", u.checkBaseline}},
		only(u.secured, step{"record the Users' access", u.recordAccess}),
		[]step{{"write the archive", u.writeArchive}, {"start the producer and the consumer", u.startClients}},
		only(u.secured, step{"start the groups", u.resumeGroups}, step{"write the compacted Topic", u.writeCompacted}),
		only(u.transactional, step{"write transactions", u.enableTransactions}),
		only(u.queues, step{"use a queue", u.resumeQueue}),
		[]step{u.operatorStep("upgrade the operator", &u.new, "6s")},
		only(u.rolling, u.rollingSteps()...),
		only(!u.previous, step{"attempt a rolling update", u.attemptRoll}),
		// All brokers get new addresses, which a running client could find only through DNS.
		only(!u.rolling, step{"stop the clients", u.stopClients}, step{"stop the nodes, and start them on the new release", u.stopAndStart}),
		u.checks("upgraded", &u.new),
		only(!u.transactional,
			step{"verify that transactions are rejected", u.verifyTransactionsRejected}, step{"enable transactions", u.enableTransactions}),
		[]step{{"finalize the upgrade", u.finalize}},
		only(u.rolling, step{"attempt a rollback", u.attemptRollback}, step{"stop the clients", u.stopClients}),
		only(!u.rolling, step{"verify the produced records", u.verifyProduced}),
		[]step{{"resume the queue", u.resumeQueue}, {"edit a stored Partition", u.editStored}},
		only(u.secured, step{"delete a stored User", u.deleteUser}),
		[]step{{"delete the stored objects", u.deleteStored}},
	)
}

// rollingSteps ends with a second upgrade, because the new release must not trust state that it left behind and that the
// old one did not maintain.
func (u *upgrade) rollingSteps() []step {
	return slices.Concat(
		[]step{{"restart old nodes under the new operator", u.restartOldNodes}, u.nodesStep("upgrade the nodes", &u.new)},
		u.checks("before the rollback", &u.new),
		[]step{u.nodesStep("roll the nodes back", &u.old)},
		u.checks("rolled back", &u.old),
		only(u.unfinalized, step{"finalize the previous upgrade", u.finalizePrevious}),
		[]step{
			u.operatorStep("roll the operator back", &u.old, "5s"),
			u.operatorStep("upgrade the operator again", &u.new, "6s"),
			u.nodesStep("upgrade the nodes again", &u.new),
		},
	)
}

func (u *upgrade) operatorStep(name string, to *build, snapshotInterval string) step {
	return step{name, func(ctx context.Context) error { return u.replaceOperator(ctx, to, snapshotInterval) }}
}

func (u *upgrade) nodesStep(name string, to *build) step {
	return step{name, func(ctx context.Context) error { return u.replaceNodes(ctx, to) }}
}

// checks verifies and extends the data while the nodes run a build and the upgrade is not finalized.
func (u *upgrade) checks(stage string, running *build) []step {
	steps := slices.Concat(
		[]step{
			{"verify status.format", func(ctx context.Context) error { return u.verifyFormat(ctx, running) }},
			{"verify status.version", func(ctx context.Context) error { return u.awaitVersion(ctx, running) }},
			{"verify the archive on every broker", u.verifyArchive},
			{"consume through the groups", u.resumeGroups},
		},
		only(u.queues, step{"consume through the queue", u.resumeQueue}),
		only(u.transactional, step{"write and verify transactions", u.extendLedger}),
		only(u.secured, step{"verify the Users' access", u.verifyAccess}, step{"verify and write the compacted Topic", u.writeCompacted}),
	)
	for i := range steps {
		steps[i].name = stage + ": " + steps[i].name
	}
	return steps
}

func (u *upgrade) run(ctx context.Context, _ *devcluster.Proof) error {
	ctx, cancel := context.WithTimeout(ctx, wait.Scaled(runTimeout))
	defer cancel()
	for _, step := range u.steps() {
		u.Say("%s", step.name)
		if err := step.run(ctx); err != nil {
			return fmt.Errorf("%s: %w", step.name, err)
		}
	}
	return nil
}

// checkBaseline verifies that every process runs the old build and that every node has a metadata snapshot.
func (u *upgrade) checkBaseline(ctx context.Context) error {
	u.Say("  %s -> %s", u.old.version, u.new.version)
	_, err := u.Partition(ctx, "fractional")
	if client.IgnoreNotFound(err) != nil {
		return err
	}
	u.fractional = err == nil
	return u.Eventually(ctx, waitTimeout, func(ctx context.Context) error {
		for _, id := range slices.Concat(voters, brokers) {
			if n, err := u.Metric(ctx, devcluster.SamplePod(id), "highwater_metadata_snapshots"); err != nil || n == 0 {
				return errors.Join(fmt.Errorf("node %d reports no metadata snapshot", id), err)
			}
		}
		return errors.Join(u.operatorRuns(u.old.version), u.nodesRun(ctx, u.old.version, slices.Concat(voters, brokers)...))
	})
}
