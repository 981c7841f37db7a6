package forecast

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/share"
)

var rollbackPrevented = []Notice{{
	Object: "ReplicaSet/logs", Reason: RollbackPrevented, Message: "transaction.version cannot be lowered again, so the nodes cannot return to a release without it",
}}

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
	f.commit(&metadata.FeatureLevelRecord{Name: share.Feature})
	return f
}

func TestANewClusterHasTransactions(t *testing.T) {
	f := newFixture(t, newReplicaSet(2))
	f.expect(f.plan(f.spec(enableTransactions)), "1 UpdateConfigMap logs-nodes: the nodes' configuration")
	f.equal(true, slices.Contains(f.plan(f.spec(newImage)).Assumptions, "the new image supports transactions; otherwise the rolling update stalls"))
}

func TestEnablingTransactionsRestartsNothingAndPreventsARollback(t *testing.T) {
	f := withoutTransactions(t)
	plan := f.plan(f.spec(enableTransactions))
	f.expect(plan, "1 UpdateFeatures transaction.version: from 0 to 2", "2 UpdateConfigMap logs-nodes: the nodes' configuration")
	f.equal(rollbackPrevented, plan.Warnings)
}

func TestAHibernatedClusterEnablesTransactionsWhenItWakes(t *testing.T) {
	for name, stored := range map[string]*hwv1alpha1.TransactionsStatus{"at level 0": {}, "hibernated by an earlier operator": nil} {
		t.Run(name, func(t *testing.T) {
			f := withoutTransactions(t)
			config := get[*corev1.ConfigMap](f.last.api.store, "logs-nodes")
			f.apply(f.spec(func(s *spec) { s.Hibernate = true }))
			f.last.api.load(config) // The fixture keeps only the objects that the last simulation has read.
			f.last.replicaSet().Status.Transactions = stored
			plan := f.plan(f.spec(enableTransactions))
			f.expect(plan)
			f.equal(rollbackPrevented, plan.Warnings)

			plan = f.plan(f.spec(func(s *spec) { enableTransactions(s); s.Hibernate = false }))
			f.expect(plan,
				"1 AddPod logs-0: broker", "1 AddPod logs-1: broker", "1 AddPod logs-1000: voter", "1 AddPod logs-1001: voter", "1 AddPod logs-1002: voter",
				"2 UpdateFeatures transaction.version: from 0 to 2", "3 UpdateConfigMap logs-nodes: the nodes' configuration")
			f.equal(rollbackPrevented, plan.Warnings)
		})
	}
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

func TestHostRangesNeedNoRestartButEveryNodesSupport(t *testing.T) {
	rs := newReplicaSet(2)
	rs.Spec.TLS, rs.Spec.Authorization = &hwv1alpha1.TLSSpec{}, &hwv1alpha1.AuthorizationSpec{}
	f := newFixture(t, rs)
	f.commit(&metadata.FeatureLevelRecord{Name: share.Feature})
	enable := func(s *spec) { s.Authorization.HostRanges = true }
	f.expect(f.plan(f.spec(enable)), "1 UpdateFeatures highwater.acl.version: from 0 to 1")

	broker, _ := f.last.kafka.controller.image.Broker(1)
	f.commit(&metadata.RegisterBrokerRecord{
		BrokerID: 1, BrokerEpoch: broker.Epoch, LogDirs: broker.LogDirs,
		Features: []metadata.SupportedFeature{{Name: metadata.FeatureTransaction, MaxSupportedVersion: 2}},
	})
	f.expect(f.plan(f.spec(enable)), "blocked ReplicaSet/logs SpecNotApplied: spec.authorization.hostRanges is not in force yet: "+
		"nodes 1 run a release that does not support it; upgrade spec.image, or remove the field")
}

func TestQueuesAreOnByDefaultAndSwitchWithoutARestart(t *testing.T) {
	set := func(enabled bool) func(*spec) {
		return func(s *spec) { s.Queues = &hwv1alpha1.QueuesSpec{Enabled: enabled} }
	}
	const assumption = "the new image supports queues; otherwise the rolling update stalls"
	f := newFixture(t, newReplicaSet(2))
	f.expect(f.plan(f.spec(set(true))))
	f.equal(true, slices.Contains(f.plan(f.spec(newImage)).Assumptions, assumption))

	rollback := f.plan(f.spec(func(s *spec) { set(false)(s); newImage(s) }))
	f.equal(UpdateFeatures, rollback.Steps[0].Action)
	f.equal(false, slices.Contains(rollback.Assumptions, assumption))

	f.expect(f.plan(f.spec(set(false))), "1 UpdateFeatures highwater.share.version: from 1 to 0")
	f.apply(f.spec(set(false)))
	f.expect(f.plan(f.spec(func(s *spec) { s.Queues = nil })))
	plan := f.plan(f.spec(set(true)))
	f.expect(plan, "1 UpdateFeatures highwater.share.version: from 0 to 1")
	f.equal(RollbackPrevented, plan.Warnings[0].Reason)
}
