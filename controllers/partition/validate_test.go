package partition

import (
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/topicplan"
)

func withSpec(t *testing.T, index int32, fields string) hwv1alpha1.Partition {
	t.Helper()
	p := member(index, nil)
	if err := yaml.UnmarshalStrict([]byte("{"+fields+"}"), &p.Spec); err != nil {
		t.Fatal(err)
	}
	return p
}

func TestValidateSpec(t *testing.T) {
	for _, c := range []struct{ fields, wantError string }{
		{"config: {min.insync.replicas: 2, unclean.leader.election.enable: true, cleanup.policy: [compact, delete]}", ""},
		{"minInSyncReplicas: 2, uncleanLeaderElection: true, config: {min.insync.replicas: ' 02', unclean.leader.election.enable: 'TRUE'}", ""},
		{"retention: {time: 7d, size: 1Gi}, config: {retention.ms: 604800000, retention.bytes: 1073741824}", ""},
		{"retention: {size: 8Ei}", ""},
		{"minInSyncReplicas: 2, config: {min.insync.replicas: 1}", "is 1, but spec.minInSyncReplicas sets it to 2: remove one"},
		{"uncleanLeaderElection: false, config: {unclean.leader.election.enable: true}", "remove one"},
		{"retention: {time: 7d}, config: {retention.ms: -1}", "remove one"},
		{"retention: {size: 1Gi}, config: {retention.bytes: 1000000000}", "remove one"},
		{"retention: {size: 500m}", "like 500Mi"},
		{"retention: {size: 5000m}", "like 500Mi"},
		{"retention: {size: 100E}", "between 1Ki and 8Ei"},
		{"retention: {time: 99999d999999h}", "below 292 years"},
		{"config: {retention.ms: 7d}", "604800000 for 7 days"},
		{"config: {retention.bytes: 10GB}", "bytes without a unit"},
		{"config: {retention: {ms: 1}}", "unknown topic config"},
		{"config: {Segment-Bytes: 1}", "unknown topic config"},
		{"config: {min.compaction.lag.ms: 2, max.compaction.lag.ms: 1}", "must not exceed"},
		{"config: {retention.ms: '" + strings.Repeat("0", 1025) + "'}", "the limit is 1024"},
	} {
		p := withSpec(t, 0, c.fields)
		err := topicplan.Validate(&p.Spec)
		if (err == nil) != (c.wantError == "") || err != nil && !strings.Contains(err.Error(), c.wantError) {
			t.Errorf("%s: got %v, want %q", c.fields, err, c.wantError)
		}
	}
}
