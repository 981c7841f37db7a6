//go:build ignore

package replicaset

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

func TestRejectedWriteIsRetriedWithBackoff(t *testing.T) {
	var past history
	var sent []int64
	for second := range int64(100) {
		p := problems{now: time.Unix(second, 0), backoff: past.backoff}
		done, err := p.attempt(verbCreate, &corev1.Pod{}, func() error {
			sent = append(sent, second)
			return apierrors.NewInternalError(errors.New("failed calling webhook"))
		})
		if done || err != nil || p.retryAfter() <= 0 || !strings.Contains(p.rejectionText(write.blocksService), "failed calling webhook") {
			t.Fatalf("second %d: done %v, error %v, rejected %v", second, done, err, p.rejected)
		}
		past.setBackoff(p.rejected)
	}
	if want := []int64{0, 1, 3, 7, 15, 31, 61, 91}; !slices.Equal(sent, want) {
		t.Errorf("sent at %v, want %v", sent, want)
	}
}

func TestSkippedWorkIsAWarningEvenIfAnotherReasonHasTheCondition(t *testing.T) {
	f := healthy()
	if got := warnings(f); len(got) > 0 {
		t.Fatalf("a healthy ReplicaSet has warnings: %v", got)
	}
	f.voters.reason = hwv1alpha1.ReasonVoterChangeBlocked
	for _, reason := range []string{hwv1alpha1.ReasonScaleDownBlocked, hwv1alpha1.ReasonPodsOutdated, hwv1alpha1.ReasonRollStalled} {
		f.ops.report(reason, "", "message")
	}
	var got []string
	for _, event := range warnings(f) {
		if reason, _, _ := strings.Cut(event.Message, ":"); event.Warning {
			got = append(got, reason)
		}
	}
	if want := []string{"ScaleDownBlocked", "RollStalled", "VoterChangeBlocked"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
