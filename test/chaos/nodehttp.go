package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/pkg/identity"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/test/devcluster"
)

// getJSON decodes a node's response to a GET request.
func (c *chaos) getJSON(ctx context.Context, pod, path string, into any) error {
	ctx, cancel := context.WithTimeout(ctx, wait.Scaled(10*time.Second))
	defer cancel()
	operator, err := c.Peer(ctx, devcluster.SampleReplicaSet, identity.Identity{Role: identity.Operator})
	if err != nil {
		return err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+operator.Address(pod, specs.PortHTTP)+path, http.NoBody)
	if err != nil {
		return err
	}
	response, err := operator.HTTP().Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if err := json.NewDecoder(response.Body).Decode(into); err != nil {
		return fmt.Errorf("read %s of %s (%s): %w", path, pod, response.Status, err)
	}
	return nil
}

// tieredState returns a broker's own view of its replica. Tier is never nil in it.
func (c *chaos) tieredState(ctx context.Context, r replica) (nodeapi.Replica, error) {
	var view nodeapi.Broker
	path := fmt.Sprintf("%s?topic=%s&index=%d", nodeapi.ReplicasPath, r.topic, r.index)
	if err := c.getJSON(ctx, devcluster.SamplePod(int32(r.node)), path, &view); err != nil {
		return nodeapi.Replica{}, err
	}
	if len(view.Replicas) != 1 || view.Replicas[0].Tier == nil {
		return nodeapi.Replica{}, fmt.Errorf("node %d has no tiered replica of %s", r.node, r.topicPartition)
	}
	return view.Replicas[0], nil
}
