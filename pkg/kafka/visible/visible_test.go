package visible

import (
	"bytes"
	"maps"
	"slices"
	"testing"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/kafka/tenantlimit"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// cluster has the word secret in everything that User:shop.app may not see.
func cluster(t *testing.T) *metadata.Image {
	config := func(kind int8, resource, name, value string) metadata.Record {
		return &metadata.ConfigRecord{ResourceType: kind, ResourceName: resource, Name: name, Value: &value}
	}
	link := mirrorlink.Link{Serial: 1, Mirror: "copy", State: mirrorlink.Copying, SourceCluster: "secret"}
	records := []metadata.Record{&metadata.RegisterBrokerRecord{EndPoints: []metadata.Endpoint{{Name: "INTERNAL", Host: "secret"}}}}
	for i, name := range []string{"secret.orders", "shop.carts", "shop.orders", "shop.secret"} {
		id, on := ident.UUID{byte(i + 1)}, []ident.NodeID{0}
		records = append(records, &metadata.TopicRecord{Name: name, TopicID: id},
			&metadata.PartitionRecord{TopicID: id, Replicas: on, ISR: on}, &metadata.PartitionRecord{TopicID: id, PartitionID: 1, Replicas: on, ISR: on},
			config(metadata.ResourceTopic, name, "min.insync.replicas", "1"), config(metadata.ResourceTopic, name, "retention.ms", "5"))
	}
	records = append(records,
		config(metadata.ResourceTopic, "shop.orders", mirrorlink.ConfigName, link.String()),
		config(metadata.ResourceBroker, metadata.ClusterDefault, "log.retention.ms", "7"),
		config(metadata.ResourceBroker, metadata.ClusterDefault, "secret", "1"),
		config(metadata.ResourceBroker, metadata.ClusterDefault, "group.share.max.delivery.count.limit", "20"),
		config(metadata.ResourceGroup, "shop.jobs", "share.delivery.count.limit", "3"),
		config(metadata.ResourceGroup, "shop.secret", "share.delivery.count.limit", "3"),
		config(metadata.ResourceGroup, "secret.jobs", "share.delivery.count.limit", "3"),
		config(metadata.ResourceGroup, "secret.mail", "share.delivery.count.limit", "3"),
		config(metadata.ResourceBroker, tenantlimit.ResourceName, "secret.", `{"principals":["User:secret."],"spec":"secret"}`),
		config(metadata.ResourceBroker, tenantlimit.ResourceName, "shop.", `{"principals":["User:shop."],"spec":"own"}`),
		&metadata.AccessControlEntryRecord{ID: ident.UUID{9}, ResourceType: 2, PatternType: 3, ResourceName: "secret", Principal: "User:secret", Host: "*", Operation: 3, PermissionType: 3},
		&metadata.UserScramCredentialRecord{Name: "secret", Mechanism: 2, Iterations: 4096})
	delta := metadata.NewDelta(metadata.Empty())
	for _, record := range records {
		metadata.Pinned.Stamp(record)
		if err := delta.Replay(record); err != nil {
			t.Fatal(err)
		}
	}
	return delta.Image(40, 2)
}

func TestAPrincipalSeesOnlyWhatItsACLsAndItsGrantCover(t *testing.T) {
	m, err := Of(cluster(t), "User:shop.app", map[string]Access{"shop.carts": Partitions, "shop.orders": Configs}, map[string]bool{"shop.jobs": true, "secret.jobs": true})
	if err != nil {
		t.Fatal(err)
	}
	image, err := m.Image()
	if err != nil {
		t.Fatal(err)
	}
	if bytes.Contains(m.Snapshot, []byte("secret")) || image.NumTopics() != 2 || image.NumBrokers() != 1 {
		t.Errorf("the snapshot is %q", m.Snapshot)
	}
	if string(m.Tenant.Spec) != `"own"` || m.Tenant.HiddenPartitions != 2 || m.Tenant.HiddenGroups != 1 || !slices.Equal(m.WithoutConfigs, []string{"shop.carts"}) {
		t.Errorf("got %+v, without the configs of %v", m.Tenant, m.WithoutConfigs)
	}
	for resource, want := range map[metadata.ConfigResource][]string{
		{Type: metadata.ResourceTopic, Name: "shop.carts"}:             {"min.insync.replicas"},
		{Type: metadata.ResourceTopic, Name: "shop.orders"}:            {mirrorlink.ConfigName, "min.insync.replicas", "retention.ms"},
		{Type: metadata.ResourceBroker, Name: metadata.ClusterDefault}: {"group.share.max.delivery.count.limit", "log.retention.ms"},
		{Type: metadata.ResourceGroup, Name: "shop.jobs"}:              {"share.delivery.count.limit"},
	} {
		if got := slices.Sorted(maps.Keys(maps.Collect(image.Config(resource.Type, resource.Name).All()))); !slices.Equal(got, want) {
			t.Errorf("%v has the configs %v, want %v", resource, got, want)
		}
	}
	if link := mirrorlink.Of(image, "shop.orders"); link.Mirror != "copy" || !link.ReadOnly() {
		t.Errorf("the link is %+v", link)
	}
}

func TestAPrincipalOfNoTenantSeesNoGrant(t *testing.T) {
	if m, err := Of(cluster(t), "User:billing", nil, nil); err != nil || m.Tenant != nil || bytes.Contains(m.Snapshot, []byte("shop")) {
		t.Errorf("got %+v, %v", m, err)
	}
}
