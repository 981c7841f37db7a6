// Package gatetest builds cluster states for tests of the gate and its callers.
package gatetest

import (
	"fmt"
	"slices"
	"strconv"

	"k8s.io/apimachinery/pkg/types"

	"github.com/highwater-io/highwater/controllers/gate"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// IDs is a list of nodes.
type IDs = []ident.NodeID

// Partition becomes partition 0 of the topic "t<position>". The first ISR member leads.
type Partition struct {
	Replicas, ISR, Adding, Removing, ELR, LastKnown, Corrupt IDs
	MinISR                                                   int
}

// Pod returns the UID that Cluster gives a node's pod.
func Pod(id ident.NodeID) types.UID { return types.UID(fmt.Sprint("pod-", id)) }

// Cluster returns a cluster whose brokers and voters are all up and caught up.
func Cluster(brokers, voters IDs, partitions ...Partition) gate.Cluster {
	c := gate.Cluster{Image: Image(partitions...), DefaultMinISR: 1, WantedVoters: len(voters), Nodes: map[ident.NodeID]gate.Node{}}
	for _, id := range slices.Concat(brokers, voters) {
		c.Nodes[id] = gate.Node{Pod: Pod(id), Health: gate.Up}
	}
	for _, id := range voters {
		c.Voters = append(c.Voters, gate.Voter{ID: id, CaughtUp: true})
	}
	return c
}

// Image returns metadata with the partitions. It panics if they are malformed.
func Image(partitions ...Partition) *metadata.Image {
	delta := metadata.NewDelta(metadata.Empty())
	for i, p := range partitions {
		name, id := fmt.Sprint("t", i), ident.UUID{0: 1, 1: byte(i)}
		record := &metadata.PartitionRecord{
			TopicID: id, Replicas: p.Replicas, ISR: p.ISR, AddingReplicas: p.Adding, RemovingReplicas: p.Removing,
			EligibleLeaderReplicas: p.ELR, LastKnownELR: p.LastKnown, Leader: ident.NoNode, Directories: make([]ident.UUID, len(p.Replicas)),
		}
		if len(p.ISR) > 0 {
			record.Leader = p.ISR[0]
		}
		for _, broker := range p.Corrupt {
			record.Directories[slices.Index(p.Replicas, broker)] = ident.LostDirectory
		}
		records := []metadata.Record{&metadata.TopicRecord{Name: name, TopicID: id}, record}
		if p.MinISR > 0 {
			records = append(records, &metadata.ConfigRecord{
				ResourceType: metadata.ResourceTopic, ResourceName: name, Name: topicconfig.MinInsyncReplicas, Value: new(strconv.Itoa(p.MinISR)),
			})
		}
		for _, r := range records {
			metadata.Pinned.Stamp(r)
			if err := delta.Replay(r); err != nil {
				panic(err)
			}
		}
	}
	return delta.Image(1, 1)
}
