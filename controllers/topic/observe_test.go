package topic

import (
	"slices"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

func TestOrderOfDuplicatesDoesNotDependOnTheCache(t *testing.T) {
	o := created(nil)
	var all []hwv1alpha1.Partition
	for age, name := range []string{"orders-0", "copy-b", "copy-a"} {
		p := newChild(o.t, 0, name)
		p.CreationTimestamp = metav1.Unix(int64(age), 0)
		all = append(all, *p)
	}
	for range 2 {
		o.setPartitions(all)
		if len(o.duplicates) != 2 || o.duplicates[0].Name != "copy-a" || o.duplicates[1].Name != "copy-b" {
			t.Errorf("got the duplicates %v, want copy-a and copy-b", o.duplicates)
		}
		slices.Reverse(all)
	}
}
