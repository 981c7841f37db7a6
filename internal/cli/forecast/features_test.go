package forecast

import (
	"slices"
	"testing"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func enableTransactions(s *spec) {
	s.Transactions = &hwv1alpha1.TransactionsSpec{Version: new(int32(2)), MaxTimeout: new(hwv1alpha1.Duration("1h"))}
}

// commit changes the fixture's metadata without the controller's checks.
func (f *fixture) commit(record metadata.Record) {
	f.Helper()
	c := f.last.kafka.controller
	metadata.Pinned.Stamp(record)
	delta := metadata.NewDelta(c.image)
	if err := delta.Replay(record); err != nil {
		f.Fatal(err)
	}
	offset, epoch := c.image.Position()
	c.image = delta.Image(offset+1, epoch)
}

// withoutTransactions returns a cluster that an earlier release created.
func withoutTransactions(t *testing.T) *fixture {
	f := newFixture(t, newReplicaSet(2))
	f.commit(&metadata.FeatureLevelRecord{Name: metadata.FeatureTransaction})
	return f
}

func TestANewClusterHasTransactions(t *testing.T) {
	f := newFixture(t, newReplicaSet(2))
	f.expect(f.plan(f.spec(enableTransactions)), "1 UpdateConfigMap logs-nodes: the nodes' configuration")
	f.equal(true, slices.Contains(f.plan(f.spec(newImage)).Assumptions, "the new image supports transaction.version 2; otherwise the rolling update stalls"))
}

func TestEnablingTransactionsRestartsNothingAndPreventsARollback(t *testing.T) {
	f := withoutTransactions(t)
	plan := f.plan(f.spec(enableTransactions))
	f.expect(plan, "1 UpdateFeatures transaction.version: from 0 to 2", "2 UpdateConfigMap logs-nodes: the nodes' configuration")
	f.equal([]Notice{{
		Object: "ReplicaSet/logs", Reason: RollbackPrevented, Message: "transaction.version cannot be lowered again, so the nodes cannot return to a release without it",
	}}, plan.Warnings)
}

func TestTransactionsAreEnabledOnlyAfterOldBrokersAreReplaced(t *testing.T) {
	f := withoutTransactions(t)
	broker, _ := f.last.kafka.controller.image.Broker(1)
	f.commit(&metadata.RegisterBrokerRecord{BrokerID: 1, BrokerEpoch: broker.Epoch, LogDirs: broker.LogDirs})
	f.expect(f.plan(f.spec(enableTransactions)), "blocked ReplicaSet/logs SpecNotApplied: spec.transactions.version is 2, but 0 is still in force: "+
		"nodes 1 run a release that does not support it; upgrade spec.image, or remove the field")

	var actions []Action
	for _, step := range f.plan(f.spec(func(s *spec) { enableTransactions(s); newImage(s) })).Steps {
		actions = append(actions, step.Action)
	}
	f.equal([]Action{RestartPod, UpdateFeatures, UpdateConfigMap}, slices.Compact(actions))
}
