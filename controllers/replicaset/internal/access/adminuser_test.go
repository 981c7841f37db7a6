package access

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/fixture"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestTheAdminUserTakesOverNoUnmanagedACLs(t *testing.T) {
	const principal = "User:logs-admin"
	type acls = []metadata.AccessControlEntryRecord
	read := func(principal string) metadata.AccessControlEntryRecord {
		return metadata.AccessControlEntryRecord{
			ResourceType: int8(kmsg.ACLResourceTypeTopic), ResourceName: "t", PatternType: int8(kmsg.ACLResourcePatternTypeLiteral),
			Principal: principal, Host: "*", Operation: int8(kmsg.ACLOperationRead), PermissionType: int8(kmsg.ACLPermissionTypeAllow),
		}
	}
	grant := access.LoginGrant{Principal: principal, Credential: access.UserPrefix + "Password_logs-admin_uid"}.ACL()
	for name, c := range map[string]struct {
		clusterID         string
		acls              acls
		unconfirmed, want bool
	}{
		"a new cluster":             {unconfirmed: true, want: true},
		"unknown ACLs":              {clusterID: "a", unconfirmed: true},
		"ACLs of other principals":  {clusterID: "a", acls: acls{read("User:*"), read("User:app")}, want: true},
		"ACLs that no User manages": {clusterID: "a", acls: acls{read(principal)}},
		"ACLs of a deleted User":    {clusterID: "a", acls: acls{read(principal), grant}, want: true},
	} {
		snap := fixture.Healthy()
		snap.RS.Status.ClusterID = c.clusterID
		if c.unconfirmed {
			snap.Quorum = nil
		}
		for i, acl := range c.acls {
			acl.ID = ident.UUID{0: 9, 1: byte(i)}
			fixture.Commit(&snap, &acl)
		}
		if got := mayClaim(snap, principal); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestNoAdminUserIsCreatedThatATokenCouldName(t *testing.T) {
	for prefix, want := range map[string]bool{"": false, "logs-": false, "sso/": true} {
		rs := &resolved.ReplicaSet{}
		rs.Name = "logs"
		rs.Spec.Listeners = &[]hwv1alpha1.Listener{{
			Authentication: []hwv1alpha1.AuthenticationMethod{hwv1alpha1.AuthenticationScramSHA512, hwv1alpha1.AuthenticationOIDC},
			OIDC:           &hwv1alpha1.OIDCProvider{Principal: &hwv1alpha1.OIDCPrincipal{Claim: "sub", Prefix: prefix}},
		}}
		if got := AdminUser(rs) != nil; got != want {
			t.Errorf("with the prefix %q, an admin User is created: %t", prefix, got)
		}
	}
}

func TestTheAdminUserPrefersAnInternalListener(t *testing.T) {
	rs := &resolved.ReplicaSet{}
	rs.Spec.Listeners = &[]hwv1alpha1.Listener{{Name: "outside", Type: hwv1alpha1.ListenerLoadBalancer}, {Name: "inside"}}
	if secret := AdminUser(rs).Spec.Secret; secret == nil || secret.Listener != "inside" {
		t.Errorf("spec.secret is %+v, want the listener inside", secret)
	}
}
