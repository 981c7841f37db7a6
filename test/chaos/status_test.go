package main

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/test/chaos/oracle"
)

func TestStalledMayOutlastARestoredVolumeOnlyWhileTheOperatorIsDown(t *testing.T) {
	var rs hwv1alpha1.ReplicaSet
	rs.Status.Conditions = []metav1.Condition{{Type: hwv1alpha1.ConditionStalled, Status: metav1.ConditionTrue, Message: hwv1alpha1.ReasonVolumeLost}}
	restored := time.Unix(1000, 0)
	operatorBack := restored.Add(2 * oracle.Linger)
	a := &audit{disturbing: []hit{{until: operatorBack}}}
	c := &statusChecker{soak: &soak{chaos: &chaos{audit: a}}, replicaSets: map[string]*hwv1alpha1.ReplicaSet{"logs": &rs}}
	check := func(now time.Time, want bool) {
		t.Helper()
		sample := oracle.ClaimSample{}
		if c.compareStalled(now, sample); (sample["ReplicaSet logs"] == "") != want {
			t.Errorf("got %v, want accepted=%t", sample, want)
		}
	}
	check(restored, false) // No volume was lost yet.
	a.causes.Begin(oracle.AnyPod, hwv1alpha1.ReasonVolumeLost)(restored)
	check(restored, true)
	check(operatorBack.Add(-time.Second), true)
	check(operatorBack, false)
}
