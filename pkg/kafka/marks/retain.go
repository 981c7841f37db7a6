package marks

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// RetainResource is the name of the resource of type metadata.ResourceBroker.
const RetainResource = "highwater.retained"

// maxChanges keeps a request within one batch of the metadata log.
const maxChanges = 1000

// Retained returns the object that retains a topic, as in "Topic shop/orders".
func Retained(image *metadata.Image, topic ident.UUID) (object string, retained bool) {
	return retainConfigs(image).Get(topic.String())
}

// RetainRequest returns the next request that brings the marks closer to wanted, or nil if they are equal. It ignores the
// topics that do not exist. Only the controller listener accepts it.
func RetainRequest(image *metadata.Image, wanted map[ident.UUID]string) *kmsg.IncrementalAlterConfigsRequest {
	var changes []kmsg.IncrementalAlterConfigsRequestResourceConfig
	for key := range retainConfigs(image).All() {
		if id, _ := ident.ParseUUID(key); wanted[id] == "" {
			changes = append(changes, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Op: kmsg.IncrementalAlterConfigOpDelete})
		}
	}
	for id, object := range wanted {
		_, exists := image.TopicByID(id)
		if stored, _ := Retained(image, id); exists && stored != object {
			changes = append(changes, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: id.String(), Value: &object})
		}
	}
	if len(changes) == 0 {
		return nil
	}
	return Request(RetainResource, changes[:min(len(changes), maxChanges)]...)
}

// RetainRecords returns those that apply a request for the resource.
func RetainRecords(image *metadata.Image, r *kmsg.IncrementalAlterConfigsRequestResource) (records []metadata.Record) {
	for _, c := range r.Configs {
		id, _ := ident.ParseUUID(c.Name)
		_, exists := image.TopicByID(id)
		stored, marked := retainConfigs(image).Get(c.Name)
		switch remove := c.Op == kmsg.IncrementalAlterConfigOpDelete || c.Value == nil; {
		case remove && marked:
			records = append(records, retainRecord(c.Name, nil))
		case !remove && exists && stored != *c.Value:
			records = append(records, retainRecord(c.Name, c.Value))
		}
	}
	return records
}

// RetainRemoval returns the record that removes the mark of a topic.
func RetainRemoval(topic ident.UUID) *metadata.ConfigRecord { return retainRecord(topic.String(), nil) }

func retainConfigs(image *metadata.Image) metadata.Config {
	return image.Config(metadata.ResourceBroker, RetainResource)
}

func retainRecord(key string, value *string) *metadata.ConfigRecord {
	return &metadata.ConfigRecord{ResourceType: metadata.ResourceBroker, ResourceName: RetainResource, Name: key, Value: value}
}
