package groupconfig

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/kafka/tenantlimit"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// aliases abbreviates the configs in the tables.
var aliases = map[string]string{
	"dlq": "errors.deadletterqueue.topic.name", "copy": "errors.deadletterqueue.copy.record.enable", "limit": "share.delivery.count.limit",
	"lock": "share.record.lock.duration.ms", "reset": "share.auto.offset.reset", "isolation": "share.isolation.level", "typo": "share.lock",
}

func entry(name, configs string) hwv1alpha1.UserGroup {
	group := hwv1alpha1.UserGroup{Name: name, Config: map[string]hwv1alpha1.ConfigValue{}}
	for pair := range strings.FieldsSeq(configs) {
		alias, value, _ := strings.Cut(pair, "=")
		group.Config[aliases[alias]] = hwv1alpha1.ConfigValue(value)
	}
	return group
}

// imageOf has the tenant shop. and the groups' configs.
func imageOf(t *testing.T, groups []hwv1alpha1.UserGroup, records ...metadata.Record) *metadata.Image {
	records = append(records, &metadata.ConfigRecord{ResourceType: metadata.ResourceBroker, ResourceName: tenantlimit.ResourceName, Name: "shop.", Value: new("{}")})
	for _, group := range groups {
		for name, value := range group.Configs() {
			records = append(records, &metadata.ConfigRecord{ResourceType: metadata.ResourceGroup, ResourceName: group.Name, Name: name, Value: &value})
		}
	}
	delta := metadata.NewDelta(metadata.Empty())
	for _, record := range records {
		if err := delta.Replay(record); err != nil {
			t.Fatal(err)
		}
	}
	return delta.Image(0, 0)
}

func summary(c Change) string {
	if c.Invalid != nil {
		return "invalid"
	}
	var parts []string
	for _, alias := range slices.Sorted(maps.Keys(aliases)) {
		name := aliases[alias]
		if value, set := c.Set[name]; set {
			parts = append(parts, alias+"="+value)
		}
		if slices.Contains(c.Remove, name) {
			parts = append(parts, "-"+alias)
		}
		for _, held := range c.Held {
			if held.Field == "spec.groups[g].config["+name+"]" {
				parts = append(parts, "held:"+alias+":"+held.Confirm)
			}
		}
	}
	for _, l := range c.Losses {
		parts = append(parts, l.Reason)
	}
	return strings.Join(parts, " ")
}

func TestOmittedConfigIsResetUnlessThatLosesOrExposesRecords(t *testing.T) {
	for _, c := range []struct{ committed, specified, want string }{
		{"", "limit=8 reset=earliest", "limit=8 reset=earliest"},
		{"limit=8", "limit=8", ""},
		{"lock=20000 limit=2", "", "-limit -lock"},
		{"limit=8", "", "held:limit:5"},
		{"limit=8 dlq=dlq.a copy=true", "", `held:copy:false held:dlq:"" -limit`},
		{"dlq=dlq.a copy=true", "dlq=", "-copy dlq= DurabilityLowered"},
		{"dlq= reset=latest", "", "-dlq -reset"},
		{"reset=earliest isolation=read_committed", "", "held:isolation:read_uncommitted held:reset:latest"},
		{"reset=by_duration:PT1H", "reset=earliest", "reset=earliest"},
		{"isolation=read_committed", "isolation=read_uncommitted", "isolation=read_uncommitted AccessOpened"},
		{"", "typo=1", "invalid"},
		{"", "lock=5", "invalid"},
		{"lock=5", "lock=5 limit=6", "limit=6"},
		{"", "dlq=shop.dlq.a", "dlq=shop.dlq.a"},
		{"", "dlq=shop.orders", "invalid"},
		{"", "dlq=ads.dlq.a", "invalid"},
	} {
		if got := summary(Plan(imageOf(t, []hwv1alpha1.UserGroup{entry("g", c.committed)}), entry("g", c.specified))); got != c.want {
			t.Errorf("from %q to %q: got %q, want %q", c.committed, c.specified, got, c.want)
		}
	}
}

func TestOmittedConfigsStayWhileAMirrorCopies(t *testing.T) {
	link := mirrorlink.Link{Serial: 1, Mirror: "m", State: mirrorlink.Copying}.String()
	image := imageOf(t, []hwv1alpha1.UserGroup{entry("g", "lock=20000 dlq=dlq.a")}, &metadata.TopicRecord{Name: "t", TopicID: ident.UUID{9}},
		&metadata.ConfigRecord{ResourceType: metadata.ResourceTopic, ResourceName: "t", Name: mirrorlink.ConfigName, Value: &link})
	if c := Plan(image, entry("g", "limit=6")); !c.Deferred || summary(c) != "limit=6" {
		t.Errorf("got %+v", c)
	}
}

func TestTenantConfiguresOnlyItsOwnGroupsWithItsOwnTopics(t *testing.T) {
	set := &resolved.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: "kafka"}}
	set.Spec.Tenants = &[]hwv1alpha1.Tenant{{Namespace: "shop", Prefix: "shop."}}
	grant, _ := tenancy.For(set, "shop")
	committed := []hwv1alpha1.UserGroup{entry("shop.old", "dlq=dlq.old")}
	for i := range hwv1alpha1.MaxTenantGroups - 1 {
		committed = append(committed, entry(fmt.Sprint("shop.", i), "limit=6"))
	}
	full := imageOf(t, committed)
	for _, c := range []struct{ group, configs, want string }{
		{"shop.0", "dlq=shop.dlq.a", ""}, {"shop.old", "dlq=dlq.old", ""}, {"shop.new", "", ""},
		{"ads.0", "", "prefix"}, {"shop.0", "dlq=dlq.old", "dead-letter"}, {"shop.0", "dlq=ads.dlq.a", "dead-letter"}, {"shop.new", "limit=6", "limit of"},
	} {
		if err := grant.CheckGroup(full, entry(c.group, c.configs)); (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestAdministratorAndThenTheOldestUserDecideAGroup(t *testing.T) {
	user := func(namespace string, created int64, configs string) hwv1alpha1.User {
		u := hwv1alpha1.User{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: fmt.Sprint("u", created), CreationTimestamp: metav1.Unix(created, 0)}}
		u.Spec.ReplicaSetRef.Namespace, u.Spec.Groups = "kafka", []hwv1alpha1.UserGroup{entry("g", configs)}
		return u
	}
	u := user("shop", 2, "limit=6")
	for want, other := range map[string]hwv1alpha1.User{
		"no rival": user("shop", 3, "limit=7"), "<nil>": user("shop", 1, "limit=6"),
		"User u1 has other": user("shop", 1, "limit=7"), "a User in another namespace": user("kafka", 3, ""),
	} {
		got := "no rival"
		if rival := Rival(&u, "g", []hwv1alpha1.User{u, other}); rival != nil {
			got = fmt.Sprint(CheckRival(&u, rival, "g"))
		}
		if !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
