package specs

import (
	"strings"
	"testing"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

func TestRelayRunsTheNodesImageUnlessThatPredatesIt(t *testing.T) {
	for _, c := range []struct{ image, version, want string }{
		{"", "0.5.0", "default"}, {"mirror", "0.5.0", "mirror"}, {"mirror", "dev", "mirror"}, {"mirror", "0.4.0", "default"},
	} {
		rs := &hwv1alpha1.ReplicaSet{}
		rs.Spec.Image, rs.Status.Nodes = c.image, []hwv1alpha1.NodeStatus{{Version: "0.5.0"}, {Version: c.version}}
		if got := RelayImage(rs, "default"); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestKubernetesRemovesARelayThatHasEnded(t *testing.T) {
	rs := &hwv1alpha1.ReplicaSet{}
	rs.Namespace, rs.Name = strings.Repeat("n", 63), "logs"
	job := RelayJob(rs, &hwv1alpha1.User{})
	if s := job.Spec; len(job.Name) != 26 || *s.TTLSecondsAfterFinished != 10 || *s.ActiveDeadlineSeconds != 3600 || *s.BackoffLimit != 0 {
		t.Errorf("got %+v", job)
	}
}
