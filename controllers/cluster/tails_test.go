package cluster

import (
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/highwater-io/highwater/controllers/gate/gatetest"
	"github.com/highwater-io/highwater/internal/testkit/imagetest"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

func TestTailsComeFromTheCurrentLeadersOfTieredTopics(t *testing.T) {
	led := func(leader ident.NodeID) gatetest.Partition {
		return gatetest.Partition{Replicas: gatetest.IDs{0, 1}, ISR: gatetest.IDs{leader}}
	}
	image := gatetest.Image(led(0), led(0), led(1))
	replica := func(name, role string, epoch ident.Epoch) nodeapi.Replica {
		topic, _ := image.Topic(name)
		return nodeapi.Replica{Topic: name, TopicID: topic.ID, Role: role, LeaderEpoch: epoch, Tier: &nodeapi.ReplicaTier{TailBytes: 7}}
	}
	view := nodeapi.Broker{Replicas: []nodeapi.Replica{replica("t0", nodeapi.RoleLeader, 0), replica("t1", nodeapi.RoleLeader, 1), replica("t2", nodeapi.RoleFollower, 0)}}
	var requests atomic.Int32
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		_ = json.NewEncoder(w).Encode(view)
	}))
	defer node.Close()
	failing := httptest.NewServer(http.NotFoundHandler())
	defer failing.Close()
	l := &live{state: State{Image: image}, nodes: map[ident.NodeID]*watchedNode{0: watched(0, node), 1: watched(1, failing)}}
	if got := l.TailBytes(t.Context()); len(got) > 0 || requests.Load() > 0 {
		t.Errorf("without a tiered topic, got %v after %d requests", got, requests.Load())
	}
	for _, name := range []string{"t0", "t1", "t2"} {
		l.state.Image = imagetest.WithConfig(l.state.Image, name, topicconfig.RemoteStorageEnable, "true")
	}
	if got, want := l.TailBytes(t.Context()), (map[PartitionRef]int64{{"t0", 0}: 7}); !maps.Equal(got, want) || requests.Load() != 1 {
		t.Errorf("got %v after %d requests, want %v after 1", got, requests.Load(), want)
	}
}
