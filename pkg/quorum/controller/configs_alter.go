package controller

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// IncrementalAlterConfigs (44, KIP-339) sets, deletes, appends to and subtracts from the configs of topics, groups, single
// brokers and the cluster default. A resource gets all of its changes or none. Errors per resource: INVALID_REQUEST,
// UNKNOWN_TOPIC_OR_PARTITION, INVALID_TOPIC_EXCEPTION, INVALID_CONFIG and POLICY_VIOLATION for a tenant's limit.
// Enabling unclean elections immediately elects leaders for offline partitions.
// Changing the min ISR clears ELRs: see clearELRs.
func (c *Controller) IncrementalAlterConfigs(now ident.Instant, request *kmsg.IncrementalAlterConfigsRequest) Decision {
	return c.decideConfigs(now, request, false)
}

// AlterConfigs (33) replaces all configs of each resource: those that the request omits are deleted.
func (c *Controller) AlterConfigs(now ident.Instant, request *kmsg.AlterConfigsRequest) Decision {
	incremental := &kmsg.IncrementalAlterConfigsRequest{ValidateOnly: request.ValidateOnly}
	for _, r := range request.Resources {
		resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: r.ResourceType, ResourceName: r.ResourceName}
		for _, config := range r.Configs {
			resource.Configs = append(resource.Configs, configChange{Name: config.Name, Op: kmsg.IncrementalAlterConfigOpSet, Value: config.Value})
		}
		incremental.Resources = append(incremental.Resources, resource)
	}
	d := c.decideConfigs(now, incremental, true)
	response := request.ResponseKind().(*kmsg.AlterConfigsResponse)
	for _, r := range d.Response.(*kmsg.IncrementalAlterConfigsResponse).Resources {
		response.Resources = append(response.Resources, kmsg.AlterConfigsResponseResource(r))
	}
	d.Response = response
	return d
}

type configChange = kmsg.IncrementalAlterConfigsRequestResourceConfig

// decideConfigs applies a request. With replace, it also deletes the configs that a resource's changes do not name.
func (c *Controller) decideConfigs(now ident.Instant, request *kmsg.IncrementalAlterConfigsRequest, replace bool) Decision {
	response := request.ResponseKind().(*kmsg.IncrementalAlterConfigsResponse)
	answer := func(r *kmsg.IncrementalAlterConfigsRequestResource, why *refusal) {
		resource := kmsg.NewIncrementalAlterConfigsResponseResource()
		resource.ResourceType, resource.ResourceName = r.ResourceType, r.ResourceName
		why.put(&resource.ErrorCode, &resource.ErrorMessage)
		response.Resources = append(response.Resources, resource)
	}
	all := func(why *refusal) *kmsg.IncrementalAlterConfigsResponse {
		response.Resources = nil
		for i := range request.Resources {
			answer(&request.Resources[i], why)
		}
		return response
	}
	if !c.active {
		return notController(all(refuse(kerr.NotController, "")))
	}
	c.enter(now)
	defer c.plan()
	type key struct {
		kind kmsg.ConfigResourceType
		name string
	}
	seen := map[key]int{}
	for i := range request.Resources {
		seen[key{request.Resources[i].ResourceType, request.Resources[i].ResourceName}]++
	}
	t := c.begin()
	for i := range request.Resources {
		r := &request.Resources[i]
		if seen[key{r.ResourceType, r.ResourceName}] > 1 {
			answer(r, refuse(kerr.InvalidRequest, "Each resource must appear at most once."))
			continue
		}
		records, why := t.c.alterConfigs(r, replace)
		answer(r, why)
		t.add(records...)
		if !t.withinLimits() {
			break
		}
	}
	t.fenceChangedLinks()
	if c.appended.image.ELR() {
		t.clearChangedELRs()
	}
	if code, why := t.admit(); code != nil {
		return c.answer(all(refuse(code, why)))
	}
	if request.ValidateOnly {
		return c.answer(response)
	}
	d := t.commit(response)
	for _, r := range d.Records {
		if r, ok := r.(*metadata.ConfigRecord); ok && r.Name == topicconfig.UncleanLeaderElectionEnable {
			c.unsettled = true
		}
	}
	return d
}

// clearChangedELRs adds what the min ISRs among the gathered configs take.
func (t *tx) clearChangedELRs() {
	var topics []string
	cluster := false
	for _, r := range t.records {
		if r, ok := r.(*metadata.ConfigRecord); ok && r.Name == topicconfig.MinInsyncReplicas {
			if r.ResourceType == metadata.ResourceTopic {
				topics = append(topics, r.ResourceName)
			} else {
				cluster = true
			}
		}
	}
	if len(topics) > 0 || cluster {
		t.clearELRs(topics, cluster)
	}
}
