package audit

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The APIs that change the cluster's features and nodes.
var (
	UpdateFeatures   = describedBy(updateFeatures)
	UnregisterBroker = describedBy(unregisterBroker)
	AddRaftVoter     = describedBy(addVoter)
	RemoveRaftVoter  = describedBy(removeVoter)
)

func updateFeatures(req *kmsg.UpdateFeaturesRequest, resp *kmsg.UpdateFeaturesResponse, c *changes) {
	if req.ValidateOnly || c.failed(cluster, resp.ErrorCode) {
		return
	}
	codes := map[string]int16{} // From version 2, a response has only the top-level code.
	for _, result := range resp.Results {
		codes[result.Feature] = result.ErrorCode
	}
	for _, update := range req.FeatureUpdates {
		c.add(cluster, codes[update.Feature]).detail("%s=%d", update.Feature, update.MaxVersionLevel)
	}
}

func unregisterBroker(req *kmsg.UnregisterBrokerRequest, resp *kmsg.UnregisterBrokerResponse, c *changes) {
	c.add(resource{"BROKER", fmt.Sprint(req.BrokerID)}, resp.ErrorCode)
}

func addVoter(req *kmsg.AddRaftVoterRequest, resp *kmsg.AddRaftVoterResponse, c *changes) {
	c.add(resource{"VOTER", fmt.Sprint(req.VoterID)}, resp.ErrorCode)
}

func removeVoter(req *kmsg.RemoveRaftVoterRequest, resp *kmsg.RemoveRaftVoterResponse, c *changes) {
	c.add(resource{"VOTER", fmt.Sprint(req.VoterID)}, resp.ErrorCode)
}
