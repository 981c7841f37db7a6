package mirror

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/ident"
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
