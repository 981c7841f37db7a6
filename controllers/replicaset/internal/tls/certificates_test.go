//go:build ignore

package replicaset

import (
	"testing"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/certificates"
)

func TestPodsWithoutSecretsReportTheCauseOnce(t *testing.T) {
	f := &facts{tls: tlsFacts{stage: hwv1alpha1.TLSRequire, certificates: &certificates.Report{
		Versions: map[int32]string{1: "7"}, Problems: []string{"Secret own does not exist"},
	}}}
	for id, want := range []bool{true, false, true} {
		if got := f.awaitsCertificate(int32(id)); got != want {
			t.Errorf("node %d waits: got %t, want %t", id, got, want)
		}
	}
	if _, message, _ := f.problems.first(); message != "new pods wait for their certificates: Secret own does not exist" {
		t.Errorf("got %q", message)
	}
}
