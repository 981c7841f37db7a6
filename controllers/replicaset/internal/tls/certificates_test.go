package tls

import (
	"testing"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/certificates"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
)

func TestPodsWithoutSecretsReportTheCauseOnce(t *testing.T) {
	var notes findings.Log
	state := State{Stage: hwv1alpha1.TLSRequire, Certificates: &certificates.Report{
		Versions: map[int32]string{1: "7"}, Problems: []string{"Secret own does not exist"},
	}}
	for id, want := range []bool{true, false, true} {
		if got := state.AwaitsCertificate(&notes, int32(id)); got != want {
			t.Errorf("node %d waits: got %t, want %t", id, got, want)
		}
	}
	if _, message, _ := notes.FirstProblem(); message != "new pods wait for their certificates: Secret own does not exist" {
		t.Errorf("got %q", message)
	}
}
