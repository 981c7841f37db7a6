package security

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"maps"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/identity"
	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
)

// The resources that the matrix's requests name. ACLs refer to them by their prefix.
const (
	scratchPrefix     = "matrix-"
	groupAltered      = scratchPrefix + "altered"
	topicRead         = scratchPrefix + "read"
	topicWritten      = scratchPrefix + "written"
	topicMarked       = scratchPrefix + "marked"
	topicTrimmed      = scratchPrefix + "trimmed"
	topicAltered      = scratchPrefix + "altered"
	topicReassigned   = scratchPrefix + "reassigned"
	topicDeleted      = scratchPrefix + "deleted"
	topicDeletedByID  = scratchPrefix + "deleted-by-id"
	scratchUser       = scratchPrefix + "scratch"
	scratchUserGone   = scratchPrefix + "gone"
	absentNode        = 999
	futureEpoch       = 1 << 30
	requestTimeoutMs  = 30_000
	canary            = "only for readers" // The value of the records, and the metadata of the committed offsets.
	metadataLogCanary = "metadata.version"
)

// saltedPassword is the secret in the AlterUserScramCredentials request.
var saltedPassword = bytes.Repeat([]byte("salted:)"), 8)

// A scene is what requests must know about the cluster.
type scene struct {
	clusterID string
	// broker gets the requests of INTERNAL, HTTP and the client listeners. It leads the topics and coordinates the groups and transactions.
	broker int32
	// controller gets the requests of CONTROLLER. It leads the quorum in quorumEpoch.
	controller, quorumEpoch int32
	// sender is the node that requests claim to come from.
	sender       int32
	senderHost   string
	topicIDs     map[string][16]byte
	groups       struct{ read, committed, joined, cleared, deleted string }
	queues       struct{ joined, reset, cleared string }
	transactions struct{ read, created string }
	// The batches hold one record each.
	batch, transactionalBatch []byte
}

// A probe is a request whose response shows whether it was authorized.
type probe struct {
	request kmsg.Request
	// since and until are the first and the last version that can express the request.
	since, until int16
	// passes lists the errors that an authorized request can get.
	passes []*kerr.Error
	// refusals lists the errors that deny the request, besides the authorization errors.
	refusals []*kerr.Error
	// reveals is text that the response contains only if the request is authorized.
	reveals string
	// prelude is sent first, and its outcome is ignored.
	prelude kmsg.Request
}

func send(request kmsg.Request, passes ...*kerr.Error) probe {
	return probe{request: request, until: request.MaxVersion(), passes: passes}
}

func (p probe) from(version int16) probe              { p.since = version; return p }
func (p probe) upTo(version int16) probe              { p.until = version; return p }
func (p probe) revealing(text string) probe           { p.reveals = text; return p }
func (p probe) after(request kmsg.Request) probe      { p.prelude = request; return p }
func (p probe) refusedBy(errors ...*kerr.Error) probe { p.refusals = errors; return p }

// probes returns a request for each of apiRules, by name. Requests for scratch resources really change them. Those
// that concern the nodes are stale or name an absent node. caller distinguishes the callers' topics and sessions.
func (s scene) probes(caller string) map[string]probe {
	all := map[string]probe{}
	for _, area := range []map[string]probe{
		s.recordProbes(), s.groupProbes(), s.queueProbes(caller), s.transactionProbes(), s.topicProbes(caller),
		s.settingProbes(), s.clusterProbes(), s.nodeProbes(),
	} {
		maps.Copy(all, area)
	}
	return all
}

func (s scene) fetch(topic string, id [16]byte, replica, epoch int32) kmsg.Request {
	partition := kmsg.NewFetchRequestTopicPartition()
	partition.CurrentLeaderEpoch, partition.PartitionMaxBytes = epoch, 1<<16
	partition.LastFetchedEpoch = 0
	r := kmsg.NewPtrFetchRequest()
	r.Topics = []kmsg.FetchRequestTopic{{Topic: topic, TopicID: id, Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
	wire.SetFetchReplica(r, replica, -1)
	return r
}

func (s scene) recordProbes() map[string]probe {
	listOffsets := func(replica int32) kmsg.Request {
		return &kmsg.ListOffsetsRequest{ReplicaID: replica, Topics: []kmsg.ListOffsetsRequestTopic{{
			Topic: topicRead, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{CurrentLeaderEpoch: -1, Timestamp: -1}},
		}}}
	}
	endOfEpoch := func(replica int32) kmsg.Request {
		return &kmsg.OffsetForLeaderEpochRequest{ReplicaID: replica, Topics: []kmsg.OffsetForLeaderEpochRequestTopic{{
			Topic: topicRead, Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{{CurrentLeaderEpoch: -1}},
		}}}
	}
	// A listener that does not serve a log at all responds with one of these.
	unknown := []*kerr.Error{kerr.UnknownTopicOrPartition, kerr.UnknownTopicID, kerr.InvalidRequest}
	return map[string]probe{
		"Produce": send(&kmsg.ProduceRequest{Acks: 1, TimeoutMillis: requestTimeoutMs, Topics: []kmsg.ProduceRequestTopic{{
			Topic: topicWritten, TopicID: s.topicIDs[topicWritten], Partitions: []kmsg.ProduceRequestTopicPartition{{Records: s.batch}},
		}}}),
		"InitProducerID": send(&kmsg.InitProducerIDRequest{ProducerID: -1, ProducerEpoch: -1}),

		"Fetch as consumer":             send(s.fetch(topicRead, s.topicIDs[topicRead], -1, -1)).revealing(canary).refusedBy(unknown...),
		"Fetch as follower":             send(s.fetch(topicRead, s.topicIDs[topicRead], s.sender, futureEpoch), kerr.UnknownLeaderEpoch).refusedBy(unknown...),
		"Fetch metadata log":            send(s.fetch(ident.MetadataTopic, ident.MetadataTopicID, -1, s.quorumEpoch), kerr.NotLeaderForPartition).revealing(metadataLogCanary).refusedBy(unknown...),
		"Fetch metadata log as replica": send(s.fetch(ident.MetadataTopic, ident.MetadataTopicID, s.sender, 0), kerr.FencedLeaderEpoch, kerr.NotLeaderForPartition).refusedBy(unknown...),

		"ListOffsets":                      send(listOffsets(-1)),
		"ListOffsets as follower":          send(listOffsets(s.sender)),
		"OffsetForLeaderEpoch":             send(endOfEpoch(-1)),
		"OffsetForLeaderEpoch as follower": send(endOfEpoch(s.sender)).from(3),
		"DeleteRecords": send(&kmsg.DeleteRecordsRequest{TimeoutMillis: requestTimeoutMs, Topics: []kmsg.DeleteRecordsRequestTopic{{
			Topic: topicTrimmed, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: 1}},
		}}}),
		"DescribeProducers": send(&kmsg.DescribeProducersRequest{Topics: []kmsg.DescribeProducersRequestTopic{{Topic: topicRead, Partitions: []int32{0}}}}),
	}
}

func (s scene) groupProbes() map[string]probe {
	const member = "stranger"
	group := s.groups.read
	return map[string]probe{
		"FindCoordinator": send(&kmsg.FindCoordinatorRequest{CoordinatorKey: group, CoordinatorKeys: []string{group}}),
		"JoinGroup": send(&kmsg.JoinGroupRequest{
			Group: group, MemberID: member, SessionTimeoutMillis: 30_000, ProtocolType: "consumer", Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range"}},
		}, kerr.UnknownMemberID),
		"SyncGroup":  send(&kmsg.SyncGroupRequest{Group: group, MemberID: member, ProtocolType: new("consumer"), Protocol: new("range")}, kerr.UnknownMemberID),
		"Heartbeat":  send(&kmsg.HeartbeatRequest{Group: group, MemberID: member}, kerr.UnknownMemberID),
		"LeaveGroup": send(&kmsg.LeaveGroupRequest{Group: group, MemberID: member, Members: []kmsg.LeaveGroupRequestMember{{MemberID: member}}}, kerr.UnknownMemberID),
		"ConsumerGroupHeartbeat": send(&kmsg.ConsumerGroupHeartbeatRequest{
			Group: s.groups.joined, MemberID: member, RebalanceTimeoutMillis: 30_000, SubscribedTopicNames: []string{topicRead}, Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
		}),
		"OffsetCommit": send(&kmsg.OffsetCommitRequest{Group: s.groups.committed, Generation: -1, RetentionTimeMillis: -1, Topics: []kmsg.OffsetCommitRequestTopic{{
			Topic: topicRead, TopicID: s.topicIDs[topicRead],
			Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 7, LeaderEpoch: -1}},
		}}}),
		"OffsetFetch": send(&kmsg.OffsetFetchRequest{
			Group: group, Topics: []kmsg.OffsetFetchRequestTopic{{Topic: topicRead, Partitions: []int32{0}}},
			Groups: []kmsg.OffsetFetchRequestGroup{{Group: group, MemberEpoch: -1, Topics: []kmsg.OffsetFetchRequestGroupTopic{
				{Topic: topicRead, TopicID: s.topicIDs[topicRead], Partitions: []int32{0}},
			}}},
		}).revealing(canary),
		"OffsetFetch all topics": send(&kmsg.OffsetFetchRequest{Group: group, Groups: []kmsg.OffsetFetchRequestGroup{{Group: group, MemberEpoch: -1}}}).from(2).revealing(canary),
		"OffsetDelete": send(&kmsg.OffsetDeleteRequest{Group: s.groups.cleared, Topics: []kmsg.OffsetDeleteRequestTopic{{
			Topic: topicRead, Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{}},
		}}}, kerr.GroupIDNotFound),
		"ListGroups":            send(&kmsg.ListGroupsRequest{}).revealing(group),
		"DescribeGroups":        send(&kmsg.DescribeGroupsRequest{Groups: []string{group}}),
		"ConsumerGroupDescribe": send(&kmsg.ConsumerGroupDescribeRequest{Groups: []string{group}}, kerr.GroupIDNotFound),
		"DeleteGroups":          send(&kmsg.DeleteGroupsRequest{Groups: []string{s.groups.deleted}}, kerr.GroupIDNotFound),
	}
}

func createTopic(name string) *kmsg.CreateTopicsRequest {
	return &kmsg.CreateTopicsRequest{TimeoutMillis: requestTimeoutMs, Topics: []kmsg.CreateTopicsRequestTopic{{Topic: name, NumPartitions: 1, ReplicationFactor: 1}}}
}

func (s scene) topicProbes(caller string) map[string]probe {
	return map[string]probe{
		"Metadata":            send(&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new(topicRead)}}}).from(4), // Older versions always auto-create.
		"Metadata by ID":      send(&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{TopicID: s.topicIDs[topicRead]}}}).from(12).revealing(topicRead),
		"Metadata all topics": send(&kmsg.MetadataRequest{}).revealing(topicRead),
		"Metadata auto-create": send(&kmsg.MetadataRequest{
			AllowAutoTopicCreation: true, Topics: []kmsg.MetadataRequestTopic{{Topic: new(fmt.Sprintf("%sauto-%d", scratchPrefix, crc32.ChecksumIEEE([]byte(caller))))}},
		}, kerr.UnknownTopicOrPartition, kerr.LeaderNotAvailable),
		"DescribeTopicPartitions":            send(&kmsg.DescribeTopicPartitionsRequest{ResponsePartitionLimit: 2000, Topics: []kmsg.DescribeTopicPartitionsRequestTopic{{Topic: topicRead}}}),
		"DescribeTopicPartitions all topics": send(&kmsg.DescribeTopicPartitionsRequest{ResponsePartitionLimit: 2000}).revealing(topicRead),

		"CreateTopics": send(createTopic(scratchPrefix+"created"), kerr.TopicAlreadyExists),
		"CreatePartitions": send(&kmsg.CreatePartitionsRequest{
			TimeoutMillis: requestTimeoutMs, Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: topicAltered, Count: 2}},
		}, kerr.InvalidPartitions),
		"DeleteTopics": send(&kmsg.DeleteTopicsRequest{
			TimeoutMillis: requestTimeoutMs, TopicNames: []string{topicDeleted}, Topics: []kmsg.DeleteTopicsRequestTopic{{Topic: new(topicDeleted)}},
		}, kerr.UnknownTopicOrPartition),
		"DeleteTopics by ID": send(&kmsg.DeleteTopicsRequest{
			TimeoutMillis: requestTimeoutMs, Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: s.topicIDs[topicDeletedByID]}},
		}, kerr.UnknownTopicID).from(6),
	}
}

// settingProbes covers configs, ACLs, credentials and quotas.
func (s scene) settingProbes() map[string]probe {
	const anyType, anyPattern, anyOperation, anyPermission = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny, kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	probes := map[string]probe{
		"ListConfigResources": send(&kmsg.ListConfigResourcesRequest{}),
		"DescribeACLs":        send(&kmsg.DescribeACLsRequest{ResourceType: anyType, ResourcePatternType: anyPattern, Operation: anyOperation, PermissionType: anyPermission}).revealing(scratchPrefix),
		"CreateACLs":          send(createACL(scratchUser)),
		"DeleteACLs": send(&kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{{
			Principal: new("User:" + scratchUserGone), ResourceType: anyType, ResourcePatternType: anyPattern, Operation: anyOperation, PermissionType: anyPermission,
		}}}),
		"DescribeUserSCRAMCredentials": send(&kmsg.DescribeUserSCRAMCredentialsRequest{}).revealing(superUser),
		"AlterUserSCRAMCredentials": send(&kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{{
			Name: scratchUser, Mechanism: access.SHA512, Iterations: 4096, Salt: []byte("salt"), SaltedPassword: saltedPassword,
		}}}),
		"DescribeClientQuotas": send(&kmsg.DescribeClientQuotasRequest{}),
		"AlterClientQuotas": send(&kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{{
			Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user", Name: new(scratchUser)}},
			Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: 1 << 20}},
		}}}),
	}
	for variant, r := range map[string]struct {
		kind      kmsg.ConfigResourceType
		name, key string
		value     int
	}{
		"topic":  {kmsg.ConfigResourceTypeTopic, topicAltered, "retention.ms", 1 << 30},
		"broker": {kmsg.ConfigResourceTypeBroker, "", brokerconfig.LeaderRate, 1 << 30},
		"group":  {kmsg.ConfigResourceTypeGroupConfig, groupAltered, "consumer.session.timeout.ms", 50_000},
	} {
		value := new(strconv.Itoa(r.value))
		probes["DescribeConfigs "+variant] = send(&kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{{
			ResourceType: r.kind, ResourceName: r.name,
		}}}, kerr.InvalidRequest) // CONTROLLER describes no configs.
		probes["AlterConfigs "+variant] = send(&kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{{
			ResourceType: r.kind, ResourceName: r.name, Configs: []kmsg.AlterConfigsRequestResourceConfig{{Name: r.key, Value: value}},
		}}}, kerr.InvalidConfig) // The brokers' min.insync.replicas cannot be removed.
		probes["IncrementalAlterConfigs "+variant] = send(&kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
			ResourceType: r.kind, ResourceName: r.name, Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: r.key, Value: value}},
		}}})
	}
	return probes
}

func createACL(user string) *kmsg.CreateACLsRequest {
	return &kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{{
		ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: topicRead, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal: "User:" + user, Host: "*", Operation: kmsg.ACLOperationRead, PermissionType: kmsg.ACLPermissionTypeAllow,
	}}}
}

func describeQuorum() *kmsg.DescribeQuorumRequest {
	return &kmsg.DescribeQuorumRequest{Topics: []kmsg.DescribeQuorumRequestTopic{{Topic: ident.MetadataTopic, Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}}}}
}

func (s scene) clusterProbes() map[string]probe {
	directory := [16]byte{0: 1}
	return map[string]probe{
		"ApiVersions":      send(&kmsg.ApiVersionsRequest{ClientSoftwareName: "matrix", ClientSoftwareVersion: "1", NodeID: -1}),
		"SASLHandshake":    send(&kmsg.SASLHandshakeRequest{Mechanism: "GSSAPI"}, kerr.UnsupportedSaslMechanism, kerr.IllegalSaslState),
		"SASLAuthenticate": send(&kmsg.SASLAuthenticateRequest{}, kerr.IllegalSaslState),

		"DescribeCluster": send(&kmsg.DescribeClusterRequest{EndpointType: 1}, kerr.MismatchedEndpointType),
		"DescribeQuorum":  send(describeQuorum()),
		"DescribeLogDirs": send(&kmsg.DescribeLogDirsRequest{}).revealing(topicRead),
		"AlterReplicaLogDirs": send(&kmsg.AlterReplicaLogDirsRequest{Dirs: []kmsg.AlterReplicaLogDirsRequestDir{{
			Dir: "/absent", Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: topicRead, Partitions: []int32{0}}},
		}}}, kerr.LogDirNotFound),
		"ListPartitionReassignments": send(&kmsg.ListPartitionReassignmentsRequest{TimeoutMillis: requestTimeoutMs}),
		"AlterPartitionAssignments": send(&kmsg.AlterPartitionAssignmentsRequest{TimeoutMillis: requestTimeoutMs, AllowReplicationFactorChange: true, Topics: []kmsg.AlterPartitionAssignmentsRequestTopic{{
			Topic: topicReassigned, Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: []int32{s.broker, s.sender}}},
		}}}),
		"ElectLeaders": send(&kmsg.ElectLeadersRequest{
			TimeoutMillis: requestTimeoutMs, Topics: []kmsg.ElectLeadersRequestTopic{{Topic: topicRead, Partitions: []int32{0}}},
		}, kerr.ElectionNotNeeded),
		"UpdateFeatures": send(&kmsg.UpdateFeaturesRequest{
			TimeoutMillis: requestTimeoutMs, FeatureUpdates: []kmsg.UpdateFeaturesRequestFeatureUpdate{{Feature: "absent", MaxVersionLevel: 1, UpgradeType: 1}},
		}, kerr.InvalidUpdateVersion),
		"UnregisterBroker": send(&kmsg.UnregisterBrokerRequest{BrokerID: absentNode}, kerr.BrokerIDNotRegistered),
		"AddRaftVoter": send(&kmsg.AddRaftVoterRequest{
			ClusterID: &s.clusterID, TimeoutMillis: requestTimeoutMs, VoterID: s.sender, VoterDirectoryID: directory, AckWhenCommitted: true,
			Listeners: []kmsg.AddRaftVoterRequestListener{{Name: string(wire.Controller), Host: s.senderHost, Port: 9093}},
		}, kerr.DuplicateVoter),
		"RemoveRaftVoter": send(&kmsg.RemoveRaftVoterRequest{ClusterID: &s.clusterID, VoterID: absentNode, VoterDirectoryID: directory}, kerr.VoterNotFound),
	}
}

// nodeProbes covers the requests between nodes. Each is incomplete or has the stale epoch 0.
func (s scene) nodeProbes() map[string]probe {
	const log = ident.MetadataTopic
	fetchSnapshot := func(replica int32) kmsg.Request {
		return &kmsg.FetchSnapshotRequest{ReplicaID: replica, MaxBytes: 1, Topics: []kmsg.FetchSnapshotRequestTopic{{Topic: log, Partitions: []kmsg.FetchSnapshotRequestTopicPartition{{}}}}}
	}
	envelope := func(principalType, name string, request kmsg.Request) kmsg.Request {
		served, _ := wire.TableFor(wire.Controller).Lookup(request.Key())
		request.SetVersion(served.Max)
		return wire.NewEnvelope(wire.Header{}, request, wire.Principal{Type: principalType, Name: name}, nil)
	}
	const forwarded = scratchPrefix + "forwarded"
	return map[string]probe{
		"Vote": send(&kmsg.VoteRequest{VoterID: -1, Topics: []kmsg.VoteRequestTopic{{
			Topic: log, Partitions: []kmsg.VoteRequestTopicPartition{{CandidateID: s.sender}},
		}}}, kerr.InvalidRequest),
		"BeginQuorumEpoch": send(&kmsg.BeginQuorumEpochRequest{VoterID: -1, Topics: []kmsg.BeginQuorumEpochRequestTopic{{
			Topic: log, Partitions: []kmsg.BeginQuorumEpochRequestTopicPartition{{LeaderID: s.sender}},
		}}}, kerr.FencedLeaderEpoch),
		"EndQuorumEpoch": send(&kmsg.EndQuorumEpochRequest{Topics: []kmsg.EndQuorumEpochRequestTopic{{
			Topic: log, Partitions: []kmsg.EndQuorumEpochRequestTopicPartition{{LeaderID: s.sender}},
		}}}, kerr.FencedLeaderEpoch),
		"FetchSnapshot":            send(fetchSnapshot(-1), kerr.FencedLeaderEpoch),
		"FetchSnapshot as replica": send(fetchSnapshot(s.sender), kerr.FencedLeaderEpoch),
		"UpdateRaftVoter":          send(&kmsg.UpdateRaftVoterRequest{ClusterID: &s.clusterID, VoterID: s.sender}, kerr.InvalidRequest),
		"BrokerRegistration":       send(&kmsg.BrokerRegistrationRequest{BrokerID: s.sender, ClusterID: "another"}, kerr.InconsistentClusterID),
		"BrokerHeartbeat":          send(&kmsg.BrokerHeartbeatRequest{BrokerID: s.sender}, kerr.StaleBrokerEpoch),
		"ControllerRegistration":   send(&kmsg.ControllerRegistrationRequest{ControllerID: s.sender}, kerr.InvalidRequest),
		"AlterPartition":           send(&kmsg.AlterPartitionRequest{BrokerID: s.sender}, kerr.StaleBrokerEpoch),
		"AllocateProducerIDs":      send(&kmsg.AllocateProducerIDsRequest{BrokerID: s.sender}, kerr.StaleBrokerEpoch),
		"AssignReplicasToDirs":     send(&kmsg.AssignReplicasToDirsRequest{BrokerID: s.sender}, kerr.StaleBrokerEpoch),

		"Envelope for a super user":        send(envelope(identity.UserType, superUser, createTopic(forwarded)), kerr.TopicAlreadyExists),
		"Envelope for a user without ACL":  send(envelope(identity.UserType, powerlessUser, createTopic(forwarded))),
		"Envelope for the viewer":          send(envelope(identity.ViewerType, string(identity.Viewer), createTopic(forwarded))),
		"Envelope with a node's heartbeat": send(envelope(identity.NodeType, strconv.Itoa(int(s.sender)), &kmsg.BrokerHeartbeatRequest{BrokerID: s.sender}), kerr.StaleBrokerEpoch).refusedBy(kerr.InvalidRequest),
	}
}
