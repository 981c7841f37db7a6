// Command upgrade follows docs/upgrading.md on a local cluster that an older build created, under an acks=all producer
// and a consumer. It can also roll the cluster back. Run it with make upgrade-test.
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

	"github.com/highwater-io/highwater/internal/testkit/testscale"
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
	old, new          build
	secured, rollback bool
	transactional     bool // the old build creates clusters with transactions enabled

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
	flag.BoolVar(&u.rollback, "rollback", false, "roll back after the upgrade, and upgrade again")
	flag.BoolVar(&u.transactional, "transactional", false, "use transactions from the start")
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
		change{u, &u.old, &u.new, "6s"}.steps("upgrade"),
		only(u.rollback, step{"use a queue", u.resumeQueue}),
		only(u.rollback, change{u, &u.new, &u.old, "5s"}.steps("rollback")...),
		// The new version must not trust state that it left behind and that the old version did not maintain.
		only(u.rollback, change{u, &u.old, &u.new, "6s"}.steps("second upgrade")...),
		[]step{{"resume the groups", u.resumeGroups}},
		only(!u.transactional,
			step{"enable transactions", u.enableTransactions},
			step{"attempt a rollback with transactions", u.attemptRollback}),
		[]step{
			{"resume the queue", u.resumeQueue},
			{"verify the produced records", u.verifyProduced},
			{"hibernate and wake", u.hibernate},
			{"edit a stored Partition", u.editStored},
		},
		only(u.secured, step{"delete a stored User", u.deleteUser}),
		[]step{{"delete the stored objects", u.deleteStored}},
	)
}

func (c change) steps(name string) []step {
	gainsTransactions := c.to == &c.new && !c.transactional
	steps := slices.Concat(
		[]step{
			{"apply the CRDs and RBAC", c.applyManifests},
			{"replace the operator", c.replaceOperator},
			{"restart nodes under the other operator", c.restartNodes},
		},
		only(gainsTransactions, step{"request transactions too early", c.requestTransactionsEarly}),
		[]step{
			{"replace the nodes", c.replaceNodes},
			{"verify mutual TLS among the nodes", c.verifyPeerTLS},
			{"verify the archive on every broker", c.verifyArchive},
			{"consume through the groups", c.resumeGroups},
		},
		only(c.transactional, step{"write and verify transactions", c.extendLedger}),
		only(gainsTransactions, step{"verify that transactions are rejected", c.verifyTransactionsRejected}),
		only(c.secured, step{"verify the Users' access", c.verifyAccess}, step{"verify and write the compacted Topic", c.writeCompacted}),
	)
	for i := range steps {
		steps[i].name = name + ": " + steps[i].name
	}
	return steps
}

func (u *upgrade) run(ctx context.Context, _ *devcluster.Proof) error {
	ctx, cancel := context.WithTimeout(ctx, testscale.Duration(runTimeout))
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
