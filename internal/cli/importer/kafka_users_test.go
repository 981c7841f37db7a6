package importer

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kmsg"
	"sigs.k8s.io/yaml"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// addACL takes the columns of kafka-acls --list: principal, permission, operation, resource type, pattern type, name, host.
func (s *clusterSecurity) addACL(t *testing.T, line string) {
	f := strings.Fields(line)
	resource, acl := kmsg.DescribeACLsResponseResource{ResourceName: f[5]}, kmsg.DescribeACLsResponseResourceACL{Principal: f[0], Host: f[6]}
	for i, field := range []interface{ UnmarshalText([]byte) error }{&acl.PermissionType, &acl.Operation, &resource.ResourceType, &resource.ResourcePatternType} {
		if err := field.UnmarshalText([]byte(f[i+1])); err != nil {
			t.Fatal(err)
		}
	}
	resource.ACLs = append(resource.ACLs, acl)
	s.acls = append(s.acls, resource)
}

func TestThePrincipalsOfARunningClusterBecomeUsers(t *testing.T) {
	s := clusterSecurity{scramUsers: []string{"billing"}}
	for _, line := range []string{
		"User:billing ALLOW WRITE TOPIC PREFIXED orders *",
		"User:billing ALLOW DESCRIBE_CONFIGS TOPIC PREFIXED orders *",
		"User:billing ALLOW WRITE TRANSACTIONAL_ID LITERAL billing 192.0.2.7",
		"User:billing ALLOW ALL CLUSTER LITERAL other *",
		"User:CN=partner,O=Example ALLOW DESCRIBE CLUSTER LITERAL kafka-cluster *",
		"User:CN=partner,O=Example ALLOW DESCRIBE DELEGATION_TOKEN LITERAL * *",
		"User:* DENY WRITE TOPIC LITERAL orders-audit *",
		"User:* ALLOW READ TOPIC LITERAL public *",
		"Group:admins ALLOW ALL TOPIC LITERAL * *",
	} {
		s.addACL(t, line)
	}
	for _, name := range []*string{new("billing"), nil} {
		s.quotas = append(s.quotas, kmsg.DescribeClientQuotasResponseEntry{
			Entity: []kmsg.DescribeClientQuotasResponseEntryEntity{{Type: "user", Name: name}},
			Values: []kmsg.DescribeClientQuotasResponseEntryValue{{Key: "producer_byte_rate", Value: 1 << 20}},
		})
	}
	var r report
	var got, want []hwv1alpha1.UserSpec
	to := target{replicaSet: "logs"}
	for _, user := range convertUsers(s.accounts(to, &r), to, &r) {
		got = append(got, user.Spec)
	}
	if err := yaml.UnmarshalStrict([]byte(`
- replicaSetRef: {name: logs}
  authentication: {type: Password, passwordSecretRef: {name: billing-password}}
  quotas: {producerByteRate: 1Mi}
  acls:
  - {resource: {type: Topic, name: orders, patternType: Prefixed}, operations: [DescribeConfigs, Write]}
  - {resource: {type: TransactionalID, name: billing}, operations: [Write], host: 192.0.2.7}
  - {resource: {type: Topic, name: orders-audit}, operations: [Write], permission: Deny}
- replicaSetRef: {name: logs}
  username: CN=partner,O=Example
  authentication: {type: External}
  acls:
  - {resource: {type: Cluster}, operations: [Describe]}
  - {resource: {type: Topic, name: orders-audit}, operations: [Write], permission: Deny}
`), &want); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	messages := strings.Join(r.lines(), "\n")
	for _, part := range []string{
		"user=<default>: the quota is not imported", "with kafka-acls and kafka-configs\n    Group:admins\n    User:*", "resource type DelegationToken",
		"User:billing: Kafka does not disclose passwords", "another name than kafka-cluster",
	} {
		if !strings.Contains(messages, part) {
			t.Errorf("no message has %q:\n%s", part, messages)
		}
	}
}

func TestAPrincipalWithTooManyACLsIsNotTruncated(t *testing.T) {
	var s clusterSecurity
	for i := range maxACLRules + 1 {
		s.addACL(t, fmt.Sprintf("User:billing DENY READ TOPIC LITERAL t%d *", i))
	}
	var r report
	to := target{replicaSet: "logs"}
	if users := convertUsers(s.accounts(to, &r), to, &r); len(users) > 0 || !strings.Contains(r.lines()[0], "need 257 rules") {
		t.Errorf("got %d users and %q", len(users), r.lines())
	}
}

func TestNamesThatAreNotUTF8AreNotImportedAsOtherNames(t *testing.T) {
	var s clusterSecurity
	for _, line := range []string{
		"User:jos\xe9 ALLOW READ GROUP LITERAL g *",
		"User:allowed ALLOW READ GROUP LITERAL caf\xe9 *",
		"User:allowed ALLOW READ GROUP LITERAL café *",
		"User:denied DENY READ GROUP PREFIXED caf\xc3 *",
	} {
		s.addACL(t, line)
	}
	var r report
	to := target{replicaSet: "logs"}
	users := convertUsers(s.accounts(to, &r), to, &r)
	if len(users) != 1 || len(users[0].Spec.ACLs) != 1 || users[0].Spec.ACLs[0].Resource.Name != "café" {
		t.Errorf("got %+v, want one User with the ACL on café", users)
	}
	for _, part := range []string{"User:jos\xe9: skipped", `dropped the Allow ACL on Group "caf\xe9"`, "without its Deny ACL"} {
		if messages := strings.Join(r.lines(), "\n"); !strings.Contains(messages, part) {
			t.Errorf("no message has %q:\n%s", part, messages)
		}
	}
}
