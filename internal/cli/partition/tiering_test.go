package partition

import (
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/gate/gatetest"
	"github.com/highwater-io/highwater/internal/cli/clitest"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// observeTiered gives each replica another local start and size.
func observeTiered(p gatetest.Partition, fenced ...int32) *observed {
	o := observe(p, fenced...)
	o.image = clitest.Tiered(o.image, "t0")
	for id := range int32(3) {
		view := viewOf(o.views, id)
		view.Bytes, view.Tier = int64(900-300*id), &nodeapi.ReplicaTier{LocalStartOffset: ident.Offset(40 * id), UploadedEnd: 90, TailBytes: 200}
	}
	return o
}

func expectWords(t *testing.T, text string, wanted ...string) {
	t.Helper()
	for _, want := range wanted {
		if !strings.Contains(strings.Join(strings.Fields(text), " "), want) {
			t.Errorf("the output lacks %q:\n%s", want, text)
		}
	}
}

func TestDiagnosisOfATieredPartition(t *testing.T) {
	full := gatetest.Partition{ISR: ids{0, 1, 2}}
	for _, c := range []struct {
		name               string
		o                  *observed
		disturb            func(*observed)
		problems, remedies int
		want               []string
	}{
		{"the local parts differ", observeTiered(full), func(*observed) {}, 0, 0,
			[]string{"LOG-START LOCAL-START UPLOADED-END LOCAL-SIZE TAIL 0 0 0 90 900 B 200 B 1 0 40 90 600 B"}},
		{"a new replica skips the bucket", observeTiered(gatetest.Partition{ISR: ids{0, 1}, Adding: ids{2}}),
			func(o *observed) { viewOf(o.earlier, 2).LogEndOffset = 0 }, 0, 0, []string{"copied 20 records"}},
		{"uploads fail", observeTiered(full), func(o *observed) {
			o.object.Status.Conditions = []metav1.Condition{{
				Type: hwv1alpha1.PartitionUploadsCurrent, Status: metav1.ConditionFalse, Reason: hwv1alpha1.ReasonAccessDenied, Message: "broker 0: \x1b[2J",
			}}
		}, 1, 1, []string{"are accepted", `Uploads are behind (AccessDenied) on broker 0: \x1b[2J.`, "BucketAvailable"}},
		{"the leader waits for the bucket", observeTiered(gatetest.Partition{ISR: ids{0}}), func(o *observed) { o.image = clitest.Recovering(o.image, "t0") },
			1, 1, []string{"NOT_LEADER", "has not taken over the records in the bucket", "BucketAvailable"}},
		{"offline", observeTiered(gatetest.Partition{ELR: ids{1}}, 1), func(*observed) {}, 2, 3, []string{"records that neither it nor the bucket has"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.disturb(c.o)
			r := evaluate(c.o)
			var out strings.Builder
			render(&out, r, false)
			if expectWords(t, out.String(), c.want...); len(r.Problems) != c.problems || len(r.Remedies) != c.remedies {
				t.Errorf("problems %q, remedies %q", r.Problems, r.Remedies)
			}
		})
	}
}

func TestAnElectionInATieredPartitionKeepsWhatWasUploaded(t *testing.T) {
	o := observeTiered(gatetest.Partition{ELR: ids{0}}, 0)
	viewOf(o.views, 1).LogEndOffset = 60
	var out strings.Builder
	compareCandidates(o, new(int32(1))).render(&out)
	expectWords(t, out.String(), "at least 40 offsets, unless uploaded", "until the object store responds", "acknowledged. Those that were uploaded are kept.")
}

func TestUploadsOfAPartitionWithoutAnObjectComeFromItsTopic(t *testing.T) {
	const uploads, reason = hwv1alpha1.TopicUploadsCurrent, hwv1alpha1.ReasonBacklog
	entries := func(first, n int32) (all []hwv1alpha1.UnhealthyPartition) {
		for i := range n {
			all = append(all, hwv1alpha1.UnhealthyPartition{Index: first + i,
				Problems: []hwv1alpha1.PartitionProblem{{Type: uploads, Reason: reason, Message: "broker 0"}}})
		}
		return all
	}
	for want, worst := range map[string][]hwv1alpha1.UnhealthyPartition{
		"Uploads are behind (Backlog) on broker 0.":                  entries(0, 1),
		"Uploads may be behind (Backlog): Topic t0 reports 9 of 12.": entries(1, hwv1alpha1.MaxWorstPartitions),
		"": entries(1, 1),
	} {
		o, r := observeTiered(gatetest.Partition{ISR: ids{0, 1, 2}}), &Report{}
		o.object, o.topic = nil, &hwv1alpha1.Topic{ObjectMeta: metav1.ObjectMeta{Name: "t0"}}
		o.topic.Status = hwv1alpha1.TopicStatus{WorstPartitions: worst, Conditions: []metav1.Condition{
			{Type: uploads, Status: metav1.ConditionFalse, Reason: reason, Message: "9 of 12"},
		}}
		if diagnoseUploads(o, r); strings.Join(r.Problems, "") != want || len(r.Remedies) != len(r.Problems) {
			t.Errorf("problems %q, remedies %q; want %q", r.Problems, r.Remedies, want)
		}
	}
}

func TestTheTopicOfAPartitionHasItsTopicID(t *testing.T) {
	o := observe(gatetest.Partition{ISR: ids{0, 1, 2}})
	committed, _ := o.image.Topic("t0")
	topics := make([]hwv1alpha1.Topic, 2)
	for i, id := range []string{"deleted", committed.ID.String()} {
		topics[i].Name, topics[i].Status.TopicID = "t0", id
	}
	if got := topicOf(topics, o.state.Key, o.image); got != &topics[1] {
		t.Errorf("got %+v", got)
	}
}
