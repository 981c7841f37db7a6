// Package visible gives a client the part of the cluster's state that its ACLs allow it to see. With it, the plugin
// reports and plans for a tenant with the same code as for an administrator, who reads the whole metadata log.
//
// The result is built from an allowlist, so a new kind of record or config stays hidden until it is added here.
package visible

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/kafka/brokerquery"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/kafka/tenantlimit"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// The queries.
const (
	// MetadataQuery returns all that was committed before the query, or fails with ErrUnconfirmed.
	MetadataQuery brokerquery.Kind[struct{}, Metadata] = "metadata"
	// ReplicaQuery returns a broker's view of its replica of a partition. It needs Describe on the topic.
	ReplicaQuery brokerquery.Kind[Partition, nodeapi.Broker] = "replica"
	// QueuesQuery returns a broker's windows of the named share group, or of all for "". It omits those whose group or
	// topic the principal may not describe.
	QueuesQuery brokerquery.Kind[string, nodeapi.QueueList] = "queues"
)

// ErrUnconfirmed means that the quorum leader has not confirmed that a broker's metadata is current. Without a quorum, or
// while it is isolated, a broker's metadata shows every partition as it was before.
var ErrUnconfirmed = kerr.LeaderNotAvailable

// Partition is the argument of ReplicaQuery.
type Partition struct {
	Topic string `json:"topic"`
	Index int32  `json:"index"`
}

// Metadata is what a principal may see of the committed metadata.
type Metadata struct {
	ClusterID ident.UUID `json:"clusterId"`
	Principal string     `json:"principal"`
	// Snapshot has the feature levels, the brokers without their addresses, the defaults of topic configs, and the topics
	// that the principal may describe. For a tenant, it also has the defaults and bounds of group configs, and the
	// configs of the tenant's groups on which the principal has DescribeConfigs.
	Snapshot   []byte              `json:"snapshot"`
	SnapshotID metadata.SnapshotID `json:"snapshotId"`
	// WithoutConfigs has the topics on which the principal lacks DescribeConfigs. Of their configs, Snapshot has only those
	// that explain their health.
	WithoutConfigs []string `json:"withoutConfigs,omitempty"`
	// Tenant is nil unless the principal is a tenant's, and that tenant's grant is in force.
	Tenant *Tenant `json:"tenant,omitempty"`
}

// Tenant describes the grant of the principal's tenant.
type Tenant struct {
	// Spec is that of tenantlimit.Limits.
	Spec json.RawMessage `json:"spec,omitempty"`
	// HiddenPartitions count against the tenant's limit, but are not in the snapshot.
	HiddenPartitions int `json:"hiddenPartitions,omitempty"`
	// HiddenGroups counts the tenant's groups that have configs, but are not in the snapshot.
	HiddenGroups int `json:"hiddenGroups,omitempty"`
}

// Image decodes the snapshot.
func (m *Metadata) Image() (*metadata.Image, error) {
	image, _, err := metadata.ReadSnapshot(m.Snapshot, m.SnapshotID)
	return image, err
}

// Access is what a principal may see of a topic.
type Access int

// Each value includes the previous ones.
const (
	Nothing Access = iota
	Partitions
	Configs
)

// Of selects the metadata for a principal. topics has its Access to each topic, and groups those on which it has
// DescribeConfigs. The result lacks the ClusterID.
func Of(image *metadata.Image, principal string, topics map[string]Access, groups map[string]bool) (Metadata, error) {
	m, records := Metadata{Principal: principal}, structure(image, topics)
	for _, key := range topicconfig.Keys() {
		if value, set := image.Config(metadata.ResourceBroker, metadata.ClusterDefault).Get(key.Synonym); set {
			records = append(records, &metadata.ConfigRecord{ResourceType: metadata.ResourceBroker, ResourceName: metadata.ClusterDefault, Name: key.Synonym, Value: &value})
		}
	}
	prefix, limits, isTenant := tenantlimit.OfPrincipal(image, principal)
	if isTenant {
		ofGroups, hidden := groupConfigs(image, prefix, groups)
		records = append(records, ofGroups...)
		m.Tenant = &Tenant{Spec: limits.Spec, HiddenPartitions: tenantlimit.UsedPartitions(image, prefix, ""), HiddenGroups: hidden}
	}
	for topic := range image.Topics() {
		access := topics[topic.Name]
		if access == Nothing {
			continue
		}
		records = append(records, configs(image, topic, access)...)
		if access < Configs {
			m.WithoutConfigs = append(m.WithoutConfigs, topic.Name)
		}
		if isTenant && strings.HasPrefix(topic.Name, prefix) {
			m.Tenant.HiddenPartitions -= topic.NumPartitions()
			records = append(records, tenantlimit.CopyMark(image, topic.ID)...)
		}
	}
	delta := metadata.NewDelta(metadata.Empty())
	for _, record := range records {
		if err := delta.Replay(record); err != nil {
			return Metadata{}, fmt.Errorf("select the visible metadata: %w", err)
		}
	}
	selected := delta.Image(image.Position())
	m.Snapshot, m.SnapshotID = metadata.AppendSnapshot(nil, selected, metadata.SnapshotHeader{}), selected.SnapshotID()
	return m, nil
}

// structure returns the records of the features, the brokers and the visible topics, which precede all others.
func structure(image *metadata.Image, topics map[string]Access) (records []metadata.Record) {
	included := false // whether the topic of the following partitions is
	for record := range image.Records() {
		switch r := record.(type) {
		case *metadata.FeatureLevelRecord:
			included = true
		case *metadata.RegisterBrokerRecord:
			included, r.EndPoints = true, nil
		case *metadata.RegisterControllerRecord:
			included = false
		case *metadata.TopicRecord:
			included = topics[r.Name] > Nothing
		case *metadata.PartitionRecord:
		default:
			return records
		}
		if included {
			records = append(records, record)
		}
	}
	return records
}

func configs(image *metadata.Image, topic *metadata.Topic, access Access) (records []metadata.Record) {
	add := func(name, value string) {
		records = append(records, &metadata.ConfigRecord{ResourceType: metadata.ResourceTopic, ResourceName: topic.Name, Name: name, Value: &value})
	}
	for name, value := range image.Config(metadata.ResourceTopic, topic.Name).All() {
		if _, public := topicconfig.Lookup(name); public && access == Configs || name == topicconfig.MinInsyncReplicas || name == topicconfig.RemoteStorageEnable {
			add(name, value)
		}
	}
	if link := mirrorlink.Of(image, topic.Name); link.ReadOnly() { // The rest of the link describes the source.
		add(mirrorlink.ConfigName, mirrorlink.Link{Serial: link.Serial, Mirror: link.Mirror, State: link.State}.String())
	}
	return records
}

// groupConfigs returns what a tenant needs to plan its groups, and counts those that are not among the allowed.
func groupConfigs(image *metadata.Image, prefix string, allowed map[string]bool) (records []metadata.Record, hidden int) {
	for name, value := range image.Config(metadata.ResourceBroker, metadata.ClusterDefault).All() {
		if brokerconfig.AppliesToGroups(name) {
			records = append(records, &metadata.ConfigRecord{ResourceType: metadata.ResourceBroker, ResourceName: metadata.ClusterDefault, Name: name, Value: &value})
		}
	}
	for resource, config := range image.Configs() {
		switch {
		case resource.Type != metadata.ResourceGroup || !strings.HasPrefix(resource.Name, prefix):
		case !allowed[resource.Name]:
			hidden++
		default:
			for name, value := range config.All() {
				records = append(records, &metadata.ConfigRecord{ResourceType: resource.Type, ResourceName: resource.Name, Name: name, Value: &value})
			}
		}
	}
	return records, hidden
}
