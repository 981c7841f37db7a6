package mirror

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/mirrorplan"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestOnlyAnObjectThatHasAdoptedATopicDecidesItsConfigs(t *testing.T) {
	id, config := ident.UUID{1}, map[string]hwv1alpha1.ConfigValue{"segment.ms": "60000"}
	for name, c := range map[string]struct {
		status          hwv1alpha1.TopicStatus
		claims, manages bool
	}{
		"rejected":          {},
		"adopted":           {hwv1alpha1.TopicStatus{Origin: hwv1alpha1.OriginAdopted, TopicID: id.String()}, true, true},
		"deleted elsewhere": {hwv1alpha1.TopicStatus{Origin: hwv1alpha1.OriginCreated, TopicID: ident.UUID{2}.String()}, true, false},
	} {
		o := newObjects()
		topic := &hwv1alpha1.Topic{ObjectMeta: metav1.ObjectMeta{Name: "orders"}, Status: c.status}
		topic.Spec.Config = config
		o.addTopic(topic)
		if o.claimed["orders"] != c.claims || (len(o.specified(id)) == 1) != c.manages {
			t.Errorf("%s: the objects are %+v", name, o)
		}
	}
	for name, c := range map[string]struct {
		index    int32
		accepted metav1.ConditionStatus
		manages  bool
	}{
		"index 0":  {0, metav1.ConditionTrue, true},
		"index 1":  {1, metav1.ConditionTrue, false},
		"rejected": {0, metav1.ConditionFalse, false},
	} {
		o := newObjects()
		o.addPartition(&hwv1alpha1.Partition{Spec: hwv1alpha1.PartitionSpec{Index: c.index, Config: config}, Status: hwv1alpha1.PartitionStatus{
			TopicID: id.String(), Conditions: []metav1.Condition{{Type: hwv1alpha1.PartitionAccepted, Status: c.accepted}},
		}})
		if (len(o.specified(id)) == 1) != c.manages {
			t.Errorf("Partition, %s: the objects are %+v", name, o)
		}
	}
}

func TestRestoredPartitionsOfAMirrorAreReplaced(t *testing.T) {
	scheme := runtime.NewScheme()
	if err := hwv1alpha1.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	m := &hwv1alpha1.Mirror{ObjectMeta: metav1.ObjectMeta{Name: "dr"}}
	for state, remains := range map[mirrorlink.State]bool{mirrorlink.Copying: false, mirrorlink.Promoted: true} {
		restored := newChild(m, "dr-orders-0", "orders", 0, &metadata.Partition{})
		restored.OwnerReferences = nil
		r, o := &Reconciler{Client: fake.NewClientBuilder().WithScheme(scheme).WithObjects(restored).Build()}, newObjects()
		o.addPartition(restored)
		s := &subject{Mirror: m, memory: &memory{}}
		s.topics = []mirrorplan.Topic{{Name: "orders", Link: mirrorlink.Link{State: state}}}
		if _, err := r.syncChildren(t.Context(), s, &o); err != nil {
			t.Fatal(err)
		}
		if err := r.Client.Get(t.Context(), client.ObjectKeyFromObject(restored), restored); (err == nil) != remains {
			t.Errorf("%s: got %v", state, err)
		}
	}
}
