package controller

import (
	"cmp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/coordinatortopic"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
	"github.com/highwater-io/highwater/pkg/topicconfig/suspension"
)

// A refusal is an error for one topic or resource of a request.
type refusal struct {
	code    *kerr.Error
	message string
}

func refuse(code *kerr.Error, message string) *refusal { return &refusal{code, message} }

// put writes the refusal into a response's fields; nil leaves them at no error.
func (r *refusal) put(code *int16, message **string) {
	if r == nil {
		return
	}
	*code = r.code.Code
	if r.message != "" {
		*message = &r.message
	}
}

// CreateTopics (19) creates topics. Per topic, in this order: INVALID_REQUEST for a duplicate name
// or the metadata topic, INVALID_TOPIC_EXCEPTION, TOPIC_ALREADY_EXISTS, INVALID_CONFIG, POLICY_VIOLATION for a tenant's limit,
// and then INVALID_REQUEST, INVALID_REPLICA_ASSIGNMENT, INVALID_REPLICATION_FACTOR or INVALID_PARTITIONS. What is
// too large for one batch is POLICY_VIOLATION for all. The topics that are not refused are created together. Until
// a restore has imported its metadata, all get LEADER_NOT_AVAILABLE.
func (c *Controller) CreateTopics(now ident.Instant, request *kmsg.CreateTopicsRequest) Decision {
	response := request.ResponseKind().(*kmsg.CreateTopicsResponse)
	all := func(code *kerr.Error, message string) *kmsg.CreateTopicsResponse {
		response.Topics = nil
		for i := range request.Topics {
			response.Topics = append(response.Topics, refusedTopic(request.Topics[i].Topic, refuse(code, message)))
		}
		return response
	}
	if !c.active {
		return notController(all(kerr.NotController, ""))
	}
	c.enter(now)
	defer c.plan()
	if c.importing() {
		why := refuseDuringRestore("The cluster")
		return c.answer(all(why.code, why.message))
	}
	t := c.begin()
	var names collisions
	seen := map[string]int{}
	for i := range request.Topics {
		seen[request.Topics[i].Topic]++
	}
	for i := range request.Topics {
		topic := &request.Topics[i]
		switch n := seen[topic.Topic]; {
		case n == 0: // answered with the first entry of that name
			continue
		case n > 1:
			seen[topic.Topic] = 0
			response.Topics = append(response.Topics, refusedTopic(topic.Topic, refuse(kerr.InvalidRequest, "Duplicate topic name.")))
			continue
		}
		if strings.ContainsAny(topic.Topic, "._") {
			names = names.of(c.appended.image)
		}
		refused := c.checkNewTopic(topic.Topic, names)
		var created kmsg.CreateTopicsResponseTopic
		if refused == nil {
			created, refused = t.createTopic(topic, nil)
		}
		if refused != nil {
			created = refusedTopic(topic.Topic, refused)
		} else if names != nil && strings.ContainsAny(topic.Topic, "._") {
			names[collisionKey(topic.Topic)] = topic.Topic
		}
		response.Topics = append(response.Topics, created)
		if !t.withinLimits() {
			break // no need to go on with what is refused as a whole
		}
	}
	if code, why := t.admit(); code != nil {
		return c.answer(all(code, why))
	}
	if request.ValidateOnly {
		return c.answer(response)
	}
	return t.commit(response)
}

func refusedTopic(name string, why *refusal) kmsg.CreateTopicsResponseTopic {
	answer := kmsg.NewCreateTopicsResponseTopic()
	answer.Topic, answer.NumPartitions, answer.ReplicationFactor = name, -1, -1
	answer.Configs = []kmsg.CreateTopicsResponseTopicConfig{} // Kafka sends an empty list, not null
	why.put(&answer.ErrorCode, &answer.ErrorMessage)
	return answer
}

func (c *Controller) checkNewTopic(name string, names collisions) *refusal {
	if name == ident.MetadataTopic {
		return refuse(kerr.InvalidRequest, "The metadata topic is reserved for internal use.")
	}
	if why := checkTopicName(name); why != nil {
		return why
	}
	if _, ok := c.appended.image.Topic(name); ok {
		return refuse(kerr.TopicAlreadyExists, *text("Topic '%s' already exists.", name))
	}
	if c.cfg.Transactions && !coordinatortopic.Of(name).Enabled(c.appended.image) {
		// The topic would enable transactions, possibly among brokers of an earlier release.
		return refuse(kerr.PolicyViolation, "Transactions are not enabled; raise transaction.version first.")
	}
	// A topic such as __consumer.offsets must not keep a coordinator from starting.
	if other, ok := names[collisionKey(name)]; ok && !coordinatortopic.Of(name).Served() {
		return refuse(kerr.InvalidTopicException, *text("Topic '%s' collides with existing topic: %s", name, other))
	}
	return nil
}

// createTopic adds the records of one topic, or returns why it cannot. restored is nil for a topic that starts empty.
func (t *tx) createTopic(topic *kmsg.CreateTopicsRequestTopic, restored *marks.Restore) (kmsg.CreateTopicsResponseTopic, *refusal) {
	answer := kmsg.NewCreateTopicsResponseTopic()
	configs, set, why := t.newTopicConfigs(topic)
	if why != nil {
		return answer, why
	}
	growth := t.c.requestedGrowth(topic)
	if why := violation(cmp.Or(t.c.tenant.CheckGrowth(growth), t.c.tenant.CheckConfigs(topic.Topic, set.Topic, allConfigs))); why != nil {
		return answer, why
	}
	s := t.state()
	assignments, why := t.c.assignments(s, topic, growth.Partitions, growth.ReplicationFactor)
	if why != nil {
		return answer, why
	}
	id := t.c.newTopicID(s.image)
	partitions := make([]metadata.Record, len(assignments))
	for i, replicas := range assignments {
		r := s.newPartition(ident.TopicPartition{Topic: id, Index: int32(i)}, replicas)
		switch {
		case r != nil:
			if restored != nil {
				awaitRestore(r, *restored)
			}
			partitions[i] = r
		case len(topic.ReplicaAssignment) > 0:
			return answer, refuse(kerr.InvalidReplicaAssignment, *text("All brokers specified in the manual partition assignment for partition %d are fenced or in controlled shutdown.", i))
		}
	}
	if why := t.mutate(len(partitions)); why != nil {
		return answer, why
	}
	// Kafka's order: configs come after the topic and before its partitions.
	t.add(&metadata.TopicRecord{Name: topic.Topic, TopicID: id})
	for i := range configs {
		t.add(&configs[i])
	}
	t.add(partitions...)
	t.add(t.c.tenant.Mark(topic.Topic, id, allConfigs)...)
	t.c.tenant.Add(growth)
	answer.Topic, answer.TopicID = topic.Topic, id
	answer.NumPartitions, answer.ReplicationFactor = int32(len(assignments)), int16(len(assignments[0]))
	answer.Configs = s.defaults.Created(set)
	return answer, nil
}

// newTopicConfigs validates the configs of a new topic, and returns their records and all that will apply to it.
func (t *tx) newTopicConfigs(topic *kmsg.CreateTopicsRequestTopic) ([]metadata.ConfigRecord, topicconfig.Set, *refusal) {
	s := t.state()
	set := topicconfig.In(s.image, topic.Topic)
	configs, why := creationConfigs(s.image, topic)
	if why != nil {
		return nil, set, why
	}
	set.Topic = func(key string) (string, bool) { // The image has no topic of that name yet.
		for _, c := range configs {
			if c.Name == key {
				return *c.Value, true
			}
		}
		return "", false
	}
	invalid := s.defaults.ValidateTogether(suspension.ResumeCluster(set))
	if err := cmp.Or(t.c.cfg.checkTieringSwitch(topic.Topic, topicconfig.Set{}, set), invalid); err != nil {
		return nil, set, refuse(kerr.InvalidConfig, err.Error())
	}
	return configs, set, nil
}

// creationConfigs are the config records of a new topic, sorted by key. As in Kafka, the last value of a key counts.
func creationConfigs(image *metadata.Image, topic *kmsg.CreateTopicsRequestTopic) ([]metadata.ConfigRecord, *refusal) {
	var out []metadata.ConfigRecord
	for _, config := range slices.Backward(topic.Configs) {
		if config.Value == nil {
			return nil, refuse(kerr.InvalidConfig, *text("Null value not supported for topic configs: %s", config.Name))
		}
		if slices.ContainsFunc(out, func(r metadata.ConfigRecord) bool { return r.Name == config.Name }) {
			continue
		}
		if err := validateTopicConfig(image, topic.Topic, config.Name, *config.Value); err != nil {
			return nil, refuse(kerr.InvalidConfig, err.Error())
		}
		out = append(out, metadata.ConfigRecord{ResourceType: metadata.ResourceTopic, ResourceName: topic.Topic, Name: config.Name, Value: config.Value})
	}
	// Kafka's brokers act only on stored configs, also if an administrator creates a coordinator's topic.
	for name, value := range coordinatortopic.Of(topic.Topic).Configs {
		if !slices.ContainsFunc(out, func(r metadata.ConfigRecord) bool { return r.Name == name }) {
			out = append(out, metadata.ConfigRecord{
				ResourceType: metadata.ResourceTopic, ResourceName: topic.Topic, Name: name, Value: &value,
			})
		}
	}
	slices.SortFunc(out, func(a, b metadata.ConfigRecord) int { return strings.Compare(a.Name, b.Name) })
	return out, nil
}

// assignments returns the replicas of each partition of a new topic. n and factor apply unless the request assigns them.
func (c *Controller) assignments(s *state, topic *kmsg.CreateTopicsRequestTopic, n, factor int) ([][]ident.NodeID, *refusal) {
	if len(topic.ReplicaAssignment) > 0 {
		return s.manualAssignments(topic)
	}
	switch {
	case factor < 1:
		return nil, refuse(kerr.InvalidReplicationFactor, "Replication factor must be larger than 0, or -1 to use the default value.")
	case n < 1:
		return nil, refuse(kerr.InvalidPartitions, "Number of partitions was set to an invalid non-positive value.")
	case n > c.cfg.MaxRecords:
		return nil, refuse(kerr.PolicyViolation, *text("Excessively large number of partitions per request: %d, the limit is %d.", n, c.cfg.MaxRecords))
	}
	return c.place(s, nil, n, factor)
}

func (s *state) manualAssignments(topic *kmsg.CreateTopicsRequestTopic) ([][]ident.NodeID, *refusal) {
	switch {
	case topic.ReplicationFactor != -1:
		return nil, refuse(kerr.InvalidRequest, "A manual partition assignment was specified, but replication factor was not set to -1.")
	case topic.NumPartitions != -1:
		return nil, refuse(kerr.InvalidRequest, "A manual partition assignment was specified, but numPartitions was not set to -1.")
	}
	out := make([][]ident.NodeID, len(topic.ReplicaAssignment))
	want := 0
	for _, a := range topic.ReplicaAssignment {
		if a.Partition < 0 || int(a.Partition) >= len(out) {
			return nil, refuse(kerr.InvalidReplicaAssignment, "partitions should be a consecutive 0-based integer sequence")
		}
		if out[a.Partition] != nil {
			return nil, refuse(kerr.InvalidReplicaAssignment, *text("Found multiple manual partition assignments for partition %d", a.Partition))
		}
		replicas, why := s.checkAssignment(a.Replicas, want)
		if why != nil {
			return nil, why
		}
		out[a.Partition], want = replicas, len(replicas)
	}
	return out, nil
}
