package clustertest

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/kafka/reserved"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// Calls are the admin calls that were made, in order, as text. They omit the marks of tenants and retained topics,
// which the operator writes in the background.
func (c *Cluster) Calls() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.calls)
}

// Refuse makes every admin call that changes something fail, until it is called with nil.
func (c *Cluster) Refuse(err error) {
	c.mu.Lock()
	c.refuse = err
	c.mu.Unlock()
	c.tell(nil, true)
}

// call records a call unless it is empty, and returns the error that Refuse has set.
func (c *Cluster) call(text string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if text != "" {
		c.calls = append(c.calls, text)
	}
	return c.refuse
}

// describe returns a request's entry in Calls, which defaults to the name of its API. Except for ACLs and elections, the
// operator sends one item in a request.
func describe(request kmsg.Request) string {
	switch r := request.(type) {
	case *kmsg.CreateTopicsRequest:
		return describeCreation(r.Topics[0])
	case *kmsg.CreatePartitionsRequest:
		var assignments [][]int32
		for _, a := range r.Topics[0].Assignment {
			assignments = append(assignments, a.Replicas)
		}
		return fmt.Sprintf("grow %s: %d partitions, assignments %v", r.Topics[0].Topic, r.Topics[0].Count, assignments)
	case *kmsg.DeleteTopicsRequest:
		return fmt.Sprintf("delete %s", ident.UUID(r.Topics[0].TopicID))
	case *kmsg.IncrementalAlterConfigsRequest:
		return describeConfigs(r.Resources[0])
	case *kmsg.AlterPartitionAssignmentsRequest:
		p := r.Topics[0].Partitions[0]
		return fmt.Sprintf("reassign %s-%d: %v", r.Topics[0].Topic, p.Partition, p.Replicas)
	case *kmsg.ElectLeadersRequest:
		words := []string{"elect", [...]string{"preferred", "unclean"}[r.ElectionType]}
		for _, t := range r.Topics {
			for _, index := range t.Partitions {
				words = append(words, cluster.PartitionRef{Topic: t.Topic, Index: index}.String())
			}
		}
		return strings.Join(words, " ")
	case *kmsg.UnregisterBrokerRequest:
		return fmt.Sprintf("unregister %d", r.BrokerID)
	case *kmsg.UpdateFeaturesRequest:
		update := r.FeatureUpdates[0]
		if update.MaxVersionLevel == 0 {
			return "disable " + update.Feature
		}
		return fmt.Sprintf("upgrade %s to %d", update.Feature, update.MaxVersionLevel)
	case *kmsg.AlterClientQuotasRequest:
		words := []string{"alter quotas of", *r.Entries[0].Entity[0].Name}
		for _, op := range r.Entries[0].Ops {
			if op.Remove {
				words = append(words, "-"+op.Key)
			} else {
				words = append(words, fmt.Sprintf("%s:%v", op.Key, op.Value))
			}
		}
		return strings.Join(words, " ")
	}
	return kmsg.NameForKey(request.Key())
}

func describeCreation(t kmsg.CreateTopicsRequestTopic) string {
	var assignments [][]int32
	for _, a := range t.ReplicaAssignment {
		assignments = append(assignments, a.Replicas)
	}
	configs := map[string]string{}
	for _, config := range t.Configs {
		configs[config.Name] = *config.Value
	}
	return fmt.Sprintf("create %s: %d partitions, factor %d, assignments %v, configs %v",
		t.Topic, max(int(t.NumPartitions), len(assignments)), t.ReplicationFactor, assignments, configs)
}

func describeConfigs(r kmsg.IncrementalAlterConfigsRequestResource) string {
	var keys, remove []string
	set := map[string]string{}
	for _, config := range r.Configs {
		if keys = append(keys, config.Name); config.Value == nil {
			remove = append(remove, config.Name)
		} else {
			set[config.Name] = *config.Value
		}
	}
	switch _, isMark := reserved.AlteredBy(&r); {
	case r.ResourceName == marks.BackupResource:
		return fmt.Sprintf("alter backup: %v", keys)
	case isMark:
		return ""
	case r.ResourceName == metadata.ClusterDefault:
		return fmt.Sprintf("alter brokers: set %v, remove %v", set, remove)
	}
	return fmt.Sprintf("alter %s: set %v, remove %v", r.ResourceName, set, remove)
}
