package forecast

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// admin records the requests that the controller accepts. It serves those for the Raft layer itself.
type admin struct {
	cluster.Admin
	k *kafka
}

func (a admin) Quorum(context.Context) (cluster.QuorumState, error) {
	quorum := a.k.quorum
	quorum.HighWatermark = int64(a.k.offset()) + 1
	return quorum, nil
}

func (a admin) AddVoter(_ context.Context, voter cluster.Voter, _ string) error {
	q := &a.k.quorum
	q.Voters = append(withoutNode(q.Voters, voter.ID), cluster.ReplicaState{Voter: voter, LogEndOffset: 1})
	q.Observers = withoutNode(q.Observers, voter.ID)
	a.votersChanged(AddVoter, voter)
	return nil
}

func (a admin) RemoveVoter(_ context.Context, voter cluster.Voter) error {
	a.k.quorum.Voters = withoutNode(a.k.quorum.Voters, voter.ID)
	a.k.electQuorumLeader()
	a.votersChanged(RemoveVoter, voter)
	return nil
}

func (a admin) votersChanged(action Action, voter cluster.Voter) {
	a.k.rec.changes++
	a.k.rec.step(action, fmt.Sprint(voter.ID), "the quorum then has "+Count(len(a.k.quorum.Voters), "voter"))
}

func (a admin) CreateTopic(ctx context.Context, topic cluster.NewTopic) error {
	if err := a.Admin.CreateTopic(ctx, topic); err != nil {
		return err
	}
	a.k.rec.step(CreateTopic, topic.Name, fmt.Sprintf("%s, replication factor %d", Count(int(topic.Partitions), "partition"), topic.ReplicationFactor))
	return nil
}

func (a admin) GrowTopic(ctx context.Context, name string, count int32, assignments [][]int32) error {
	before, _ := a.k.controller.Image().Topic(name)
	if err := a.Admin.GrowTopic(ctx, name, count, assignments); err != nil {
		return err
	}
	a.k.rec.step(AddPartitions, name, fmt.Sprintf("from %d to %d; keys then map to other partitions", before.NumPartitions(), count))
	return nil
}

func (a admin) Reassign(ctx context.Context, name string, index int32, replicas []int32) error {
	topic, _ := a.k.controller.Image().Topic(name)
	if err := a.Admin.Reassign(ctx, name, index, replicas); err != nil {
		return err
	}
	before, _ := topic.Partition(index)
	a.k.rec.move(cluster.PartitionRef{Topic: name, Index: index}, before, replicas, a.k.cause(name, ident.Int32s(before.Target()), replicas))
	return nil
}

func (a admin) AlterTopicConfig(ctx context.Context, topic string, set map[string]string, remove []string) error {
	before := a.k.controller.Image().Config(metadata.ResourceTopic, topic)
	if err := a.Admin.AlterTopicConfig(ctx, topic, set, remove); err != nil {
		return err
	}
	a.k.rec.step(AlterConfigs, topic, describeConfigs(before, set, remove))
	return nil
}

func (a admin) AlterClusterConfig(ctx context.Context, set map[string]string) error {
	return a.AlterBrokerConfigs(ctx, set, nil)
}

func (a admin) AlterBrokerConfigs(ctx context.Context, set map[string]string, remove []string) error {
	before := a.k.controller.Image().Config(metadata.ResourceBroker, metadata.ClusterDefault)
	if err := a.Admin.AlterBrokerConfigs(ctx, set, remove); err != nil {
		return err
	}
	a.k.rec.step(AlterConfigs, "all brokers", describeConfigs(before, set, remove))
	return nil
}

// errNotSimulated is for the requests that only the nodes act on. The plan derives their steps from the spec.
var errNotSimulated = fmt.Errorf("a plan does not simulate the request: %w", errors.ErrUnsupported)

func (a admin) AlterBackupMarks(context.Context, marks.BackupChanges) error { return errNotSimulated }

func (a admin) AlterMarks(context.Context, *kmsg.IncrementalAlterConfigsRequest) error {
	return errNotSimulated
}

func describeConfigs(before metadata.Config, set map[string]string, remove []string) string {
	shown := func(value string, isSet bool) string {
		if !isSet {
			return "default"
		}
		return value
	}
	var changes []string
	for _, key := range slices.Sorted(slices.Values(slices.AppendSeq(slices.Clone(remove), maps.Keys(set)))) {
		value, isSet := set[key]
		if key == brokerconfig.ClientZones { // The plan has already listed the ranges, as changes of their field.
			changes = append(changes, "the zones of clients")
			continue
		}
		changes = append(changes, fmt.Sprintf("%s: %s -> %s", key, shown(before.Get(key)), shown(value, isSet)))
	}
	return strings.Join(changes, ", ")
}
