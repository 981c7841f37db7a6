package topic

import (
	"reflect"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/clustertest"
	"github.com/highwater-io/highwater/controllers/internal/topicadmin"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/topicplan"
)

// created returns a Topic with 3 partitions and deletionPolicy Delete that has recorded the Kafka topic existing, if
// that is not nil.
func created(existing *cluster.NewTopic) observed {
	c := clustertest.New()
	c.Follow(1000, 1)
	c.MakeTopic(cluster.NewTopic{Name: "unrelated", Partitions: 1, ReplicationFactor: 1})
	t := &hwv1alpha1.Topic{
		ObjectMeta: metav1.ObjectMeta{Name: "orders", CreationTimestamp: metav1.Unix(100, 0)},
		Spec:       hwv1alpha1.TopicSpec{Partitions: 3, ReplicationFactor: new(int32(2)), DeletionPolicy: new(hwv1alpha1.DeletionDelete)},
		Status:     hwv1alpha1.TopicStatus{Origin: hwv1alpha1.OriginCreated, PartitionObjects: hwv1alpha1.PartitionObjectsAll},
	}
	if existing != nil {
		c.MakeTopic(*existing)
		t.Status.TopicID, t.Status.Partitions = c.TopicID("orders").String(), existing.Partitions
	}
	return observed{t: t, set: &resolved.ReplicaSet{}, state: c.Open(cluster.Target{}, func(cluster.Change) {}).State()}
}

func orders(partitions, factor int32, configs map[string]string) *cluster.NewTopic {
	return &cluster.NewTopic{Name: "orders", Partitions: partitions, ReplicationFactor: factor, Configs: configs}
}

func unrecorded(o *observed) { o.t.Status.TopicID = "" }

func refusedBefore(o *observed) {
	o.t.Status.TopicID, o.t.Status.Conditions = "", []metav1.Condition{{Type: hwv1alpha1.TopicAccepted, Reason: hwv1alpha1.ReasonRefused}}
}

func TestAnUnrecordedTopicCountsAsCreatedOnlyIfItIsExactlyTheRequestedOne(t *testing.T) {
	for name, c := range map[string]struct {
		existing *cluster.NewTopic
		edit     func(*observed)
		sent     topicadmin.Outcome
		want     hwv1alpha1.Origin
	}{
		"as requested":           {orders(3, 2, nil), unrecorded, topicadmin.Outcome{}, hwv1alpha1.OriginCreated},
		"auto-created":           {orders(1, 2, nil), unrecorded, topicadmin.Outcome{}, hwv1alpha1.OriginAdopted},
		"other factor":           {orders(3, 3, nil), unrecorded, topicadmin.Outcome{}, hwv1alpha1.OriginAdopted},
		"other configs":          {orders(3, 2, map[string]string{"retention.ms": "-1"}), unrecorded, topicadmin.Outcome{}, hwv1alpha1.OriginAdopted},
		"reported as existing":   {orders(3, 2, nil), unrecorded, topicadmin.Outcome{Exists: true}, hwv1alpha1.OriginAdopted},
		"after a rejection":      {orders(3, 2, nil), refusedBefore, topicadmin.Outcome{}, hwv1alpha1.OriginAdopted},
		"retry that was created": {orders(3, 2, nil), refusedBefore, topicadmin.Outcome{Added: true}, hwv1alpha1.OriginCreated},
	} {
		o := created(c.existing)
		c.edit(&o)
		if origin, id := claim(o, rejection{}, c.sent); origin != c.want || id == "" {
			t.Errorf("%s: origin %q with id %q, want %s", name, origin, id, c.want)
		}
	}
}

func TestNothingIsRequestedBeforeTheClaimIsStoredOrFromOldMetadata(t *testing.T) {
	if planned := created(nil).plan(); planned.Create == nil || planned.Create.Partitions != 3 {
		t.Fatalf("a stored claim plans %+v, want the creation of 3 partitions", planned)
	}
	for name, edit := range map[string]func(*observed){
		"no claim":       func(o *observed) { o.t.Status.Origin = "" },
		"no quorum":      func(o *observed) { o.state.Reach = cluster.NoLeader },
		"stale metadata": func(o *observed) { o.t.Status.AsOf = &hwv1alpha1.MetadataPosition{Offset: 1 << 40} },
	} {
		o := created(nil)
		if edit(&o); o.plan() != (request{}) {
			t.Errorf("%s: plans %+v", name, o.plan())
		}
	}
}

func TestWhichOfTwoTopicsYields(t *testing.T) {
	const claimed, unclaimed = hwv1alpha1.OriginCreated, ""
	for name, c := range map[string]struct {
		own, rival hwv1alpha1.Origin
		rivalTime  int64
		yields     bool
	}{
		"to an older one":               {unclaimed, unclaimed, 99, true},
		"not to a younger one":          {unclaimed, unclaimed, 101, false},
		"to a younger one with a claim": {unclaimed, claimed, 101, true},
		"not once it has claimed":       {claimed, unclaimed, 99, false},
		"when both have claimed":        {claimed, claimed, 101, true},
	} {
		o := created(nil)
		o.t.Status.Origin = c.own
		o.rivals = []*hwv1alpha1.Topic{{ObjectMeta: metav1.ObjectMeta{CreationTimestamp: metav1.Unix(c.rivalTime, 0)}, Status: hwv1alpha1.TopicStatus{Origin: c.rival}}}
		if yields := o.judge().reason == hwv1alpha1.ReasonAlreadyClaimed; yields != c.yields {
			t.Errorf("%s: yields is %t", name, yields)
		}
	}
}

func TestDeletionPlan(t *testing.T) {
	unreachable := func(o *observed) { o.state.Reach = cluster.Disconnected }
	childless := func(o *observed) { o.children = nil }
	restored := func(o *observed) { o.t.Status.TopicID, o.t.Status.ClusterID, o.clusterID = "", "empty", "restored" }
	for name, c := range map[string]struct {
		existing *cluster.NewTopic
		edit     func(*observed)
		waited   time.Duration
		want     string
	}{
		"created":                 {existing: orders(3, 2, nil), want: "delete"},
		"without a Partition":     {existing: orders(3, 2, nil), edit: childless, want: "cannot be ruled out"},
		"not fully grown":         {existing: orders(2, 2, nil), want: "delete"},
		"grown by another client": {existing: orders(4, 2, nil), want: "grown it to 4"},
		"recreated elsewhere":     {existing: orders(3, 2, nil), edit: func(o *observed) { o.t.Status.TopicID = "other" }, want: "no longer exists"},
		"named by a Partition":    {existing: orders(3, 2, nil), edit: func(o *observed) { o.foreign = []string{"p"} }, want: "Partitions name it: p"},
		"unreachable":             {existing: orders(3, 2, nil), edit: unreachable, want: "retry"},
		"unreachable for long":    {existing: orders(3, 2, nil), edit: unreachable, waited: topicplan.DeleteTimeout + 1, want: "could not be reached"},
		"unrecorded, its own":     {existing: orders(3, 2, nil), edit: unrecorded, want: "could confirm"},
		"unrecorded, another's":   {existing: orders(1, 2, nil), edit: unrecorded, want: "could confirm"},
		"unrecorded, restored":    {existing: orders(3, 2, nil), edit: restored, want: "could confirm"},
		"rejected, another's":     {existing: orders(3, 2, nil), edit: refusedBefore, want: "release"},
		"request in flight":       {want: "retry"},
		"never created":           {waited: topicplan.CreateGracePeriod, want: "release"},
	} {
		d := deletion{observed: created(c.existing), waited: c.waited}
		d.t.DeletionTimestamp = new(metav1.Unix(200, 0))
		d.children = map[int32]*hwv1alpha1.Partition{0: childAt(d.t, 0, 100)}
		d.t.Status.WitnessUID = string(d.children[0].UID)
		if c.edit != nil {
			c.edit(&d.observed)
		}
		var matches bool
		switch planned := d.rule().Decide(); {
		case planned.Delete != nil:
			matches = c.want == "delete"
		case planned.RetryAfter > 0:
			matches = c.want == "retry"
		case len(planned.Events) == 0:
			matches = c.want == "release"
		default:
			matches = strings.Contains(c.want, " ") && strings.Contains(planned.Events[0].Message, c.want)
		}
		if !matches {
			t.Errorf("%s: got %+v, want %q", name, d.rule().Decide(), c.want)
		}
	}
}

func TestNamesAreValidAndDistinct(t *testing.T) {
	seen := map[string]bool{}
	for _, name := range []string{
		"a", "a-1", strings.Repeat("n", 64), strings.Repeat("n", 248), strings.Repeat("n", 249), strings.Repeat("n", 253),
		strings.Repeat("n", 252) + "m", strings.Repeat("n.", 126) + "n", "m" + strings.Repeat("n.", 125) + "n",
	} {
		topic := &hwv1alpha1.Topic{ObjectMeta: metav1.ObjectMeta{Name: name}}
		if problems := validation.IsValidLabelValue(labelValue(topic)); len(problems) > 0 || seen[selector(topic)] {
			t.Errorf("label value %s is invalid or ambiguous: %v", labelValue(topic), problems)
		}
		seen[selector(topic)] = true
		for _, index := range []int32{0, 1, hwv1alpha1.MaxTopicPartitions - 1} {
			for _, child := range childNames(topic, index) {
				if problems := validation.IsDNS1123Subdomain(child); len(problems) > 0 || seen[child] {
					t.Errorf("name %s is invalid or ambiguous: %v", child, problems)
				}
				seen[child] = true
			}
		}
	}
}

func TestNoStatusIsWrittenBetweenTheTopicIDAndThePartitions(t *testing.T) {
	o, now := created(orders(3, 2, nil)), metav1.Unix(200, 0)
	o.t.Spec.DeletionPolicy, o.t.Status.TopicID = nil, ""
	o.t.Status = status(o, rejection{}, topicadmin.Outcome{Added: true}, rejection{}, now)
	if next := status(o, rejection{}, topicadmin.Outcome{}, rejection{}, now); next.TopicID == "" || !reflect.DeepEqual(next, o.t.Status) {
		t.Errorf("the status changes from\n%+v\nto\n%+v", o.t.Status, next)
	}
}
