package kube

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/report"
)

func TestRejectedWriteIsRetriedWithBackoff(t *testing.T) {
	var backoff Backoff
	var sent []int64
	for second := range int64(100) {
		api := API{Notes: &findings.Log{}, Now: time.Unix(second, 0), Backoff: backoff}
		done, err := api.Attempt(findings.Create, &corev1.Pod{}, func() error {
			sent = append(sent, second)
			return apierrors.NewInternalError(errors.New("failed calling webhook"))
		})
		if done || err != nil || api.Notes.RetryAfter(api.Now) <= 0 || !strings.Contains(api.Notes.RejectionText(findings.Write.BlocksService), "failed calling webhook") {
			t.Fatalf("second %d: done %v, error %v, rejected %v", second, done, err, api.Notes.Rejected)
		}
		if r := api.Notes.Rejected[0]; r.Since.Unix() != 0 || r.Patience != report.RetryDelay {
			t.Fatalf("second %d: %+v", second, r)
		}
		backoff = BackoffOf(api.Notes.Rejected)
	}
	if want := []int64{0, 1, 3, 7, 15, 31, 61, 91}; !slices.Equal(sent, want) {
		t.Errorf("sent at %v, want %v", sent, want)
	}
}
