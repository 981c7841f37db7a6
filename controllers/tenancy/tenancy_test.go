package tenancy

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/tenantlimit"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func decode[T any](t *testing.T, format string, args ...any) *T {
	t.Helper()
	object := new(T)
	if err := yaml.UnmarshalStrict(fmt.Appendf(nil, format, args...), object); err != nil {
		t.Fatal(err)
	}
	return object
}

func replicaSet(t *testing.T, tenants string) *resolved.ReplicaSet {
	t.Helper()
	return decode[resolved.ReplicaSet](t, `{metadata: {namespace: kafka, name: logs}, spec: {tenants: [%s],
		authorization: {superUsers: ["User:shop.root", "User:system:serviceaccount:shop:root"]}}}`, tenants)
}

func shop(t *testing.T, fields string) Grant {
	t.Helper()
	grant, _ := For(replicaSet(t, `{namespace: shop, prefix: shop., `+fields+`}`), "shop")
	return grant
}

func user(t *testing.T, fields string) *hwv1alpha1.User {
	t.Helper()
	return decode[hwv1alpha1.User](t, `{metadata: {namespace: shop, name: shop.app}, spec: {replicaSetRef: {namespace: kafka, name: logs}, %s}}`, fields)
}

// expect wants no error for an empty text.
func expect(t *testing.T, input string, err error, text string) {
	t.Helper()
	if (err == nil) != (text == "") || err != nil && !strings.Contains(err.Error(), text) {
		t.Errorf("%s: got %v, want %q", input, err, text)
	}
}

func TestNothingIsAllowedWithoutAGrant(t *testing.T) {
	none, found := For(replicaSet(t, `{namespace: shop, prefix: shop., topics: {maxPartitions: 9}, users: {maxUsers: 9}}`), "bank")
	if found {
		t.Error("an unlisted namespace has a grant")
	}
	for name, grant := range map[string]Grant{"unlisted": none, "only a prefix": shop(t, "")} {
		expect(t, name, grant.CheckTopicName("shop.a"), "grants no Topics")
		expect(t, name, grant.CheckPrincipal(user(t, "authentication: {type: Password}")), "grants no Users")
		expect(t, name, grant.CheckUserCount(0), "limit")
	}
}

func TestATopicNeedsThePrefixAndStaysWithinTheLimits(t *testing.T) {
	grant := shop(t, "topics: {maxPartitions: 9, maxReplicationFactor: 3, maxRetentionSize: 1Ki}")
	for _, name := range []string{"shop", "shop_a", "shopping", "Shop.a", "bank.shop.a", "__consumer_offsets"} {
		expect(t, name, grant.CheckTopicName(name), "prefix")
	}
	for _, test := range []struct {
		factor        int
		configs, want string
	}{
		{3, `retention.bytes: " 1024"`, ""},
		{3, `retention.bytes: "1024", cleanup.policy: "compact, delete"`, ""},
		{4, `retention.bytes: "1024"`, "spec.replicationFactor"},
		{3, ``, "spec.retention.size"},
		{3, `retention.bytes: "-1"`, "spec.retention.size"},
		{3, `retention.bytes: "1025"`, "spec.retention.size"},
		{3, `retention.bytes: "1024", cleanup.policy: compact`, ""},
		{3, `cleanup.policy: compact`, "spec.retention.size"},
		{3, `retention.bytes: "1024", segment.bytes: " 1048576"`, "segment.bytes"},
	} {
		topic := decode[hwv1alpha1.Topic](t, `spec: {topic: shop.a, replicationFactor: %d}`, test.factor)
		expect(t, test.configs, grant.CheckTopic(nil, topic, *decode[map[string]string](t, "{%s}", test.configs)), test.want)
	}
}

func TestARestoredTopicNeedsNoSizeWhileItHasAQuota(t *testing.T) {
	grant := shop(t, "topics: {maxPartitions: 9, maxRetentionSize: 1Mi}")
	delta, marked := metadata.NewDelta(metadata.Empty()), ident.UUID{1}
	for _, record := range []metadata.Record{
		&metadata.TopicRecord{Name: "shop.marked", TopicID: marked},
		&metadata.TopicRecord{Name: "shop.unmarked", TopicID: ident.UUID{2}},
		&metadata.ConfigRecord{ResourceType: metadata.ResourceBroker, ResourceName: tenantlimit.MarksResourceName, Name: marked.String(), Value: new("1048576")},
	} {
		if err := delta.Replay(record); err != nil {
			t.Fatal(err)
		}
	}
	image := delta.Image(3, 1)
	const needsSize = "spec.retention.size"
	for _, test := range []struct{ topic, configs, want string }{
		{"spec: {topic: shop.deleted, restore: {}}", "", ""},
		{"spec: {topic: shop.deleted, restore: {}}", `retention.bytes: "-1"`, ""},
		{"spec: {topic: shop.deleted, restore: {}}", `retention.bytes: "1048577"`, needsSize},
		{"spec: {topic: shop.deleted, restore: {}}", `remote.storage.enable: "true"`, needsSize},
		{"spec: {topic: shop.marked}, status: {restore: {}}", "", ""},
		{"spec: {topic: shop.deleted}, status: {restore: {}}", "", needsSize},
		{"spec: {topic: shop.unmarked, restore: {}}, status: {restore: {}}", "", needsSize},
	} {
		topic, configs := decode[hwv1alpha1.Topic](t, "{%s}", test.topic), decode[map[string]string](t, "{%s}", test.configs)
		expect(t, test.topic+" "+test.configs, grant.CheckTopic(image, topic, *configs), test.want)
	}
}

func TestNodesGetTheLimitsOfEveryTenantIncludingSuspendedOnes(t *testing.T) {
	set := replicaSet(t, `{namespace: shop, prefix: shop., topics: {maxPartitions: 0, maxReplicationFactor: 2, maxRetentionSize: 1Mi}},
		{namespace: eu, prefix: shop.eu.}, {namespace: kafka, prefix: own., topics: {maxPartitions: 1}}`)
	set.Spec.TieredStorage = &hwv1alpha1.TieredStorageSpec{Backup: &hwv1alpha1.BackupSpec{}}
	want := map[string]tenantlimit.Limits{
		"shop.":    {Partitions: new(int32(0)), ReplicationFactor: 2, PartitionBytes: 1 << 20, Backup: true, Principals: Principals(set, "shop"), Spec: Limits(set)["shop."].Spec},
		"shop.eu.": {Backup: true},
	}
	if got := Limits(set); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v", got)
	}
}

func TestATenantLearnsOnlyItsOwnPartOfTheSpec(t *testing.T) {
	set := replicaSet(t, `{namespace: shop, prefix: shop., users: {maxUsers: 1}}, {namespace: secret, prefix: secret.}`)
	set.Spec.Image, set.Spec.Authorization = "secret", &hwv1alpha1.AuthorizationSpec{SuperUsers: []string{"User:secret"}}
	set.Spec.TieredStorage = decode[hwv1alpha1.TieredStorageSpec](t, "{bucket: secret, backup: {}}")
	set.Spec.Listeners = decode[[]hwv1alpha1.Listener](t, "[{name: secret, oidc: {issuer: secret, principal: {claim: secret, prefix: sso/}}}]")
	text := string(Limits(set)["shop."].Spec)
	if strings.Contains(text, "secret") {
		t.Errorf("the tenant reads %s", text)
	}
	grant, _ := For(decode[resolved.ReplicaSet](t, "{spec: %s}", text), "shop")
	external := decode[hwv1alpha1.User](t, "{spec: {username: sso/shop.app, authentication: {type: External}}}")
	expect(t, "an OIDC principal", grant.CheckPrincipal(external), "")
}

func TestEachPrincipalHasOneTenant(t *testing.T) {
	set := replicaSet(t, `{namespace: shop, prefix: shop.}, {namespace: bank, prefix: bank.}`)
	set.Spec.Listeners = &[]hwv1alpha1.Listener{{OIDC: &hwv1alpha1.OIDCProvider{
		Principal: &hwv1alpha1.OIDCPrincipal{Prefix: "sso/"}, FallbackPrincipal: &hwv1alpha1.OIDCPrincipal{Prefix: "shop.sso/"},
	}}}
	for name, owner := range map[string]string{
		"shop.app": "shop", "CN=bank.app": "bank", "sso/bank.app": "bank", "shop.sso/bank.app": "shop",
		"system:serviceaccount:shop:app": "shop", "system:serviceaccount:shop-eu:app": "", "admin": "",
	} {
		for _, namespace := range []string{"shop", "bank", "ungranted"} {
			if got := Principals(set, namespace).Includes("User:" + name); got != (namespace == owner) {
				t.Errorf("%s belongs to %s: %t", name, namespace, got)
			}
		}
	}
}

func TestASizeLimitIncludesTheRecordsInTheBucket(t *testing.T) {
	grant, topic := shop(t, "topics: {maxPartitions: 9, maxRetentionSize: 1Mi}"), decode[hwv1alpha1.Topic](t, "spec: {topic: shop.a}")
	configs := map[string]string{"remote.storage.enable": "true", "local.retention.bytes": "1024"}
	expect(t, "only a local limit", grant.CheckTopic(nil, topic, configs), "spec.retention.size")
	configs["retention.bytes"] = "1048576"
	expect(t, "a total limit", grant.CheckTopic(nil, topic, configs), "")
}

func TestATenantCannotStopTheBackup(t *testing.T) {
	grant, topic := shop(t, "topics: {maxPartitions: 9}"), decode[hwv1alpha1.Topic](t, "spec: {topic: shop.a}")
	configs := map[string]string{"remote.storage.enable": "true", "remote.log.copy.disable": "TRUE"}
	grant.set.Spec.TieredStorage = &hwv1alpha1.TieredStorageSpec{}
	expect(t, "without a backup", grant.CheckTopic(nil, topic, configs), "")
	grant.set.Spec.TieredStorage.Backup = &hwv1alpha1.BackupSpec{}
	expect(t, "with a backup", grant.CheckTopic(nil, topic, configs), "ReadOnly")
	own, _ := For(grant.set, grant.set.Namespace)
	expect(t, "the ReplicaSet's namespace", own.CheckTopic(nil, topic, configs), "")
	configs["remote.log.copy.disable"] = "false"
	expect(t, "uploading", grant.CheckTopic(nil, topic, configs), "")
}

func TestASizeLimitAppliesToTheClustersSegmentSize(t *testing.T) {
	grant, topic := shop(t, "topics: {maxPartitions: 9, maxRetentionSize: 1Mi}"), decode[hwv1alpha1.Topic](t, "spec: {topic: shop.a}")
	grant.set.Spec.Config = &map[string]hwv1alpha1.ConfigValue{"log.segment.bytes": "1073741824"}
	configs := map[string]string{"retention.bytes": "1024"}
	expect(t, "inherited", grant.CheckTopic(nil, topic, configs), "segment.bytes")
	configs["segment.bytes"] = "1048576"
	expect(t, "overridden", grant.CheckTopic(nil, topic, configs), "")
}

func TestAPrincipalNeedsThePrefixOrTheNamespace(t *testing.T) {
	grant := shop(t, "users: {maxUsers: 9}")
	for fields, want := range map[string]string{
		"authentication: {type: Password}":                                                      "",
		"authentication: {type: Certificate}":                                                   "",
		"authentication: {type: External}, username: 'CN=shop.app,O=Example'":                   "",
		"authentication: {type: ServiceAccount, serviceAccountRef: {name: a}}":                  "",
		"authentication: {type: ServiceAccount, serviceAccountRef: {name: a, namespace: shop}}": "",
		"authentication: {type: ServiceAccount, serviceAccountRef: {name: a, namespace: bank}}": "another namespace",
		"authentication: {type: ServiceAccount, serviceAccountRef: {name: root}}":               "reserved",
		"authentication: {type: Password}, username: shop.root":                                 "reserved",
		"authentication: {type: Password}, username: shop_app":                                  "prefix",
		"authentication: {type: Certificate}, username: admin":                                  "prefix",
		"authentication: {type: External}, username: CN=admin":                                  "prefix",
		"authentication: {type: External}, username: 'O=shop.,CN=admin'":                        "prefix",
	} {
		expect(t, fields, grant.CheckPrincipal(user(t, fields)), want)
	}
	for _, authorization := range []*hwv1alpha1.AuthorizationSpec{nil, {Mode: hwv1alpha1.AuthorizationAudit}} {
		grant.set.Spec.ClientAccess, grant.set.Spec.Authorization = hwv1alpha1.ClientAccessOpen, authorization
		expect(t, "not enforced", grant.CheckPrincipal(user(t, "authentication: {type: Password}")), "Enforce")
	}
}

func TestConfineRemovesEveryACLOutsideTheGrant(t *testing.T) {
	for rule, want := range map[string]string{
		"{type: Topic, name: shop., patternType: Prefixed}, operations: [Delete]": "",
		"{type: Topic, name: shop.a}, operations: [All], permission: Deny":        "",
		"{type: Group, name: shop.a}, operations: [All]":                          "",
		"{type: TransactionalID, name: shop.a}, operations: [All]":                "",
		"{type: Topic, name: shop, patternType: Prefixed}, operations: [Read]":    "prefix",
		"{type: Topic, name: shop_a}, operations: [Read]":                         "prefix",
		"{type: Topic, name: '*'}, operations: [Describe]":                        "prefix",
		"{type: Topic, name: __consumer_offsets}, operations: [Read]":             "prefix",
		"{type: Topic, name: bank.a}, operations: [Read], permission: Deny":       "prefix",
		"{type: Group, name: '*'}, operations: [Read]":                            "prefix",
		"{type: TransactionalID, name: bank.a}, operations: [Write]":              "prefix",
		"{type: Cluster, name: shop.a}, operations: [Describe]":                   "Cluster",
		"{type: Topic, name: shop.a}, operations: [All]":                          "topicAdmin",
		"{type: Topic, name: shop.a}, operations: [Create]":                       "topicAdmin",
		"{type: Topic, name: shop.a}, operations: [Alter]":                        "topicAdmin",
		"{type: Topic, name: shop.a}, operations: [AlterConfigs]":                 "topicAdmin",
	} {
		for _, admin := range []bool{false, true} {
			if admin && want == "topicAdmin" {
				want = ""
			}
			confined, err := shop(t, fmt.Sprintf("users: {maxUsers: 9, topicAdmin: %t}", admin)).Confine(user(t, "acls: [{resource: "+rule+"}]"), nil)
			expect(t, rule, err, want)
			if kept := len(confined.Spec.ACLs[0].Operations) > 0; kept != (want == "") {
				t.Errorf("%s: kept is %t", rule, kept)
			}
		}
	}
	many := user(t, "acls: [{resource: {type: Topic, name: shop.a}, operations: [Read, Write]}]")
	many.Spec.ACLs = slices.Repeat(many.Spec.ACLs, hwv1alpha1.MaxTenantACLs/2+1)
	_, err := shop(t, "users: {maxUsers: 9}").Confine(many, nil)
	expect(t, "many", err, "258 operations")
}

func TestAUserKeepsDenialsOutsideTheGrantButAddsNone(t *testing.T) {
	existing := user(t, `acls: [{resource: {type: Topic, name: bank.a}, operations: [Read], permission: Deny, host: "*"},`+
		`{resource: {type: Topic, name: bank.b}, operations: [Read]}]`).Spec.ACLs
	for rule, want := range map[string]string{
		"name: bank.a}, operations: [Read], permission: Deny":                        "",
		"name: bank.a, patternType: Literal}, operations: [Read], permission: Deny":  "",
		"name: bank.a, patternType: Prefixed}, operations: [Read], permission: Deny": "prefix",
		"name: bank.a}, operations: [Read], permission: Deny, host: 192.0.2.1":       "prefix",
		"name: bank.a}, operations: [All], permission: Deny":                         "prefix",
		"name: bank.a}, operations: [Read]":                                          "prefix",
		"name: bank.b}, operations: [Read], permission: Deny":                        "prefix",
		"name: bank.b}, operations: [Read]":                                          "prefix",
	} {
		_, err := shop(t, "users: {maxUsers: 9}").Confine(user(t, "acls: [{resource: {type: Topic, "+rule+"}]"), existing)
		expect(t, rule, err, want)
	}
}

func TestQuotasDefaultToTheLimitAndNeverExceedIt(t *testing.T) {
	grant := shop(t, "users: {maxUsers: 9, producerByteRate: 1Mi}")
	for quotas, want := range map[string]struct {
		producer int64
		text     string
	}{
		"":                      {1 << 20, ""},
		"producerByteRate: 1Ki": {1 << 10, ""},
		"producerByteRate: 2Mi": {1 << 20, "at most 1Mi"},
		"consumerByteRate: 1Ki": {1 << 20, "not granted"},
	} {
		confined, err := grant.Confine(user(t, "quotas: {"+quotas+"}"), nil)
		expect(t, quotas, err, want.text)
		if got := confined.Spec.Quotas; got.ProducerByteRate.Value() != want.producer || got.ConsumerByteRate != nil {
			t.Errorf("%s: got %+v", quotas, got)
		}
	}
}

func TestRequestAndMutationQuotasAreConfinedLikeByteRates(t *testing.T) {
	grant := shop(t, "users: {maxUsers: 9, requestPercentage: 2000, controllerMutationRate: 2}")
	for quotas, want := range map[string]struct{ confined, text string }{
		"": {"2000 2", ""},
		"requestPercentage: 5, controllerMutationRate: '0.1'": {"5 100m", ""},
		"requestPercentage: 2001":                             {"2000 2", "at most 2000"},
		"controllerMutationRate: '2.5'":                       {"2000 2", "at most 2"},
	} {
		confined, err := grant.Confine(user(t, "quotas: {"+quotas+"}"), nil)
		expect(t, quotas, err, want.text)
		q := confined.Spec.Quotas
		if got := fmt.Sprint(*q.RequestPercentage, q.ControllerMutationRate); got != want.confined {
			t.Errorf("%s: got %s, want %s", quotas, got, want.confined)
		}
	}
}

func TestOverlappingGrantsAreBothSuspendedWithoutNamingEachOther(t *testing.T) {
	for prefix, overlapping := range map[string]bool{"shop.": true, "shop_": true, "shop_eu.": true, "shop-": false, "shops.": false} {
		const rest = "topics: {maxPartitions: 9}, users: {maxUsers: 9}"
		set := replicaSet(t, fmt.Sprintf("{namespace: first, prefix: shop., %s}, {namespace: second, prefix: %s, %[1]s}", rest, prefix))
		for namespace, own := range map[string]string{"first": "shop.", "second": prefix} {
			want := ""
			if overlapping {
				want = "the grant for namespace " + namespace + " is invalid; the administrator of ReplicaSet kafka/logs must correct spec.tenants"
			}
			grant, _ := For(set, namespace)
			_, err := grant.Confine(user(t, ""), nil)
			expect(t, prefix, err, want)
			expect(t, prefix, grant.CheckTopicName(own+"a"), want)
		}
		if problems := Problems(set, nil); (len(problems) == 2) != overlapping {
			t.Errorf("%s: problems %q", prefix, problems)
		}
	}
}

func TestProblemsNameTheEntriesWithoutEffect(t *testing.T) {
	set := replicaSet(t, "{namespace: kafka, prefix: a.}, {namespace: shop, prefix: a.b.}, {namespace: bank, prefix: b.}")
	got := Problems(set, []string{"kafka", "shop"})
	if len(got) != 2 || !strings.HasPrefix(got[0], "spec.tenants[kafka] has no effect") || !strings.HasPrefix(got[1], "spec.tenants[bank] has no effect") {
		t.Errorf("got %q", got)
	}
}

func TestATenantsPrefixMayFollowAnOIDCPrefix(t *testing.T) {
	set := replicaSet(t, `{namespace: shop, prefix: shop., users: {maxUsers: 9}}, {namespace: bank, prefix: bank.}`)
	set.Spec.Authorization.SuperUsers = []string{"User:sso/shop.root"}
	set.Spec.Listeners = decode[[]hwv1alpha1.Listener](t, `[{name: plain}, {oidc: {issuer: a}},
		{oidc: {principal: {prefix: sso/}, fallbackPrincipal: {prefix: sso/client/}}},
		{oidc: {principal: {prefix: bank.}, fallbackPrincipal: {prefix: sso/shop.staff/}}},
		{oidc: {principal: {prefix: "system:serviceaccount:bank:"}}}]`)
	grant, _ := For(set, "shop")
	for name, want := range map[string]string{
		"shop.app": "", "sso/shop.app": "", "sso/client/shop.app": "",
		"sso/shop.root": "reserved",
		"sso/bank.app":  "prefix", "other/shop.app": "prefix", "sso/CN=shop.app": "prefix", "CN=sso/shop.app": "prefix",
		"bank.shop.app": "prefix", "sso/shop.staff/admin": "prefix", "system:serviceaccount:bank:shop.app": "prefix",
	} {
		expect(t, name, grant.CheckPrincipal(user(t, "authentication: {type: External}, username: '"+name+"'")), want)
	}
	// A password would let the tenant log in as the provider's client.
	expect(t, "password", grant.CheckPrincipal(user(t, "authentication: {type: Password}, username: sso/shop.app")), "prefix")
}

func TestAnOIDCPrefixCountsWhileBrokersServeItsListener(t *testing.T) {
	set := replicaSet(t, `{namespace: shop, prefix: shop., users: {maxUsers: 9}}`)
	set.Status.Listeners = *decode[[]hwv1alpha1.ListenerStatus](t, `[{state: Removing, applied: '{"oidc": {"principal": {"prefix": "sso/"}}}'}, {applied: '{'}]`)
	grant, _ := For(set, "shop")
	u, other := user(t, "authentication: {type: External}, username: sso/shop.app"), user(t, "authentication: {type: External}, username: old/shop.app")
	other.Status = *decode[hwv1alpha1.UserStatus](t, `conditions: [{type: Accepted, status: "True"}]`)
	expect(t, "held", grant.CheckPrincipal(u), "")
	expect(t, "another prefix", grant.CheckPrincipal(other), "prefix")
	set.Status.Listeners = nil
	expect(t, "removed", grant.CheckPrincipal(u), "prefix")
}
