package forecast

import (
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

const tailBytes = 100

func withBucket(s *spec) {
	s.TieredStorage = &hwv1alpha1.TieredStorageSpec{
		Bucket: hwv1alpha1.Bucket{Provider: hwv1alpha1.ProviderS3, Bucket: "acme", Prefix: "prod"}, Backup: &hwv1alpha1.BackupSpec{},
	}
}

func tiered(p *hwv1alpha1.Partition) *hwv1alpha1.Partition {
	p.Spec.Tiering = &hwv1alpha1.Tiering{}
	return p
}

// newTieredFixture has verified its bucket. It has the tiered topic orders and the untiered topic plain.
func newTieredFixture(t *testing.T) *fixture {
	rs := newReplicaSet(4)
	withBucket(&rs.Spec)
	f := newFixture(t, rs, tiered(pinned("orders", 0, 1, 2)), pinned("plain", 0, 1, 2))
	f.last.replicaSet().Status.Bucket = new(rs.Spec.TieredStorage.Bucket)
	return f
}

// planTiered plans while the leader of orders reports on the bucket, and each of its replicas has the given bytes.
func (f *fixture) planTiered(localBytes int64, objects ...client.Object) *Plan {
	f.Helper()
	in, ref := f.input(objects), cluster.PartitionRef{Topic: "orders"}
	in.Observed.Sizes[ref], in.Observed.Tails = localBytes, map[cluster.PartitionRef]int64{ref: tailBytes}
	in.Observed.Uploads = map[cluster.PartitionRef]nodeapi.TieredPartition{ref: {Tiered: true, UploadedEnd: 9, RemoteBytes: 50_000, PendingBytes: 70}}
	plan, err := Change(f.Context(), in)
	if err != nil {
		f.Fatal(err)
	}
	return plan
}

func (f *fixture) expectText(texts []string, want string) {
	f.Helper()
	if !slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(text, want) }) {
		f.Errorf("%q is missing from %q", want, texts)
	}
}

func TestATopicBecomesTieredOnlyOnceTheQuorumLeaderHasABucket(t *testing.T) {
	f := newFixture(t, newReplicaSet(3), pinned("orders", 0, 1, 2))
	topics := []client.Object{edited(f, "orders", func(p *hwv1alpha1.Partition) { tiered(p) }), tiered(pinned("new", 0, 1, 2))}
	plan := f.plan(topics...)
	f.equal([]Step{}, plan.Steps)
	f.equal(2, len(plan.Blockers))
	for _, blocker := range plan.Blockers {
		f.expectText([]string{blocker.Message}, "needs a bucket")
	}

	plan = f.plan(append(topics, f.spec(withBucket))...)
	f.equal([]Notice{}, slices.Concat(plan.Blockers, plan.Losses))
	f.equal(6, len(plan.Targets(RestartPod)))
	f.equal([][]string{{"new"}, {"orders"}}, [][]string{plan.Targets(CreateTopic), plan.Targets(AlterConfigs)})
	first := func(match func(Step) bool) int { return slices.IndexFunc(plan.Steps, match) }
	if first(func(s Step) bool { return s.Action == CreateTopic }) < first(func(s Step) bool { return s.Target == "logs-1001" }) {
		t.Errorf("the topic is created before a voter has restarted: %+v", plan.Steps)
	}
	f.expectText(plan.Assumptions, "S3:acme/prod exists")
	f.expectText(lossTexts(plan.Warnings), RollbackPrevented)
}

func TestChangesOfAVerifiedBucket(t *testing.T) {
	f := newTieredFixture(t)
	plan := f.plan(f.spec(func(*spec) {}))
	f.expect(plan)
	f.equal([]string{}, plan.Assumptions)

	f.expect(f.plan(f.spec(func(s *spec) { s.TieredStorage.Backup = nil })), "blocked ReplicaSet/logs OmissionHeld: spec.tieredStorage.backup "+
		"was omitted and stays in force; restore it, or write {enabled: false} to confirm that the cluster is no longer backed up")
	plan = f.plan(f.spec(func(s *spec) { s.TieredStorage.Backup.Enabled = new(false) }))
	f.equal([]any{7, 0}, []any{len(plan.Targets(RestartPod)), len(plan.Blockers) + len(plan.Warnings)})
	f.equal([]string{"DurabilityLowered: the cluster is no longer backed up"}, lossTexts(plan.Losses))
	plan = f.plan(f.spec(func(s *spec) { s.TieredStorage.Backup.Interval = new(hwv1alpha1.Duration("1h")) }))
	f.equal([]string{"DurabilityLowered: the backup interval rises from 5m to 1h"}, lossTexts(plan.Losses))

	f.expect(f.plan(f.spec(func(s *spec) { s.TieredStorage.Prefix = "other" })),
		"blocked ReplicaSet/logs SpecNotApplied: the cluster already owns S3:acme/prod and keeps it: set spec.tieredStorage to the values in status.bucket")
}

func TestAnUnverifiedLocationCanBeCorrected(t *testing.T) {
	rs := newReplicaSet(3)
	withBucket(&rs.Spec)
	f := newFixture(t, rs)
	plan := f.plan(f.spec(func(s *spec) { s.TieredStorage.Prefix, s.TieredStorage.Endpoint = "other", "https://other.example" }))
	f.equal([]Notice{}, slices.Concat(plan.Blockers, plan.Warnings))
	f.equal(6, len(plan.Targets(RestartPod)))
}

func TestAnotherEndpointOfAVerifiedBucketIsAWarning(t *testing.T) {
	f := newTieredFixture(t)
	f.expectText(lossTexts(f.plan(f.spec(func(s *spec) { s.TieredStorage.Endpoint = "https://other.example" })).Warnings), EndpointChanged)
}

func TestATieredReplicaCopiesItsTail(t *testing.T) {
	f := newTieredFixture(t)
	moved := func(name string) client.Object {
		return edited(f, name, func(p *hwv1alpha1.Partition) { p.Spec.Assignment = []int32{0, 1, 3} })
	}
	replicas, bytes, known := f.planTiered(partitionBytes, moved("orders"), moved("plain")).Copied()
	f.equal([]any{2, int64(tailBytes + partitionBytes), true}, []any{replicas, bytes, known})

	// The local segments exceed the new volumes, but the brokers can drop them.
	plan := f.planTiered(700<<20, f.spec(smallerBrokers))
	replicas, bytes, known = plan.Copied()
	f.equal([]any{0, 6, int64(3 * (tailBytes + partitionBytes)), true}, []any{len(plan.Blockers), replicas, bytes, known})
}

func TestLossesOfATieredTopicCountTheBucket(t *testing.T) {
	f := newTieredFixture(t)
	edit := func(fields string) client.Object {
		return edited(f, "orders", func(p *hwv1alpha1.Partition) { withFields(f, &p.Spec, fields) })
	}
	for fields, want := range map[string][]string{
		"tiering: {localRetention: {time: 1m, size: 1Ki}}": nil,
		"tiering: {mode: ReadOnly}":                        {"DurabilityLowered: the backup omits the new records of topic orders"},
		"tiering: {mode: DeleteRemoteData}":                {"RecordsDeleted: topic orders loses the records that only the bucket has [50000]"},
		"retention: {time: 1m}":                            {"RecordsDeleted: topic orders loses the records that are older than 1m [50070]"},
		"config: {retention.bytes: '2000'}":                {"RecordsDeleted: topic orders loses the oldest records of each partition that exceeds 2000 bytes [48070]"},
		"tiering: {mode: DeleteRemoteData}, retention: {time: 1m}": {
			"RecordsDeleted: topic orders loses the records that are older than 1m, and those that only the bucket has [50070]",
		},
	} {
		plan := f.planTiered(partitionBytes, edit(fields))
		f.equal([]Notice{}, plan.Blockers)
		f.equal(want, lossTexts(plan.Losses))
	}
	// Without the leader's report, the local size would understate the loss.
	f.equal([]string{"RecordsDeleted: topic orders loses the records that are older than 1m"}, lossTexts(f.plan(edit("retention: {time: 1m}")).Losses))
	plan := f.plan(edited(f, "orders", func(p *hwv1alpha1.Partition) { p.Spec.Tiering = nil }))
	f.expectText(lossTexts(plan.Blockers), "OmissionHeld: spec.tiering was enabled and stays in force")
}

func TestARestoreIsAStepAndItsTopicsAreNotCreated(t *testing.T) {
	f, rs := &fixture{TB: t}, newReplicaSet(3)
	withBucket(&rs.Spec)
	rs.Spec.TieredStorage.Restore = &hwv1alpha1.RestoreSpec{From: hwv1alpha1.RestoreSource{Prefix: "old"}}
	plan := f.plan(pinned("orders", 0, 1, 2), rs)
	f.equal([]any{6, 0, []string{"S3:acme/old"}}, []any{len(plan.Targets(AddPod)), len(plan.Targets(CreateTopic)), plan.Targets(Restore)})
	f.equal([]int{0, 1}, []int{len(plan.Blockers), len(plan.Warnings)})
	f.expectText(lossTexts(plan.Warnings), "RestoredUnprotected: this cluster enforces no ACLs")
	f.expectText(plan.Assumptions, "adopt after the import")

	f.apply(rs)
	status := &f.last.replicaSet().Status
	i := slices.IndexFunc(status.Conditions, func(c metav1.Condition) bool { return c.Type == hwv1alpha1.ReplicaSetRestored })
	status.Conditions[i].Reason, status.Conditions[i].Message = hwv1alpha1.ReasonBackupInvalid, "no backup"
	plan = f.plan(f.spec(func(s *spec) { s.TieredStorage.Restore.From.Prefix = "older" }))
	f.equal([]any{6, 0, []string{"S3:acme/older"}}, []any{len(plan.Targets(RestartPod)), len(plan.Blockers), plan.Targets(Restore)})
	f.equal([]string{"BackupInvalid: the restore stays blocked unless this change removes the cause: no backup"}, lossTexts(plan.Warnings[:1]))

	plan = f.plan(f.spec(func(s *spec) { s.TieredStorage.Restore.At = new(metav1.Unix(9, 0)) }))
	f.equal(6, len(plan.Targets(RestartPod)))
	f.expectText(plan.Assumptions, "has a restore point at or before 1970-01-01T00:00:09Z")
}

func TestChangesOfRestorePoints(t *testing.T) {
	type backup = hwv1alpha1.BackupSpec
	f := newTieredFixture(t)
	edit := func(change func(*backup)) client.Object {
		return f.spec(func(s *spec) { change(s.TieredStorage.Backup) })
	}
	request := func(b *backup) { b.RequestedAt = new(metav1.Unix(9, 0)) }
	erase := func(before int64) func(*backup) {
		return func(b *backup) { b.Erase = &[]hwv1alpha1.Erasure{{Topic: "plain", Before: metav1.Unix(before, 0)}} }
	}
	keep := func(d hwv1alpha1.Duration) func(*backup) { return func(b *backup) { b.Keep = &d } }
	f.apply(edit(keep(hwv1alpha1.KeepNone)))
	f.expectText(lossTexts(f.plan(edit(request)).Blockers), "creates no restore point with keep: None")
	plan := f.plan(edit(keep("7d")))
	f.equal([]int{7, 0}, []int{len(plan.Targets(RestartPod)), len(plan.Losses)})

	f.apply(edit(func(b *backup) { keep("7d")(b); erase(5)(b) }))
	plan = f.plan(edit(request))
	f.equal([]any{1, []string{"S3:acme/prod"}}, []any{len(plan.Steps), plan.Targets(CreateRestorePoint)})
	plan = f.plan(edit(erase(9)))
	f.equal([]any{1, []string{"plain"}}, []any{len(plan.Steps), plan.Targets(EraseTopic)})
	f.expectText(lossTexts(plan.Losses), "RecordsDeleted: topic plain is erased")
	f.expect(f.plan(edit(erase(4))))
	f.expectText(lossTexts(f.plan(edit(keep("1h"))).Losses), "DurabilityLowered: new restore points are kept for 1h instead of 7d")
	f.expectText(lossTexts(f.plan(edit(keep(hwv1alpha1.KeepNone))).Losses), "DurabilityLowered: no new restore point")
}

func TestAPlanWarnsOfARelayedTopicThatStaysDirect(t *testing.T) {
	f := newFixture(t, newReplicaSet(3), pinned("orders", 0, 1, 2))
	plan := f.plan(edited(f, "orders", func(p *hwv1alpha1.Partition) {
		p.Spec.Config = map[string]hwv1alpha1.ConfigValue{topicconfig.RelayEnable: "true"}
	}))
	if !slices.ContainsFunc(plan.Warnings, func(n Notice) bool { return strings.Contains(n.Message, "topic orders replicates directly") }) {
		t.Errorf("the warnings are %+v", plan.Warnings)
	}
}
