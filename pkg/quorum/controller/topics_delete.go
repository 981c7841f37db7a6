package controller

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/coordinatortopic"
	"github.com/highwater-io/highwater/pkg/kafka/deletedtopic"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/kafka/tenantlimit"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// DeleteTopics (20) deletes topics by name or, from version 6 on, by id, with their partitions and configs
// (KIP-516). Per topic: INVALID_REQUEST when it is named by both or neither or twice,
// UNKNOWN_TOPIC_OR_PARTITION, UNKNOWN_TOPIC_ID, and POLICY_VIOLATION for a coordinator's permanent topic.
func (c *Controller) DeleteTopics(now ident.Instant, request *kmsg.DeleteTopicsRequest) Decision {
	response := request.ResponseKind().(*kmsg.DeleteTopicsResponse)
	wanted := request.Topics
	if request.Version < 6 {
		wanted = nil
		for _, name := range request.TopicNames {
			topic := kmsg.NewDeleteTopicsRequestTopic()
			topic.Topic = &name
			wanted = append(wanted, topic)
		}
	}
	all := func(why *refusal) *kmsg.DeleteTopicsResponse {
		response.Topics = nil
		for i := range wanted {
			response.Topics = append(response.Topics, deletedTopic(wanted[i].Topic, wanted[i].TopicID, why))
		}
		return response
	}
	if !c.active {
		return notController(all(refuse(kerr.NotController, "")))
	}
	c.enter(now)
	defer c.plan()
	targets, mentions := make([]deletionTarget, len(wanted)), map[deletionTarget]int{}
	byName, byID := map[deletionTarget]bool{}, map[deletionTarget]bool{}
	for i := range wanted {
		targets[i] = c.deletionTarget(&wanted[i])
		mentions[targets[i]]++
		byName[targets[i]] = byName[targets[i]] || wanted[i].Topic != nil
		byID[targets[i]] = byID[targets[i]] || wanted[i].Topic == nil
	}
	t, deletions := c.begin(), 0
	for i, target := range targets {
		topic, why := c.topicToDelete(&wanted[i])
		name, id := wanted[i].Topic, wanted[i].TopicID
		if topic != nil && byName[target] && byID[target] { // the client looks for the error under both
			name, id = &topic.Name, topic.ID
		}
		switch {
		case mentions[target] == 0: // a duplicate gets one entry
			continue
		case mentions[target] > 1:
			why = refuse(kerr.InvalidRequest, "The topic is named more than once.")
		case why == nil:
			why = checkDeletable(topic)
		}
		mentions[target] = 0
		if why == nil {
			why = t.mutate(topic.NumPartitions())
		}
		if why != nil {
			response.Topics = append(response.Topics, deletedTopic(name, id, why))
			continue
		}
		if deletions++; deletions <= deletedtopic.MaxTopics { // More would only displace these.
			t.keepDeleted(topic)
		}
		if _, retained := marks.Retained(c.appended.image, topic.ID); retained {
			t.add(marks.RetainRemoval(topic.ID))
		}
		t.add(tenantlimit.Unmark(c.appended.image, topic.ID)...)
		t.add(&metadata.RemoveTopicRecord{TopicID: topic.ID})
		response.Topics = append(response.Topics, deletedTopic(&topic.Name, topic.ID, nil))
	}
	if code, why := t.refused(); code != nil {
		return c.answer(all(refuse(code, why)))
	}
	c.nextUnmark = c.now // A restored topic leaves records behind.
	return t.commit(response)
}

// checkDeletable protects a coordinator's permanent topic. Deleting it remains the last resort for a partition that has
// lost all its replicas.
func checkDeletable(topic *metadata.Topic) *refusal {
	coordinator := coordinatortopic.Of(topic.Name)
	if !coordinator.Permanent {
		return nil
	}
	for _, p := range topic.Partitions() {
		if p.Leader == ident.NoNode {
			return nil
		}
	}
	return refuse(kerr.PolicyViolation, *text("The internal topic %s cannot be deleted while all its partitions have "+
		"leaders; delete individual %s instead.", topic.Name, coordinator.Contents))
}

// deletionTarget is equal for entries of a request that mean the same topic.
type deletionTarget struct {
	name string
	id   ident.UUID
}

func (c *Controller) deletionTarget(request *kmsg.DeleteTopicsRequestTopic) deletionTarget {
	if topic, why := c.topicToDelete(request); why == nil {
		return deletionTarget{id: topic.ID}
	}
	target := deletionTarget{id: request.TopicID}
	if request.Topic != nil {
		target.name = "name " + *request.Topic // an empty name differs from none
	}
	return target
}

func deletedTopic(name *string, id [16]byte, why *refusal) kmsg.DeleteTopicsResponseTopic {
	answer := kmsg.NewDeleteTopicsResponseTopic()
	answer.Topic, answer.TopicID = name, id
	why.put(&answer.ErrorCode, &answer.ErrorMessage)
	return answer
}

func (c *Controller) topicToDelete(request *kmsg.DeleteTopicsRequestTopic) (*metadata.Topic, *refusal) {
	id := ident.UUID(request.TopicID)
	switch {
	case request.Topic != nil && !id.IsZero():
		return nil, refuse(kerr.InvalidRequest, "You may not specify both topic name and topic id.")
	case request.Topic == nil && id.IsZero():
		return nil, refuse(kerr.InvalidRequest, "Neither topic name nor id were specified.")
	case request.Topic != nil:
		topic, ok := c.appended.image.Topic(*request.Topic)
		if !ok {
			return nil, refuse(kerr.UnknownTopicOrPartition, "")
		}
		return topic, nil
	}
	topic, ok := c.appended.image.TopicByID(id)
	if !ok {
		return nil, refuse(kerr.UnknownTopicID, "")
	}
	return topic, nil
}
