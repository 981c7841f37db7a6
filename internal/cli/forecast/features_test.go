package forecast

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/quorum/inmemory"
	"github.com/highwater-io/highwater/pkg/share"
)

func enableTransactions(s *spec) {
	s.Transactions = &hwv1alpha1.TransactionsSpec{Version: new(int32(2)), MaxTimeout: new(hwv1alpha1.Duration("1h"))}
}

// commit changes the fixture's metadata without the controller's checks.
func (f *fixture) commit(record metadata.Record) {
	f.Helper()
	c := f.last.kafka.controller
	metadata.Pinned.Stamp(record)
	delta := metadata.NewDelta(c.Image())
	if err := delta.Replay(record); err != nil {
		f.Fatal(err)
	}
	offset, epoch := c.Image().Position()
	next, err := inmemory.Activate(delta.Image(offset+1, epoch), c.Config())
	if err != nil {
		f.Fatal(err)
	}
	*c = *next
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
}

func TestEnablingTransactionsRestartsNothing(t *testing.T) {
	f := withoutTransactions(t)
	f.expect(f.plan(f.spec(enableTransactions)), "1 UpdateConfigMap logs-nodes: the nodes' configuration", "1 UpdateFeatures transaction.version: from 0 to 2")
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

			plan = f.plan(f.spec(func(s *spec) { enableTransactions(s); s.Hibernate = false }))
			f.expect(plan, "1 UpdateConfigMap logs-nodes: the nodes' configuration",
				"1 AddPod logs-0: broker", "1 AddPod logs-1: broker", "1 AddPod logs-1000: voter", "1 AddPod logs-1001: voter", "1 AddPod logs-1002: voter",
				"2 UpdateFeatures transaction.version: from 0 to 2")
		})
	}
}

// upgradedFrom returns a cluster at a level of the format, whose broker 1 reports only one feature.
func upgradedFrom(t *testing.T, level int16, feature metadata.SupportedFeature) *fixture {
	f := newFixture(t, newReplicaSet(2))
	f.commit(&metadata.FeatureLevelRecord{Name: metadata.FeatureFormat, FeatureLevel: level})
	f.last.replicaSet().Status.Format = &hwv1alpha1.FormatStatus{Version: int32(max(level, 4))}
	broker, _ := f.last.kafka.controller.Image().Broker(1)
	f.commit(&metadata.RegisterBrokerRecord{
		BrokerID: 1, BrokerEpoch: broker.Epoch, LogDirs: broker.LogDirs, Features: []metadata.SupportedFeature{feature},
	})
	return f
}

var previousRelease = metadata.SupportedFeature{Name: metadata.FeatureFormat, MaxSupportedVersion: 5}

func finalizing(prevented string) []Notice {
	return []Notice{{
		Object: "ReplicaSet/logs", Reason: RollbackPrevented, Message: "this finalizes the upgrade, so the nodes cannot return to release " + prevented,
	}}
}

func TestFinalizingFollowsTheRollingUpdateAndPreventsARollback(t *testing.T) {
	f := upgradedFrom(t, 5, previousRelease)
	f.equal(0, len(f.plan(f.spec(newImage)).Targets(UpdateFeatures)))
	f.expect(f.plan(f.spec(func(s *spec) { s.FormatVersion = 6 })), "blocked ReplicaSet/logs SpecNotApplied: spec.formatVersion is not in force yet: "+
		"nodes 1 run a release before 0.6.0; upgrade spec.image, or remove the field")

	plan := f.plan(f.spec(func(s *spec) { s.FormatVersion = 6; newImage(s) }))
	f.equal(UpdateFeatures, plan.Steps[len(plan.Steps)-1].Action)
	f.equal(finalizing("0.5.0"), plan.Warnings)
}

func TestAnUpgradeThatWasNeverFinalizedCannotBeRolledBackAfterTheNext(t *testing.T) {
	f := upgradedFrom(t, 0, previousRelease)
	f.equal(finalizing("0.4.0"), f.plan(f.spec(newImage)).Warnings)

	held := f.plan(f.spec(func(s *spec) { s.FormatVersion = 4; newImage(s) }))
	f.equal(0, len(held.Targets(UpdateFeatures)))
	f.equal(true, slices.Contains(held.Assumptions, "the new image has release 0.5.0 or later; the operator checks that before it restarts a pod"))
}

func TestAFinalizedClusterChecksANewImage(t *testing.T) {
	f := newFixture(t, newReplicaSet(2))
	f.equal(true, slices.Contains(f.plan(f.spec(newImage)).Assumptions,
		"the new image has release 0.6.0 or later; the operator checks that before it restarts a pod"))
}

func TestAnOlderClusterIsNotRolled(t *testing.T) {
	f := upgradedFrom(t, 0, metadata.SupportedFeature{Name: share.Feature, MaxSupportedVersion: 1})
	plan := f.plan(f.spec(newImage))
	f.equal(0, len(plan.Steps))
	f.equal(hwv1alpha1.ReasonFullRestartRequired, plan.Blockers[0].Reason)
}

func TestHostRangesNeedNoRestart(t *testing.T) {
	rs := newReplicaSet(2)
	rs.Spec.TLS, rs.Spec.Authorization = &hwv1alpha1.TLSSpec{}, &hwv1alpha1.AuthorizationSpec{}
	f := newFixture(t, rs)
	f.commit(&metadata.FeatureLevelRecord{Name: share.Feature})
	enable := func(s *spec) { s.Authorization.HostRanges = true }
	f.expect(f.plan(f.spec(enable)), "1 UpdateFeatures highwater.acl.version: from 0 to 1")
}

func TestQueuesAreOnByDefaultAndSwitchWithoutARestart(t *testing.T) {
	set := func(enabled bool) func(*spec) {
		return func(s *spec) { s.Queues = &hwv1alpha1.QueuesSpec{Enabled: enabled} }
	}
	f := newFixture(t, newReplicaSet(2))
	f.expect(f.plan(f.spec(set(true))))

	rollback := f.plan(f.spec(func(s *spec) { set(false)(s); newImage(s) }))
	f.equal(UpdateFeatures, rollback.Steps[0].Action)

	f.expect(f.plan(f.spec(set(false))), "1 UpdateFeatures highwater.share.version: from 1 to 0")
	f.apply(f.spec(set(false)))
	f.expect(f.plan(f.spec(func(s *spec) { s.Queues = nil })))
	plan := f.plan(f.spec(set(true)))
	f.expect(plan, "1 UpdateFeatures highwater.share.version: from 0 to 1")
}
