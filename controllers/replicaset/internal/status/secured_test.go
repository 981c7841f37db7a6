package status

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/clustertest"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestSecuredIsTrueOnlyWhenEveryProtectionIsInForce(t *testing.T) {
	type spec = hwv1alpha1.ReplicaSetSpec
	secure := func(s *spec) {
		s.TLS, s.Authorization = &hwv1alpha1.TLSSpec{}, &hwv1alpha1.AuthorizationSpec{}
		s.Listeners = &[]hwv1alpha1.Listener{{Name: "tls", Port: 9096, TLS: true, Authentication: []hwv1alpha1.AuthenticationMethod{hwv1alpha1.AuthenticationPlain}}}
	}
	none := func(s *spec) { s.TLS, s.Authorization, s.Listeners = nil, nil, nil }
	var state cluster.State
	var stored []metav1.Condition
	check := func(pods, wanted func(*spec), reason string) {
		rs := &resolved.ReplicaSet{Spec: spec{ClientAccess: hwv1alpha1.ClientAccessOpen}}
		rs.Status.ClusterID = "earlier" // Only such a cluster can be without TLS.
		rs.Status.Conditions = stored
		secure(&rs.Spec)
		pods(&rs.Spec)
		pod, err := specs.Pod(rs, specs.Node{Role: hwv1alpha1.RoleData}, specs.Identity{}, "image")
		if err != nil {
			t.Fatal(err)
		}
		secure(&rs.Spec)
		wanted(&rs.Spec)
		conditions := report.NewConditions(hwv1alpha1.KindReplicaSet, 1, nil, metav1.Time{})
		setSecured(conditions, Input{Snapshot: observed.Snapshot{RS: rs, Cluster: observed.Cluster{State: state}, Pods: map[int32]*corev1.Pod{0: pod}}})
		if got := conditions.Get(hwv1alpha1.ReplicaSetSecured); got.Reason != reason {
			t.Errorf("got %s (%s), want %s", got.Reason, got.Message, reason)
		}
	}
	check(secure, secure, hwv1alpha1.ReasonFullySecured)
	check(none, none, hwv1alpha1.ReasonTLSDisabled)
	check(none, secure, hwv1alpha1.ReasonTLSMigrating)
	for reason, weaken := range map[string]func(*spec){
		hwv1alpha1.ReasonPlaintextListener: func(s *spec) {
			s.Listeners = new(append(s.DeclaredListeners(), hwv1alpha1.Listener{Name: "old", Port: 9092}))
		},
		hwv1alpha1.ReasonAnonymousListener:     func(s *spec) { s.DeclaredListeners()[0].Authentication = nil },
		hwv1alpha1.ReasonAuthorizationDisabled: func(s *spec) { s.Authorization = nil },
		hwv1alpha1.ReasonAuthorizationAuditing: func(s *spec) { s.Authorization.Mode = hwv1alpha1.AuthorizationAudit },
	} {
		check(weaken, secure, reason)
		check(secure, weaken, reason)
	}

	c := clustertest.New()
	c.Commit(&metadata.AccessControlEntryRecord{Principal: "User:a", Host: "10.0.0.0/8"})
	state.Image = c.Image()
	check(secure, secure, hwv1alpha1.ReasonACLsNotEnforced)
	state.Image = nil
	stored = []metav1.Condition{{Type: hwv1alpha1.ReplicaSetSecured, Reason: hwv1alpha1.ReasonACLsNotEnforced, Message: "1 Deny"}}
	check(secure, secure, hwv1alpha1.ReasonACLsNotEnforced)
	c.Commit(&metadata.FeatureLevelRecord{Name: metadata.FeatureACL, FeatureLevel: 1})
	state.Image = c.Image()
	check(secure, secure, hwv1alpha1.ReasonFullySecured)
}

func TestARestoreWithoutItsSourcesProtectionIsReported(t *testing.T) {
	type modes = []hwv1alpha1.AuthorizationMode
	enforced := modes{hwv1alpha1.AuthorizationEnforce}
	acl, password := &metadata.AccessControlEntryRecord{Principal: "User:a"}, &metadata.UserScramCredentialRecord{Name: "a", Mechanism: 1}
	for name, c := range map[string]struct {
		imported  metadata.Record
		modes     modes
		anonymous string
		exposed   bool
	}{
		"ACLs without authorization":      {acl, modes{""}, "", true},
		"ACLs that are only audited":      {acl, modes{hwv1alpha1.AuthorizationAudit}, "", true},
		"enforced ACLs":                   {acl, enforced, "", false},
		"passwords and an open listener":  {password, enforced, "9092", true},
		"passwords without authorization": {password, modes{""}, "", false},
		"an open source":                  {&metadata.TopicRecord{Name: "t", TopicID: [16]byte{1}}, modes{""}, "9092", false},
	} {
		source := clustertest.New()
		source.Commit(c.imported)
		in := Input{Snapshot: observed.Snapshot{RS: &resolved.ReplicaSet{Spec: hwv1alpha1.ReplicaSetSpec{ClientAccess: hwv1alpha1.ClientAccessOpen}}, Cluster: observed.Cluster{State: cluster.State{Image: source.Image()}}}}
		if got := restoreExposure(in, c.modes, c.anonymous); got != "" {
			t.Errorf("%s: without a restore, got %q", name, got)
		}
		in.Tiering.Restore = &hwv1alpha1.RestoreStatus{BackupTime: new(metav1.Unix(1, 0))}
		if got := restoreExposure(in, c.modes, c.anonymous); (got != "") != c.exposed {
			t.Errorf("%s: got %q", name, got)
		}
		if name != "ACLs without authorization" {
			continue
		}
		secured := func() *hwv1alpha1.ReplicaSetStatus {
			conditions := report.NewConditions(hwv1alpha1.KindReplicaSet, 1, nil, metav1.Time{})
			setSecured(conditions, in)
			return &hwv1alpha1.ReplicaSetStatus{Conditions: []metav1.Condition{conditions.Get(hwv1alpha1.ReplicaSetSecured)}}
		}
		first := secured()
		events := exposureEvents(&in.RS.Status, first)
		in.RS.Status, in.State.Image = *first, nil // The operator restarts.
		if again := secured(); len(events) != 1 || again.Conditions[0] != first.Conditions[0] || exposureEvents(first, again) != nil {
			t.Errorf("got the events %v, and %v after %v", events, again.Conditions, first.Conditions)
		}
	}
}
