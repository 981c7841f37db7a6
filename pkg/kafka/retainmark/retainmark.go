// Package retainmark defines how the metadata records the topics that an object with the deletion policy Retain names.
// The active controller rejects a client's request to delete one, also while the operator is down.
//
// The records are configs of a broker resource whose name is no broker id. Clients can neither describe nor alter it,
// a restore does not import it, and releases up to 0.4.0 ignore it.
package retainmark

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// ResourceName is the name of the resource of type metadata.ResourceBroker.
const ResourceName = "highwater.retained"

// maxChanges keeps a request within one batch of the metadata log.
const maxChanges = 1000

// Of returns the object that retains a topic, as in "Topic shop/orders".
func Of(image *metadata.Image, topic ident.UUID) (object string, retained bool) {
	return configs(image).Get(topic.String())
}

// Request returns the next request that brings the marks closer to wanted, or nil if they are equal. It ignores the
// topics that do not exist. Only the controller listener accepts it.
func Request(image *metadata.Image, wanted map[ident.UUID]string) *kmsg.IncrementalAlterConfigsRequest {
	var changes []kmsg.IncrementalAlterConfigsRequestResourceConfig
	for key := range configs(image).All() {
		if id, _ := ident.ParseUUID(key); wanted[id] == "" {
			changes = append(changes, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Op: kmsg.IncrementalAlterConfigOpDelete})
		}
	}
	for id, object := range wanted {
		_, exists := image.TopicByID(id)
		if stored, _ := Of(image, id); exists && stored != object {
			changes = append(changes, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: id.String(), Value: &object})
		}
	}
	if len(changes) == 0 {
		return nil
	}
	return &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: ResourceName, Configs: changes[:min(len(changes), maxChanges)],
	}}}
}

// Records returns those that apply a request for the resource.
func Records(image *metadata.Image, r *kmsg.IncrementalAlterConfigsRequestResource) (records []metadata.Record) {
	for _, c := range r.Configs {
		id, _ := ident.ParseUUID(c.Name)
		_, exists := image.TopicByID(id)
		stored, marked := configs(image).Get(c.Name)
		switch remove := c.Op == kmsg.IncrementalAlterConfigOpDelete || c.Value == nil; {
		case remove && marked:
			records = append(records, record(c.Name, nil))
		case !remove && exists && stored != *c.Value:
			records = append(records, record(c.Name, c.Value))
		}
	}
	return records
}

// Removal returns the record that removes the mark of a topic.
func Removal(topic ident.UUID) *metadata.ConfigRecord { return record(topic.String(), nil) }

func configs(image *metadata.Image) metadata.Config {
	return image.Config(metadata.ResourceBroker, ResourceName)
}

func record(key string, value *string) *metadata.ConfigRecord {
	return &metadata.ConfigRecord{ResourceType: metadata.ResourceBroker, ResourceName: ResourceName, Name: key, Value: value}
}
