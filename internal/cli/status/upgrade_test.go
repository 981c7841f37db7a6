package status

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

func TestOnlyAnUnfinalizedUpgradeHasANote(t *testing.T) {
	at := metav1.NewTime(time.Date(2027, 1, 6, 12, 0, 0, 0, time.UTC))
	for _, c := range []struct {
		requested int32
		format    *hwv1alpha1.FormatStatus
		want      string
	}{
		{},
		{format: &hwv1alpha1.FormatStatus{Version: 5}},
		{format: &hwv1alpha1.FormatStatus{Version: 4, FinalizesAt: &at}, want: "rolled back to 0.4.0 until 2027-01-06T12:00:00Z"},
		{requested: 4, format: &hwv1alpha1.FormatStatus{Version: 4}, want: "remove spec.formatVersion"},
	} {
		rs := &hwv1alpha1.ReplicaSet{}
		rs.Spec.FormatVersion, rs.Status.Format = c.requested, c.format
		if got := unfinalizedUpgrade(rs); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%+v has the note %q, want %q", c.format, got, c.want)
		}
	}
}
