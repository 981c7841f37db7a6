package topic

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/clustertest"
	"github.com/highwater-io/highwater/controllers/internal/topicadmin"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// restoreCase has a Topic with a restore and 3 partitions, which has claimed its topic.
type restoreCase struct {
	*testing.T
	cluster *clustertest.Cluster
	topic   *hwv1alpha1.Topic
	set     *resolved.ReplicaSet
	facts   *cluster.FactBook
	groups  groupsProgress
}

func newRestoreCase(t *testing.T) *restoreCase {
	c := &restoreCase{T: t, cluster: clustertest.New(), facts: cluster.NewFactBook()}
	c.cluster.Follow(1000, 1)
	c.set = &resolved.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: "kafka", Name: "logs"}}
	c.set.Spec.TieredStorage = &hwv1alpha1.TieredStorageSpec{Bucket: hwv1alpha1.Bucket{Provider: hwv1alpha1.ProviderS3, Bucket: "acme", Prefix: "prod"}}
	c.set.Spec.Tenants = &[]hwv1alpha1.Tenant{{Namespace: "shop", Prefix: "shop.", Topics: &hwv1alpha1.TenantTopics{MaxPartitions: 5}}}
	c.topic = &hwv1alpha1.Topic{
		ObjectMeta: metav1.ObjectMeta{Namespace: "kafka", Name: "shop.orders", UID: "own"},
		Spec: hwv1alpha1.TopicSpec{
			ReplicaSetRef: hwv1alpha1.ReplicaSetReference{Namespace: "kafka", Name: "logs"},
			Partitions:    3, ReplicationFactor: new(int32(2)), DeletionPolicy: new(hwv1alpha1.DeletionDelete), Restore: &hwv1alpha1.TopicRestore{},
		},
		Status: hwv1alpha1.TopicStatus{Origin: hwv1alpha1.OriginCreated},
	}
	return c
}

func (c *restoreCase) observe() observed {
	state := c.cluster.Open(cluster.Target{}, func(cluster.Change) {}).State()
	return observed{t: c.topic, set: c.set, state: state, facts: c.facts, groups: c.groups}
}

func (c *restoreCase) asTenant() { c.topic.Namespace = "shop" }

func (c *restoreCase) from(bucket hwv1alpha1.BucketName, prefix hwv1alpha1.BucketPrefix) {
	c.topic.Spec.Restore.From = &hwv1alpha1.TopicRestoreSource{Bucket: bucket, Prefix: prefix}
}

func (c *restoreCase) store(problem marks.RestoreProblem) {
	request := c.observe().restoreRequest()
	request.Problem = problem
	c.cluster.Commit(request.Record())
}

// begin does what the controller does, for a source with 2 partitions.
func (c *restoreCase) begin() {
	c.store(marks.RestoreProblem{})
	c.cluster.BeginTopicRestore("shop.orders", marks.Origin{
		Partitions: 2, Source: marks.RestoreSource{AtMs: 3_599_500, PointAtMs: 3_600_000, RecoveryPointMs: 3_300_000},
	})
}

func (c *restoreCase) finish() { c.cluster.FinishTopicRestore("shop.orders") }

// expect stores the next status, and checks its condition Restored and whether it is stalled.
func (c *restoreCase) expect(reason, text string, stalled bool) {
	c.Helper()
	o := c.observe()
	c.topic.Status = status(o, o.judge(), topicadmin.Outcome{}, rejection{}, metav1.NewTime(time.Unix(9000, 0)))
	conditions := c.topic.Status.Conditions
	got := meta.FindStatusCondition(conditions, hwv1alpha1.TopicRestored)
	if got == nil || got.Reason != reason || !strings.Contains(got.Message, text) || meta.IsStatusConditionTrue(conditions, hwv1alpha1.ConditionStalled) != stalled {
		c.Fatalf("got %+v in %+v, want %s with %q, stalled: %t", got, conditions, reason, text, stalled)
	}
}

func TestWhichRestoresAreRejected(t *testing.T) {
	existing := func(c *restoreCase) {
		c.cluster.MakeTopic(cluster.NewTopic{Name: "shop.orders", Partitions: 3, ReplicationFactor: 2})
	}
	pending := func(partitions int32) func(*restoreCase) {
		return func(c *restoreCase) {
			c.asTenant()
			c.store(marks.RestoreProblem{})
			c.cluster.Commit(marks.TopicRestore{Name: "shop.other", MaxPartitions: partitions}.Record())
			c.cluster.Commit(marks.TopicRestore{Name: "bank.other", MaxPartitions: 9}.Record())
		}
	}
	directory := func(bucket hwv1alpha1.BucketName) func(*restoreCase) {
		return func(c *restoreCase) {
			c.set.Spec.TieredStorage.Provider = hwv1alpha1.ProviderDirectory
			c.from(bucket, "old")
		}
	}
	for name, test := range map[string]struct {
		edit func(*restoreCase)
		want string
	}{
		"a missing topic":             {func(*restoreCase) {}, ""},
		"an identical topic":          {existing, hwv1alpha1.ReasonTopicExists},
		"its own topic":               {(*restoreCase).begin, ""},
		"another object's topic":      {func(c *restoreCase) { c.begin(); c.topic.UID = "reapplied" }, hwv1alpha1.ReasonTopicExists},
		"no bucket":                   {func(c *restoreCase) { c.set.Spec.TieredStorage = nil }, hwv1alpha1.ReasonRefused},
		"an internal source":          {func(c *restoreCase) { c.topic.Spec.Restore.Topic = "__consumer_offsets" }, hwv1alpha1.ReasonInvalidSpec},
		"another directory":           {directory("other"), hwv1alpha1.ReasonInvalidSpec},
		"its own directory":           {directory("acme"), ""},
		"a tenant with from":          {func(c *restoreCase) { c.asTenant(); c.from("", "prod") }, hwv1alpha1.ReasonOutsideGrant},
		"a source outside the prefix": {func(c *restoreCase) { c.asTenant(); c.topic.Spec.Restore.Topic = "pay.cards" }, hwv1alpha1.ReasonOutsideGrant},
		"a tenant's source by its id": {func(c *restoreCase) { c.asTenant(); c.topic.Spec.Restore.Topic = ident.UUID{9}.String() }, ""},
		"requests within the limit":   {pending(2), ""},
		"requests beyond the limit":   {pending(3), hwv1alpha1.ReasonOutsideGrant},
		"after the cluster's restore": {func(c *restoreCase) {
			existing(c)
			c.topic.Status = hwv1alpha1.TopicStatus{Restore: &hwv1alpha1.TopicRestoreStatus{CompletedAt: new(metav1.Now())}}
		}, ""},
	} {
		c := newRestoreCase(t)
		test.edit(c)
		if got := c.observe().judge(); got.reason != test.want {
			t.Errorf("%s: got %+v, want %q", name, got, test.want)
		}
	}
}

func TestTheRequestFollowsTheSpecUntilItBegins(t *testing.T) {
	c := newRestoreCase(t)
	c.asTenant()
	c.topic.Spec.MinInSyncReplicas, c.topic.Spec.Restore.At = new(int32(2)), new(metav1.Unix(60, 0))
	want := marks.TopicRestore{
		TopicSource: marks.TopicSource{Requester: "own", Tenant: "shop", Topic: "shop.orders", AtMs: 60_000},
		Name:        "shop.orders", MaxPartitions: 3, ReplicationFactor: 2, Configs: map[string]string{"min.insync.replicas": "2"},
	}
	if got := c.observe().plan(); got.Create != nil || got.restore == nil || !got.restore.SameRequest(want) {
		t.Fatalf("planned %+v, want %+v", got, want)
	}
	c.store(marks.RestoreProblem{Reason: nodeapi.NotInBackup, Message: "it belonged to namespace bank"})
	if o := c.observe(); o.plan() != (request{}) || o.requestObsolete(rejection{}) || !o.requestObsolete(rejection{reason: "any"}) {
		t.Error("a stored request is repeated, removed, or outlasts a rejection")
	}
	c.expect(hwv1alpha1.ReasonNotInBackup, "no topic shop.orders of this namespace", true)

	c.topic.Spec.Restore.At = nil
	if c.observe().plan().restore == nil {
		t.Error("an edit does not replace the request")
	}
	c.expect(hwv1alpha1.ReasonPending, "waiting for the active controller", false)
	c.store(marks.RestoreProblem{Reason: nodeapi.AccessDenied, Message: "bucket acme"})
	c.expect(hwv1alpha1.ReasonAccessDenied, "ask the administrator", false)

	c.topic.Spec.Restore = nil
	if o := c.observe(); !o.requestObsolete(rejection{}) || o.plan().Create == nil {
		t.Error("without spec.restore, the request stays or the topic is not created")
	}
}

func TestTheClustersOwnLocationIsOmitted(t *testing.T) {
	for from, want := range map[hwv1alpha1.TopicRestoreSource][2]string{
		{Bucket: "acme", Prefix: "prod"}:  {"", ""},
		{Bucket: "acme", Prefix: "old"}:   {"", "old"},
		{Bucket: "other", Prefix: "prod"}: {"other", "prod"},
	} {
		c := newRestoreCase(t)
		c.from(from.Bucket, from.Prefix)
		if got := c.observe().restoreSource(); [2]string{got.Bucket, got.Prefix} != want {
			t.Errorf("%v: got %+v, want %v", from, got, want)
		}
	}
}

func TestARestoreIsCompleteOnlyWithItsRecordsAndGroups(t *testing.T) {
	c := newRestoreCase(t)
	c.begin()
	id := c.cluster.TopicID("shop.orders")
	c.expect(hwv1alpha1.ReasonRecovering, "0% of 2 partitions", false)
	if s := c.topic.Status; s.Origin != hwv1alpha1.OriginCreated || s.TopicID != id.String() || s.Restore.RestorePoint.Unix() != 3600 {
		t.Fatalf("the status is %+v", s)
	}
	if o := c.observe(); o.plan() != (request{}) || o.requestObsolete(rejection{reason: "any"}) {
		t.Error("the topic grows, or loses its request, during the restore")
	}

	report := func(p nodeapi.TieredPartition) {
		p.TopicID = id
		c.facts.SetTiering(0, cluster.NewNodeTiering("pod", &nodeapi.TieringReport{Partitions: []nodeapi.TieredPartition{p}}))
	}
	report(nodeapi.TieredPartition{Missing: "offsets 1-2", Behind: &nodeapi.TieringProblem{Reason: nodeapi.BackupInvalid, Message: "lacks offsets 1-2"}})
	c.expect(hwv1alpha1.ReasonBackupInvalid, "lacks offsets 1-2", true)
	c.facts = cluster.NewFactBook() // The operator restarts.
	c.expect(hwv1alpha1.ReasonBackupInvalid, "lacks offsets 1-2", true)

	c.finish()
	report(nodeapi.TieredPartition{Tiered: true, Restoring: true})
	c.expect(hwv1alpha1.ReasonCopying, "50% no longer need the source", false)
	if got := c.observe().plan(); got.Grow == nil || got.Grow.Count != 3 {
		t.Errorf("without the mark, planned %+v", got)
	}
	report(nodeapi.TieredPartition{Tiered: true})
	c.groups = groupsProgress{active: []string{"billing"}}
	c.expect(hwv1alpha1.ReasonGroupsActive, `"billing"; stop their members`, false)
	c.groups = groupsProgress{differing: []string{"billing"}}
	if c.observe().requestObsolete(rejection{}) {
		t.Error("the request is removed before the completion is stored")
	}
	c.expect(hwv1alpha1.ReasonRestoreComplete, `as of 1970-01-01T01:00:00Z, with the recovery point 1970-01-01T00:55:00Z; these groups keep other offsets that they already had: "billing"`, false)
	if !c.observe().requestObsolete(rejection{}) {
		t.Error("the request outlasts the restore")
	}

	c.cluster.Commit(marks.Loss{Kind: marks.LostOffsets, Topic: id, Name: "shop.orders", From: 1, Below: 3}.Record())
	c.expect(hwv1alpha1.ReasonRestoredWithLoss, "it lacks shop.orders-0 offsets 1-2", false)
	c.topic.Status.Restore.Missing = nil // as release 0.4.0 has left it
	c.expect(hwv1alpha1.ReasonRestoredWithLoss, "it lacks shop.orders-0 offsets 1-2", false)
	c.topic.Spec.Restore = nil
	c.cluster.Commit(marks.Loss{Kind: marks.LostOffsets, Topic: id, Name: "shop.orders", Partition: 1, From: 3, Below: 5}.Record())
	for range 2 {
		c.expect(hwv1alpha1.ReasonRestoredWithLoss,
			`"billing"; it lacks shop.orders-0 offsets 1-2; it lacks shop.orders-1 offsets 3-4`, false)
	}
	message, missing := meta.FindStatusCondition(c.topic.Status.Conditions, hwv1alpha1.TopicRestored).Message, c.topic.Status.Restore.GetMissing()
	if strings.Count(message, "it lacks") != 2 || len(missing) != 2 {
		t.Errorf("got %q and %q", message, missing)
	}
}

func TestOnlyTheReplicaSetsNamespaceSeesTheStoresError(t *testing.T) {
	const failure = "lookup acme.s3.example: no such host"
	for namespace, want := range map[string]string{"kafka": failure, "shop": "ask the administrator"} {
		for _, problem := range []nodeapi.TieringProblem{
			{Reason: nodeapi.Recovering, Message: failure, Retrying: true},
			{Reason: nodeapi.StoreUnreachable, Message: failure},
		} {
			c := newRestoreCase(t)
			c.topic.Namespace = namespace
			c.begin()
			entries := []nodeapi.TieredPartition{{TopicID: c.cluster.TopicID("shop.orders"), Behind: &problem}}
			c.facts.SetTiering(0, cluster.NewNodeTiering("pod", &nodeapi.TieringReport{Partitions: entries}))
			c.expect(problem.Reason, want, false)
			if status := fmt.Sprint(c.topic.Status.Conditions); strings.Contains(status, "acme") != (want == failure) {
				t.Errorf("namespace %s reads %s", namespace, status)
			}
		}
	}
}

func TestAnEditThatRacesWithTheStartIsReported(t *testing.T) {
	c := newRestoreCase(t)
	c.begin()
	c.topic.Spec.Restore.Topic = "other"
	c.expect(hwv1alpha1.ReasonRecovering, "spec.restore was changed", false)
	c.finish()
	c.expect(hwv1alpha1.ReasonRestoreComplete, "spec.restore was changed", false)
}

func TestACompletedRestoreRepeatsInAClusterWithoutTheTopic(t *testing.T) {
	c := newRestoreCase(t)
	c.topic.Status = hwv1alpha1.TopicStatus{Restore: &hwv1alpha1.TopicRestoreStatus{CompletedAt: new(metav1.Now())}}
	c.expect(hwv1alpha1.ReasonPending, "waiting", false)
	if got := c.observe().plan(); got.restore == nil || c.topic.Status.Restore != nil {
		t.Errorf("planned %+v with the status %+v", got, c.topic.Status.Restore)
	}
}

func TestADeletedTopicKeepsAnUnrecordedRestoreThatHasBegun(t *testing.T) {
	c := newRestoreCase(t)
	if !c.observe().mayHaveRequest() {
		t.Error("a request that the metadata does not show yet would stay")
	}
	c.begin()
	if (deletion{observed: c.observe()}).rule().Decide().Delete != nil {
		t.Error("the topic is deleted, although no Partition rules out an orphaning")
	}
	if c.observe().mayHaveRequest() {
		t.Error("a retained topic would lose its restore point during the restore")
	}
	c.topic.UID = "other"
	if d := (deletion{observed: c.observe()}); d.rule().Decide().Delete != nil || d.mayHaveRequest() {
		t.Error("another object's topic or request is deleted")
	}
}

func TestWithdrawalThatRacesWithTheStartKeepsTheRequest(t *testing.T) {
	c := newRestoreCase(t)
	c.store(marks.RestoreProblem{})
	o := c.observe()
	c.begin()
	done := withdrawObsolete(t.Context(), c.cluster.Open(cluster.Target{}, func(cluster.Change) {}), &o)
	if stored, _ := c.cluster.TopicRestore("shop.orders"); !done || !stored.Begun() || !o.restoredForTopic() {
		t.Errorf("got %t and the request %+v", done, stored)
	}
}

func TestSkippedGroupOffsetsAreALoss(t *testing.T) {
	c := newRestoreCase(t)
	c.begin()
	c.expect(hwv1alpha1.ReasonRecovering, "", false)
	c.finish()
	c.groups = groupsProgress{oversized: []string{"billing"}}
	c.expect(hwv1alpha1.ReasonRestoredWithLoss, `exceed 16 KiB as JSON, so reset those: "billing"`, false)
}

func TestIncompatibleGroupsAreALoss(t *testing.T) {
	c := newRestoreCase(t)
	c.begin()
	c.expect(hwv1alpha1.ReasonRecovering, "", false)
	c.finish()
	results := map[string]nodeapi.RestoredCommit{"jobs": {Incompatible: true}}
	nodes := &coordinators{groups: []string{"jobs"}, results: results}
	c.groups = newGroupRestore(ident.UUID{1}, 1).round(t.Context(), nodes, []ident.NodeID{1}, everyGroup)
	c.expect(hwv1alpha1.ReasonRestoredWithLoss, `spec.queues.enabled in the ReplicaSet, so reset those: "jobs"`, false)
}

func TestReadyWaitsForTheGroupsWhileTheMetadataIsUnknown(t *testing.T) {
	for _, stored := range []metav1.ConditionStatus{metav1.ConditionTrue, metav1.ConditionUnknown} {
		c := newRestoreCase(t)
		c.topic.Spec.Partitions, c.topic.Spec.Restore.Groups = 1, true
		c.topic.Status.TopicID, c.topic.Status.Partitions = "id", 1
		c.topic.Status.Conditions = []metav1.Condition{{Type: hwv1alpha1.TopicReady, Status: stored}}
		ready := &hwv1alpha1.Partition{}
		ready.Status.Conditions = []metav1.Condition{{Type: hwv1alpha1.PartitionReady, Status: metav1.ConditionTrue}}
		o := observed{t: c.topic, set: c.set, children: map[int32]*hwv1alpha1.Partition{0: ready}}
		got := status(o, rejection{}, topicadmin.Outcome{}, rejection{}, metav1.Now()).Conditions
		if !meta.IsStatusConditionPresentAndEqual(got, hwv1alpha1.TopicReady, stored) {
			t.Errorf("after Ready=%s: %+v", stored, got)
		}
	}
}

func TestAnOutrankedTopicDoesNotPollForItsGroups(t *testing.T) {
	c := newRestoreCase(t)
	c.begin()
	c.groups = groupsProgress{pending: true}
	c.expect(hwv1alpha1.ReasonRecovering, "", false)
	o := c.observe()
	o.outranked = true
	if got := restoreRecheck(o, &c.topic.Status); got != afterRequest {
		t.Errorf("rechecks after %s", got)
	}
}
