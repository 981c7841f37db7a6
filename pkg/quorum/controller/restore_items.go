package controller

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/placement"
)

// restoreIDRanges is among how many ranges of producer ids a restored cluster chooses by its id, so that 2 restores of one
// backup are unlikely to share one.
const restoreIDRanges = 1024

// skipProducerIDs moves to a range above the source's, from which a live source continues to allocate.
func (t *tx) skipProducerIDs(sourceNext int64) {
	own := ident.FirstProducerID(t.c.cfg.ClusterID)
	next := max(t.state().image.NextProducerID(), own)
	if above := sourceNext/ident.ProducerIDSpan + 2; next/ident.ProducerIDSpan < above {
		next = (above + own/ident.ProducerIDSpan%restoreIDRanges) * ident.ProducerIDSpan
	}
	t.add(&metadata.ProducerIDsRecord{BrokerID: ident.NoNode, BrokerEpoch: -1, NextProducerID: next})
}

func (t *tx) restoreACL(e access.ACLEntry) {
	if !t.state().image.HasACL(e) {
		e.ID, e.UnknownTags = t.c.newACLID(), nil
		t.add(&e)
	}
}

func (t *tx) restoreCredential(r metadata.UserScramCredentialRecord) {
	if _, exists := t.state().image.ScramCredential(r.Mechanism, r.Name); !exists {
		r.UnknownTags = nil
		t.add(&r)
	}
}

func (t *tx) restoreQuota(entity []metadata.QuotaEntity, quota metadata.QuotaValue) {
	if slices.ContainsFunc(t.state().image.QuotasOf(entity), func(own metadata.QuotaValue) bool { return own.Key == quota.Key }) {
		return
	}
	r := &metadata.ClientQuotaRecord{Key: quota.Key, Value: quota.Value}
	for _, part := range entity {
		r.Entity = append(r.Entity, metadata.QuotaEntity{EntityType: part.EntityType, EntityName: part.EntityName})
	}
	t.add(r)
}

func (t *tx) restoreConfigs(resource metadata.ConfigResource, configs []configValue) {
	own := t.state().image.Config(resource.Type, resource.Name)
	for _, c := range configs {
		if _, set := own.Get(c.name); !set {
			t.add(&metadata.ConfigRecord{ResourceType: resource.Type, ResourceName: resource.Name, Name: c.name, Value: &c.value})
		}
	}
}

// restoreClusterConfigs omits the source's group settings if they contradict those of this cluster.
func (t *tx) restoreClusterConfigs(configs []configValue) {
	resource, before := metadata.ConfigResource{Type: metadata.ResourceBroker, Name: metadata.ClusterDefault}, *t
	t.restoreConfigs(resource, configs)
	if brokerconfig.GroupsIn(t.state().image).Validate() != nil {
		*t = before
		t.restoreConfigs(resource, slices.DeleteFunc(slices.Clone(configs), func(c configValue) bool { return brokerconfig.IsGroupSetting(c.name) }))
	}
}

// restoredTopic is what a restore keeps of a topic.
type restoredTopic struct {
	name    string
	id      ident.UUID
	configs []configValue
	mark    marks.Restore
	pauses  marks.Pauses
	quota   []metadata.Record
	factors []int // the replication factor of each partition
}

// awaitRestore leaves only the leader of a new partition in sync. It is Recovering until it has the records in the bucket.
func awaitRestore(p *metadata.PartitionRecord, mark marks.Restore) {
	p.ISR, p.LeaderEpoch, p.LeaderRecoveryState = []ident.NodeID{p.Leader}, mark.FirstEpoch(), metadata.Recovering
}

// restore is a restoreItem.
func (r *restoredTopic) restore(t *tx, from int32) (next int32) {
	s, existing := *t.state(), placement.Load{}
	_, nameTaken := s.image.Topic(r.name)
	topic, idTaken := s.image.TopicByID(r.id)
	switch {
	case from == 0 && (nameTaken || idTaken), from > 0 && !idTaken: // the latter was deleted between 2 batches
		return 0
	case from > 0:
		existing.AddTopic(topic, 1)
	default:
		t.add(r.mark.Record(r.id), &metadata.TopicRecord{Name: r.name, TopicID: r.id})
		t.add(r.pauses.Records(r.id)...)
		t.add(r.quota...)
		t.restoreConfigs(metadata.ConfigResource{Type: metadata.ResourceTopic, Name: r.name}, r.configs)
	}
	brokers := placement.Brokers(s.image)
	place := placement.NewPlacer(brokers, existing, s.footprint.load, t.c.cfg.Random.Uint64())
	for index := from; index < r.mark.Partitions; index++ {
		if index > from && !t.room() {
			return index
		}
		p := s.newPartition(ident.TopicPartition{Topic: r.id, Index: index}, place.Place(min(r.factors[index], len(brokers))))
		awaitRestore(p, r.mark)
		t.add(p)
	}
	return 0
}
