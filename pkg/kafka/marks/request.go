package marks

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/metadata"
)

// Request returns the request that changes a reserved resource. Only the controller listener accepts it.
func Request(resource string, changes ...kmsg.IncrementalAlterConfigsRequestResourceConfig) *kmsg.IncrementalAlterConfigsRequest {
	return &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: resource, Configs: changes,
	}}}
}

// Records returns those that apply a request for a resource whose changes need no checks.
func Records(_ *metadata.Image, r *kmsg.IncrementalAlterConfigsRequestResource) (records []metadata.Record) {
	for _, c := range r.Configs {
		record := &metadata.ConfigRecord{ResourceType: metadata.ResourceBroker, ResourceName: r.ResourceName, Name: c.Name}
		if c.Op != kmsg.IncrementalAlterConfigOpDelete {
			record.Value = c.Value
		}
		records = append(records, record)
	}
	return records
}
