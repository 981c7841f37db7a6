package cluster

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// SetTopicConfig sets a config of a topic.
func (c *Cluster) SetTopicConfig(ctx context.Context, topic, key, value string) error {
	return c.alterConfig(ctx, kmsg.ConfigResourceTypeTopic, topic, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Value: &value})
}

// SetBrokerConfig sets a dynamic config of all brokers.
func (c *Cluster) SetBrokerConfig(ctx context.Context, key, value string) error {
	return c.alterConfig(ctx, kmsg.ConfigResourceTypeBroker, "", kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Value: &value})
}

// ResetBrokerConfig reverts SetBrokerConfig.
func (c *Cluster) ResetBrokerConfig(ctx context.Context, key string) error {
	return c.alterConfig(ctx, kmsg.ConfigResourceTypeBroker, "", kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Op: kmsg.IncrementalAlterConfigOpDelete})
}

func (c *Cluster) alterConfig(ctx context.Context, kind kmsg.ConfigResourceType, name string, change kmsg.IncrementalAlterConfigsRequestResourceConfig) error {
	request := kmsg.NewPtrIncrementalAlterConfigsRequest()
	request.Resources = append(request.Resources, kmsg.IncrementalAlterConfigsRequestResource{
		ResourceType: kind, ResourceName: name, Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{change},
	})
	response, err := request.RequestWith(ctx, c.admin)
	if err == nil {
		err = responseError(response.Resources[0].ErrorCode, response.Resources[0].ErrorMessage)
	}
	if err != nil {
		return fmt.Errorf("alter %s: %w", change.Name, err)
	}
	return nil
}
