package main

import (
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/kafka/access"
)

var authorizationScenarios = []scenario{
	{name: "authorization", keys: slices.Sorted(maps.Keys(probes)), secured: true, play: randomACLs},
	// ACLs for User:* apply to the users of all other scenarios.
	{name: "authorization of several principals", keys: keys(kmsg.DescribeTopicPartitions), secured: true, exclusive: true, play: severalPrincipals},
	{name: "authorization of a regular expression", keys: keys(kmsg.ConsumerGroupHeartbeat), since: map[kmsg.Key]int16{kmsg.ConsumerGroupHeartbeat: 1}, secured: true, play: authorizedRegex},
	{name: "authorization in a fetch session", keys: keys(kmsg.Fetch), since: map[kmsg.Key]int16{kmsg.Fetch: 7}, secured: true, play: revokedInSession},
}

const (
	onTopic   = kmsg.ACLResourceTypeTopic
	onGroup   = kmsg.ACLResourceTypeGroup
	onCluster = kmsg.ACLResourceTypeCluster
	onID      = kmsg.ACLResourceTypeTransactionalId
	// aclSets is the number of random sets of ACLs per API version.
	aclSets = 8
)

// operations lists what ACLs can allow or deny on each type of resource.
var operations = map[kmsg.ACLResourceType][]kmsg.ACLOperation{
	onTopic: {
		kmsg.ACLOperationAll, kmsg.ACLOperationRead, kmsg.ACLOperationWrite, kmsg.ACLOperationCreate, kmsg.ACLOperationDelete, kmsg.ACLOperationAlter,
		kmsg.ACLOperationDescribe, kmsg.ACLOperationDescribeConfigs, kmsg.ACLOperationAlterConfigs,
	},
	onGroup: {
		kmsg.ACLOperationAll, kmsg.ACLOperationRead, kmsg.ACLOperationDelete, kmsg.ACLOperationDescribe, kmsg.ACLOperationDescribeConfigs,
		kmsg.ACLOperationAlterConfigs,
	},
	onID: {kmsg.ACLOperationAll, kmsg.ACLOperationWrite, kmsg.ACLOperationDescribe},
	onCluster: {
		kmsg.ACLOperationAll, kmsg.ACLOperationCreate, kmsg.ACLOperationDelete, kmsg.ACLOperationAlter, kmsg.ACLOperationDescribe,
		kmsg.ACLOperationClusterAction, kmsg.ACLOperationDescribeConfigs, kmsg.ACLOperationAlterConfigs, kmsg.ACLOperationIdempotentWrite,
	},
}

// randomBindings returns ACLs whose patterns overlap on the names that begin with a and b.
func (s *session) randomBindings(principals ...string) (bindings []binding) {
	for _, kind := range []kmsg.ACLResourceType{onTopic, onTopic, onGroup, onID, onCluster} {
		for range s.rand.IntN(8) {
			b := allow(pick(s, principals...), pick(s, operations[kind]...), kind, pick(s, "*", s.name("a"), s.name("b")))
			if kind == onCluster {
				b.ResourceName = "kafka-cluster"
			} else if s.rand.IntN(2) == 0 {
				b.ResourcePatternType, b.ResourceName = kmsg.ACLResourcePatternTypePrefixed, s.name(pick(s, "", "a", "a-", "b"))
			}
			if s.rand.IntN(5) == 0 {
				b.PermissionType = kmsg.ACLPermissionTypeDeny
			}
			b.Host = pick(s, "*", "*", "*", "127.0.0.1", "127.0.0.1", "192.0.2.1")
			bindings = append(bindings, b)
		}
	}
	return bindings
}

// probe is one round of requests by a user, with a set of ACLs. The topics a and b exist, as do the groups a and b.
type probe struct {
	*user
	round         int
	a, b, unknown topic
}

// fresh returns a name that no earlier round has used.
func (p probe) fresh(prefix string) string { return p.s.name(fmt.Sprint(prefix, "-", p.round)) }

func (p probe) all() selection {
	return selection{{p.a, []int32{0}}, {p.b, []int32{0, 9}}, {p.unknown, []int32{0}}}
}

func (p probe) groups() []string { return []string{p.a.name, p.b.name, p.unknown.name} }

func (p probe) try(req kmsg.Request) kmsg.Response { return p.check("random ACLs", req) }

// transact has the super user prepare a request with a new transactional id, and the user send it.
func (p probe) transact(prepare func(*producer) kmsg.Request) {
	t := p.s.producer(fmt.Sprint(pick(p.s, "a", "b"), "-", p.round))
	p.s.protocol = p.s.protocols()[0]
	p.try(prepare(t))
	p.s.protocol = ""
}

func randomACLs(s *session) {
	p := probe{user: s.login("user"), a: s.topic("a", 1), b: s.topic("b", 1), unknown: s.missing(s.name("a-unknown"))}
	s.settle()
	existing := selection{{p.a, []int32{0}}, {p.b, []int32{0}}}
	s.must(produce(existing, s.batch(2, s.timestamp(0)).encode()))
	s.must(commitOffsets(p.a.name, existing, 1))
	member := s.consumer(p.b.name, "member", p.a.name, p.b.name)
	member.learn(s.must(member.joinRequest()))
	member.waitForPartitions(2)
	for p.round = range aclSets + 2 {
		var bindings []binding
		switch p.round {
		case 0:
		case aclSets + 1:
			for _, kind := range []kmsg.ACLResourceType{onTopic, onGroup, onID} {
				bindings = append(bindings, allow(p.principal, kmsg.ACLOperationAll, kind, "*"))
			}
			bindings = append(bindings, allow(p.principal, kmsg.ACLOperationAll, onCluster, "kafka-cluster"))
		default:
			bindings = s.randomBindings(p.principal)
		}
		s.setACLs(bindings, p.principal)
		// On a slow machine, the rounds together outlast the member's 45 s session.
		member.learn(s.must(member.ackRequest()))
		s.check("ACLs in effect", describeACLs(aclsOf(p.principal)))
		probes[s.key](p)
	}
	s.must(deleteACLs(aclsOf(p.principal)))
}

// probes has, for every API that needs permission, requests whose responses show the decision.
var probes = map[kmsg.Key]func(probe){
	kmsg.Produce: func(p probe) {
		p.try(produce(p.all(), p.s.batch(1, p.s.timestamp(0)).encode()))
		p.try(produce(one(topic{name: offsetsTopic, id: p.s.offsetsTopic().id}, 0), p.s.batch(1, p.s.timestamp(0)).encode()))
		p.transact(func(t *producer) kmsg.Request {
			t.add(one(p.a, 0))
			return t.nextRequest(p.a, 0)
		})
	},
	kmsg.Fetch: func(p probe) {
		p.try(fetch(p.all(), 0))
		p.try(fetch(one(metadataLog, 0), 0))
	},
	kmsg.ListOffsets:          func(p probe) { p.try(listOffsets(p.all(), latest)) },
	kmsg.OffsetForLeaderEpoch: func(p probe) { p.try(offsetForLeaderEpoch(p.all(), 0, 0)) },
	kmsg.DeleteRecords:        func(p probe) { p.try(deleteRecords(p.all(), 0)) },
	kmsg.DescribeProducers:    func(p probe) { p.try(describeProducers(p.all())) },
	kmsg.Metadata:             probeMetadata,
	kmsg.DescribeTopicPartitions: func(p probe) {
		p.try(describePartitions(p.a.name, p.b.name, p.unknown.name, p.s.name("a invalid")))
	},
	kmsg.DescribeCluster: func(p probe) {
		p.try(&kmsg.DescribeClusterRequest{EndpointType: 1, IncludeClusterAuthorizedOperations: true})
	},

	kmsg.FindCoordinator: func(p probe) {
		p.try(&kmsg.FindCoordinatorRequest{CoordinatorKey: p.a.name, CoordinatorKeys: p.groups()})
		if p.s.version >= 1 {
			p.try(&kmsg.FindCoordinatorRequest{CoordinatorType: transactionKey, CoordinatorKey: p.a.name, CoordinatorKeys: p.groups()})
		}
	},
	kmsg.JoinGroup: func(p probe) { p.try(p.stranger().joinRequest()) },
	kmsg.SyncGroup: func(p probe) { p.try(p.stranger().syncRequest()) },
	kmsg.Heartbeat: func(p probe) { p.try(&kmsg.HeartbeatRequest{Group: p.a.name, MemberID: "stranger"}) },
	kmsg.LeaveGroup: func(p probe) {
		p.try(&kmsg.LeaveGroupRequest{Group: p.a.name, MemberID: "stranger", Members: []kmsg.LeaveGroupRequestMember{{MemberID: "stranger"}}})
	},
	kmsg.ConsumerGroupHeartbeat: func(p probe) {
		req := (&consumer{group: p.b.name, id: "stranger", epoch: 1}).request()
		req.SubscribedTopicNames = subset(p.s, p.a.name, p.b.name, p.unknown.name)
		p.try(req)
	},
	kmsg.OffsetCommit: func(p probe) {
		p.try(commitOffsets(p.a.name, p.all(), int64(p.round)))
		p.s.check("offsets after random ACLs", fetchOffsets(p.a.name, nil))
	},
	kmsg.OffsetFetch: func(p probe) {
		p.try(fetchOffsets(p.a.name, p.all()))
		if p.s.version >= 2 {
			p.try(fetchOffsets(p.a.name, nil))
		}
	},
	kmsg.OffsetDelete: func(p probe) {
		p.s.must(commitOffsets(p.a.name, one(p.a, 0), 1))
		p.try(deleteOffsets(p.a.name, p.all()))
		p.s.check("offsets after random ACLs", fetchOffsets(p.a.name, nil))
	},
	kmsg.ListGroups: func(p probe) { p.try(&kmsg.ListGroupsRequest{}) },
	kmsg.DescribeGroups: func(p probe) {
		p.try(&kmsg.DescribeGroupsRequest{Groups: p.groups(), IncludeAuthorizedOperations: true})
	},
	kmsg.ConsumerGroupDescribe: func(p probe) {
		p.try(&kmsg.ConsumerGroupDescribeRequest{Groups: p.groups(), IncludeAuthorizedOperations: true})
	},
	kmsg.DeleteGroups: func(p probe) { p.try(deleteGroups(p.groups()...)) },

	kmsg.ShareGroupHeartbeat: func(p probe) {
		req := (&shareMember{group: p.fresh("a"), id: "stranger", epoch: 1}).heartbeatRequest()
		req.SubscribedTopicNames = subset(p.s, p.a.name, p.b.name, p.unknown.name)
		p.try(req)
	},
	kmsg.ShareGroupDescribe: func(p probe) {
		m := p.s.shareMember(p.s.name("a-share"), "member", p.a, p.b).enter(2)
		p.try(&kmsg.ShareGroupDescribeRequest{GroupIDs: append(p.groups(), m.group), IncludeAuthorizedOperations: true})
	},
	kmsg.ShareFetch: func(p probe) {
		m := p.s.shareMember(p.emptyShareGroup(), fmt.Sprint(p.round), p.a, p.b)
		p.try(m.fetchRequest(briefWait))
	},
	kmsg.ShareAcknowledge: func(p probe) {
		m := p.s.shareMember(p.emptyShareGroup(), fmt.Sprint(p.round), p.a, p.b)
		p.s.must(m.fetchRequest(briefWait))
		p.try(m.acknowledgeRequest(selection{{p.a, []int32{0}}, {p.b, []int32{0}}}, acks(0, 0, accept)))
	},
	kmsg.DescribeShareGroupOffsets: func(p probe) {
		p.try(describeShareOffsets(p.emptyShareGroup(), p.all()))
		p.try(describeShareOffsets(p.emptyShareGroup(), nil))
	},
	kmsg.AlterShareGroupOffsets:  func(p probe) { p.try(alterShareOffsets(p.emptyShareGroup(), p.all(), 1)) },
	kmsg.DeleteShareGroupOffsets: func(p probe) { p.try(deleteShareOffsets(p.emptyShareGroup(), p.all())) },

	kmsg.InitProducerID: func(p probe) {
		p.try(initProducerID(nil, -1, -1))
		p.try(initTransactions(p.fresh("a"), -1, -1))
	},
	kmsg.AddPartitionsToTxn: func(p probe) {
		p.transact(func(t *producer) kmsg.Request { return t.addRequest(pick(p.s, p.all(), one(p.a, 0))) })
	},
	kmsg.AddOffsetsToTxn: func(p probe) { p.transact(func(t *producer) kmsg.Request { return t.addOffsetsRequest(p.a.name) }) },
	kmsg.TxnOffsetCommit: func(p probe) {
		p.transact(func(t *producer) kmsg.Request {
			t.addOffsets(p.a.name)
			return t.commitRequest(p.a.name, p.all(), 1)
		})
	},
	kmsg.EndTxn: func(p probe) {
		p.transact(func(t *producer) kmsg.Request {
			t.write(p.a, 0)
			return t.endRequest(commit)
		})
	},
	kmsg.WriteTxnMarkers: func(p probe) { p.transact(func(t *producer) kmsg.Request { return writeMarkers(t.marker(p.all())) }) },
	kmsg.DescribeTransactions: func(p probe) {
		p.transact(func(t *producer) kmsg.Request {
			t.write(p.a, 0)
			t.write(p.b, 0)
			return describeTransactions(t.name, p.unknown.name)
		})
	},
	kmsg.ListTransactions: func(p probe) {
		p.transact(func(*producer) kmsg.Request { return &kmsg.ListTransactionsRequest{DurationFilterMillis: -1} })
	},

	kmsg.CreateTopics: func(p probe) {
		p.try(createTopics(newTopic(p.fresh("a"), 1, 1), newTopic(p.fresh("b"), 1, 1), newTopic(p.a.name, 1, 1), newTopic(p.fresh("a invalid"), 1, 1)))
	},
	kmsg.DeleteTopics: probeDeleteTopics,
	kmsg.CreatePartitions: func(p probe) {
		req := &kmsg.CreatePartitionsRequest{TimeoutMillis: timeoutMillis, ValidateOnly: true}
		for _, t := range p.all() {
			req.Topics = append(req.Topics, kmsg.CreatePartitionsRequestTopic{Topic: t.name, Count: 2})
		}
		p.try(req)
	},
	kmsg.DescribeConfigs: func(p probe) {
		req := &kmsg.DescribeConfigsRequest{}
		for _, r := range p.configResources() {
			req.Resources = append(req.Resources, describeConfigs(r.ResourceType, r.ResourceName, "cleanup.policy").Resources...)
		}
		p.try(req)
	},
	kmsg.IncrementalAlterConfigs: func(p probe) {
		p.try(&kmsg.IncrementalAlterConfigsRequest{Resources: p.configResources(), ValidateOnly: true})
	},
	kmsg.AlterConfigs: func(p probe) {
		req := &kmsg.AlterConfigsRequest{ValidateOnly: true}
		for _, r := range p.configResources() {
			resource := kmsg.AlterConfigsRequestResource{ResourceType: r.ResourceType, ResourceName: r.ResourceName}
			resource.Configs = []kmsg.AlterConfigsRequestResourceConfig{{Name: "min.insync.replicas", Value: new("1")}}
			req.Resources = append(req.Resources, resource)
		}
		p.try(req)
	},

	kmsg.ListConfigResources: func(p probe) {
		p.try(&kmsg.ListConfigResourcesRequest{ResourceTypes: []int8{int8(kmsg.ConfigResourceTypeTopic)}})
	},
	kmsg.DescribeLogDirs: func(p probe) {
		p.try(&kmsg.DescribeLogDirsRequest{Topics: []kmsg.DescribeLogDirsRequestTopic{{Topic: p.a.name, Partitions: []int32{0}}}})
	},
	kmsg.AlterReplicaLogDirs: func(p probe) {
		topics := []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: p.a.name, Partitions: []int32{0}}}
		p.try(&kmsg.AlterReplicaLogDirsRequest{Dirs: []kmsg.AlterReplicaLogDirsRequestDir{{Dir: "/unknown", Topics: topics}}})
	},
	kmsg.ElectLeaders: func(p probe) {
		p.try(&kmsg.ElectLeadersRequest{TimeoutMillis: timeoutMillis, Topics: []kmsg.ElectLeadersRequestTopic{{Topic: p.a.name, Partitions: []int32{0}}}})
	},
	kmsg.AlterPartitionAssignments: func(p probe) {
		topics := []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: p.a.name, Partitions: make([]kmsg.AlterPartitionAssignmentsRequestTopicPartition, 1)}}
		p.try(&kmsg.AlterPartitionAssignmentsRequest{TimeoutMillis: timeoutMillis, AllowReplicationFactorChange: true, Topics: topics})
	},
	kmsg.ListPartitionReassignments: func(p probe) { p.try(&kmsg.ListPartitionReassignmentsRequest{TimeoutMillis: timeoutMillis}) },
	kmsg.UpdateFeatures:             func(p probe) { p.try(&kmsg.UpdateFeaturesRequest{TimeoutMillis: timeoutMillis}) },
	kmsg.UnregisterBroker:           func(p probe) { p.try(&kmsg.UnregisterBrokerRequest{BrokerID: 7}) },
	kmsg.DescribeQuorum: func(p probe) {
		p.try(&kmsg.DescribeQuorumRequest{Topics: []kmsg.DescribeQuorumRequestTopic{{Topic: metadataLog.name, Partitions: make([]kmsg.DescribeQuorumRequestTopicPartition, 1)}}})
	},
	kmsg.AddRaftVoter: func(p probe) {
		p.try(&kmsg.AddRaftVoterRequest{ClusterID: new("another"), TimeoutMillis: timeoutMillis, AckWhenCommitted: true})
	},
	kmsg.RemoveRaftVoter: func(p probe) { p.try(&kmsg.RemoveRaftVoterRequest{ClusterID: new("another")}) },

	kmsg.DescribeACLs: func(p probe) { p.try(describeACLs(aclsOf(p.principal))) },
	kmsg.CreateACLs: func(p probe) {
		p.try(createACLs(allow(p.principal, kmsg.ACLOperationRead, onTopic, p.fresh("other"))))
	},
	kmsg.DeleteACLs:                   func(p probe) { p.try(deleteACLs(aclsOf(p.principal + "-other"))) },
	kmsg.DescribeUserSCRAMCredentials: func(p probe) { p.try(describeCredentials(p.name)) },
	kmsg.AlterUserSCRAMCredentials: func(p probe) {
		p.try(deleteCredentials(scramDeletion{Name: p.name, Mechanism: access.SHA512}))
	},
	kmsg.DescribeClientQuotas: func(p probe) { p.try(&kmsg.DescribeClientQuotasRequest{}) },
	kmsg.AlterClientQuotas: func(p probe) {
		req := alterQuotas(quotasOf("user="+p.name, producerRate(1e9)))
		req.ValidateOnly = true
		p.try(req)
	},
}

type configResource = kmsg.IncrementalAlterConfigsRequestResource

func (p probe) configResources() []configResource {
	resources := []configResource{{ResourceType: kmsg.ConfigResourceTypeBroker}, {ResourceType: groupResource, ResourceName: p.a.name}}
	for _, t := range p.all() {
		resources = append(resources, configResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: t.name})
	}
	return resources
}

// stranger returns a member that the group does not know, so that its requests do not start a rebalance.
func (p probe) stranger() *classicMember {
	m := p.s.classicMember(p.a.name, "stranger", p.a.name)
	m.id, m.generation = "stranger", 1
	return m
}

// emptyShareGroup returns a group that has finished the records of a and b.
func (p probe) emptyShareGroup() string {
	p.s.must(alterShareOffsets(p.fresh("a"), selection{{p.a, []int32{0}}, {p.b, []int32{0}}}, 2))
	return p.fresh("a")
}

func describePartitions(names ...string) *kmsg.DescribeTopicPartitionsRequest {
	req := &kmsg.DescribeTopicPartitionsRequest{ResponsePartitionLimit: 2000}
	for _, name := range names {
		req.Topics = append(req.Topics, kmsg.DescribeTopicPartitionsRequestTopic{Topic: name})
	}
	return req
}

func probeMetadata(p probe) {
	try := func(req *kmsg.MetadataRequest) *kmsg.MetadataResponse {
		req.IncludeTopicAuthorizedOperations, req.IncludeClusterAuthorizedOperations = true, true
		return p.try(req).(*kmsg.MetadataResponse)
	}
	try(&kmsg.MetadataRequest{})
	try(metadata(p.a.name, p.b.name, p.s.name("a invalid")))
	if p.s.version >= 4 {
		try(metadata(p.unknown.name))
	}
	if p.s.version >= 12 {
		try(&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{TopicID: p.a.id}, {TopicID: p.b.id}, {TopicID: p.unknown.id}}})
	}
	create := metadata(p.fresh("a"))
	create.AllowAutoTopicCreation = true
	if first(try(create).Topics).ErrorCode == kerr.UnknownTopicOrPartition.Code {
		p.s.waitForPartitions(topic{name: p.fresh("a")}, 1)
	}
}

func probeDeleteTopics(p probe) {
	a, b := p.s.topic(fmt.Sprint("a-", p.round), 1), p.s.topic(fmt.Sprint("b-", p.round), 1)
	req := deleteTopics(a.name, p.unknown.name)
	req.Topics = append(req.Topics, kmsg.DeleteTopicsRequestTopic{TopicID: b.id}, kmsg.DeleteTopicsRequestTopic{TopicID: p.unknown.id})
	p.try(req)
	p.s.settle()
	p.s.check("topics after random ACLs", metadata(a.name, b.name))
}

// severalPrincipals compares the authorized operations, which show every decision about a resource.
func severalPrincipals(s *session) {
	users := []*user{s.login("alice"), s.login("bob")}
	principals := []string{users[0].principal, users[1].principal, "User:*"}
	names := []string{s.name("a"), s.name("a-1"), s.name("ab"), s.name("b"), s.name("c")}
	for range 5 * aclSets {
		s.setACLs(slices.Concat(s.randomBindings(principals...), s.randomBindings(principals...)), principals...)
		for _, u := range users {
			u.check("several principals", describePartitions(names...))
			u.check("several principals", &kmsg.DescribeClusterRequest{EndpointType: 1, IncludeClusterAuthorizedOperations: true})
			u.check("several principals", &kmsg.DescribeGroupsRequest{Groups: names})
			u.check("several principals", initProducerID(nil, -1, -1))
		}
	}
	s.setACLs(nil, principals...)
}

func authorizedRegex(s *session) {
	u, a, b := s.login("user"), s.topic("a", 1), s.topic("b", 2)
	s.setACLs([]binding{allow(u.principal, kmsg.ACLOperationRead, onGroup, "*"), allow(u.principal, kmsg.ACLOperationRead, onTopic, a.name)}, u.principal)
	member := s.consumer(s.name("group"), "member")
	member.regex = new(s.name(".*"))
	u.do(func() {
		member.learn(s.must(member.joinRequest()))
		member.waitForPartitions(1)
	})
	s.check("only subscribed to the permitted topic", deleteOffsets(member.group, selection{{a, []int32{0}}, {b, []int32{0}}}))
}

func revokedInSession(s *session) {
	u, a := s.login("user"), s.topic("a", 1)
	read := []binding{allow(u.principal, kmsg.ACLOperationRead, onTopic, a.name)}
	s.setACLs(read, u.principal)
	open := fetch(one(a, 0), 0)
	open.SessionEpoch = 0
	next := fetch(nil, 0)
	next.SessionID, next.SessionEpoch = u.check("permitted session", open).(*kmsg.FetchResponse).SessionID, 0
	resume := func(label string) {
		next.SessionEpoch++
		u.check(label, new(*next))
	}
	resume("permitted session")
	s.setACLs(nil, u.principal)
	resume("revoked in a session")
	s.must(produce(one(a, 0), s.batch(1, s.timestamp(0)).encode()))
	resume("revoked in a session")
	s.setACLs(read, u.principal)
	resume("restored in a session")
}
