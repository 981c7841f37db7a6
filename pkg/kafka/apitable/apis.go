package apitable

import "github.com/twmb/franz-go/pkg/kmsg"

// Listeners is a set of listeners.
type Listeners uint8

// The listeners are those of internal/wire.
const (
	External Listeners = 1 << iota
	Internal
	Controller

	brokers    = External | Internal
	everywhere = brokers | Controller
)

// API is a row of Served.
type API struct {
	On Listeners
	// Request has the served versions, and the fields in the order of kmsg's request struct.
	Request Layout
	// PeerMinVersion raises the lowest version on Internal and Controller.
	PeerMinVersion int16
	// AdvertiseFromZero makes ApiVersions list the versions below the lowest too; see wire.KeyVersions.
	AdvertiseFromZero bool
}

// Served has every API that a node serves, and must not be modified. The lowest versions are those of Kafka 4
// (KIP-896), and the highest the stable ones of Kafka 4.4. Version 2 of BrokerHeartbeat is left out: it reports
// cordoned directories, which need metadata.version 30.
var Served = map[kmsg.Key]API{
	// Producers and consumers.
	// Brokers produce dead letters.
	kmsg.Produce: {On: brokers, AdvertiseFromZero: true, Request: versions(3, 13).flexible(9).of(
		str, i16, i32, array(str.upTo(12), uuid.from(13), array(i32, rawBytes)))},
	// Replicas and observers need the last fetched epoch of version 12 (KIP-595).
	kmsg.Fetch: {On: everywhere, PeerMinVersion: 12, Request: versions(4, 18).flexible(12).of(
		i32.upTo(14), i32, i32, i32, i8, i32.from(7), i32.from(7),
		array(str.upTo(12), uuid.from(13), array(i32, i32.from(9), i64, i32.from(12), i64.from(5), i32).costing(FetchPartitionBytes)),
		array(str.upTo(12), uuid.from(13), scalars(i32)).from(7),
		str.from(11))},
	kmsg.ListOffsets: {On: brokers, Request: versions(1, 11).flexible(6).of(
		i32, i8.from(2), array(str, array(i32, i32.from(4), i64)), i32.from(10))},
	kmsg.Metadata: {On: brokers, Request: versions(0, 13).flexible(9).of(
		array(uuid.from(10), str), i8.from(4), i8.from(8).upTo(10), i8.from(8))},
	kmsg.OffsetForLeaderEpoch: {On: brokers, Request: versions(2, 4).flexible(4).of(
		i32.from(3), array(str, array(i32, i32, i32)))},
	kmsg.InitProducerID: {On: External, Request: versions(0, 5).flexible(2).of(
		str, i32, i64.from(3), i16.from(3))},
	kmsg.FindCoordinator: {On: External, Request: versions(0, 6).flexible(3).of(
		str.upTo(3), i8.from(1), scalars(str).from(4).costing(entryBytes))},
	kmsg.ApiVersions: {On: everywhere, Request: versions(0, 5).flexible(3).of(
		str.from(3), str.from(3), str.from(5), i32.from(5))},
	kmsg.SASLHandshake:    {On: External, Request: versions(0, 1).flexible(2).of(str)},
	kmsg.SASLAuthenticate: {On: External, Request: versions(0, 2).flexible(2).of(rawBytes)},

	// Groups.
	kmsg.JoinGroup: {On: External, Request: versions(0, 9).flexible(6).of(
		str, i32, i32.from(1), str, str.from(5), str, array(str, rawBytes), str.from(8))},
	kmsg.SyncGroup: {On: External, Request: versions(0, 5).flexible(4).of(
		str, i32, str, str.from(3), str.from(5), str.from(5), array(str, rawBytes))},
	kmsg.Heartbeat: {On: External, Request: versions(0, 4).flexible(4).of(str, i32, str, str.from(3))},
	kmsg.LeaveGroup: {On: External, Request: versions(0, 5).flexible(4).of(
		str, str.upTo(2), array(str, str, str.from(5)).from(3))},
	kmsg.ConsumerGroupHeartbeat: {On: External, Request: versions(0, 1).of(
		str, str, i32, str, str, i32, scalars(str), str.from(1), str, array(uuid, scalars(i32)))},
	kmsg.OffsetCommit: {On: External, Request: versions(2, 10).flexible(8).of(
		str, i32, str, str.from(7), i64.upTo(4), array(str.upTo(9), uuid.from(10), array(i32, i64, i32.from(6), str)))},
	kmsg.OffsetFetch: {On: External, Request: versions(1, 10).flexible(6).of(
		str.upTo(7), array(str, scalars(i32).costing(entryBytes)).upTo(7),
		array(str, str.from(9), i32.from(9),
			array(str.upTo(9), uuid.from(10), scalars(i32).costing(entryBytes))).from(8),
		i8.from(7))},
	kmsg.OffsetDelete: {On: External, Request: versions(0, 0).flexible(1).of(
		str, array(str, array(i32)))},
	kmsg.ListGroups: {On: External, Request: versions(0, 5).flexible(3).of(
		scalars(str).from(4), scalars(str).from(5))},
	kmsg.DescribeGroups: {On: External, Request: versions(0, 6).flexible(5).of(
		scalars(str).costing(entryBytes), i8.from(3))},
	kmsg.ConsumerGroupDescribe: {On: External, Request: versions(0, 1).of(
		scalars(str).costing(entryBytes), i8)},
	kmsg.DeleteGroups: {On: External, Request: versions(0, 3).flexible(2).of(
		scalars(str).costing(entryBytes))},

	// Share groups.
	kmsg.ShareGroupHeartbeat: {On: External, Request: versions(1, 1).of(str, str, i32, str, scalars(str))},
	kmsg.ShareGroupDescribe:  {On: External, Request: versions(1, 1).of(scalars(str).costing(entryBytes), i8)},
	kmsg.ShareFetch: {On: External, Request: versions(1, 2).of(
		str, str, i32, i32, i32, i32, i32, i32, i8.from(2), i8.from(2),
		array(uuid, array(i32, acknowledgements)), array(uuid, scalars(i32)))},
	kmsg.ShareAcknowledge: {On: External, Request: versions(1, 2).of(
		str, str, i32, i8.from(2), array(uuid, array(i32, acknowledgements)))},
	kmsg.DescribeShareGroupOffsets: {On: External, Request: versions(0, 1).of(
		array(str, array(str, scalars(i32).costing(entryBytes))))},
	kmsg.AlterShareGroupOffsets:  {On: External, Request: versions(0, 0).of(str, array(str, array(i32, i64)))},
	kmsg.DeleteShareGroupOffsets: {On: External, Request: versions(0, 0).of(str, array(str))},
	kmsg.ReadShareGroupState:     {On: Internal, Request: versions(0, 0).of(str, array(uuid, array(i32, i32)))},
	kmsg.InitializeShareGroupState: {On: Internal, Request: versions(0, 0).of(
		str, array(uuid, array(i32, i32, i64)))},
	kmsg.WriteShareGroupState: {On: Internal, Request: versions(0, 0).of(
		str, array(uuid, array(i32, i32, i32, i64, array(i64, i64, i8, i16).costing(rangeBytes))))},

	// Transactions.
	kmsg.AddPartitionsToTxn: {On: brokers, PeerMinVersion: 4, Request: versions(0, 5).flexible(3).of(
		str.upTo(3), i64.upTo(3), i16.upTo(3), array(str, scalars(i32).costing(txnPartitionBytes)).upTo(3),
		array(str, i64, i16, i8, array(str, scalars(i32).costing(txnPartitionBytes))).from(4))},
	kmsg.AddOffsetsToTxn: {On: External, Request: versions(0, 4).flexible(3).of(str, i64, i16, str)},
	kmsg.EndTxn:          {On: External, Request: versions(0, 5).flexible(3).of(str, i64, i16, i8)},
	kmsg.TxnOffsetCommit: {On: External, Request: versions(0, 6).flexible(3).of(
		str, str, i64, i16, i32.from(3), str.from(3), str.from(3),
		array(str.upTo(5), uuid.from(6), array(i32, i64, i32.from(2), str)))},
	kmsg.WriteTxnMarkers: {On: brokers, Request: versions(1, 2).of(
		array(i64, i16, i8, array(str, scalars(i32).costing(entryBytes)), i32, i8.from(2)))},
	kmsg.DescribeTransactions: {On: brokers, Request: versions(0, 0).of(
		scalars(str).costing(entryBytes))},
	kmsg.ListTransactions: {On: brokers, Request: versions(0, 2).of(
		scalars(str), scalars(i64), i64.from(1), str.from(2))},

	// Administration.
	kmsg.CreateTopics: {On: everywhere, Request: versions(2, 7).flexible(5).of(
		array(str, i32, i16, array(i32, scalars(i32)), array(str, str)).costing(createdTopicBytes), i32, i8)},
	kmsg.DeleteTopics: {On: everywhere, Request: versions(1, 6).flexible(4).of(
		scalars(str).upTo(5).costing(entryBytes), array(str, uuid).from(6), i32)},
	kmsg.CreatePartitions: {On: everywhere, Request: versions(0, 3).flexible(2).of(
		array(str, i32, array(scalars(i32))), i32, i8)},
	kmsg.DeleteRecords: {On: brokers, Request: versions(0, 2).flexible(2).of(
		array(str, array(i32, i64)), i32)},
	kmsg.DescribeConfigs: {On: everywhere, Request: versions(1, 4).flexible(4).of(
		array(i8, str, scalars(str)), i8, i8.from(3))},
	kmsg.DescribeLogDirs: {On: brokers, Request: versions(1, 5).flexible(2).of(
		array(str, scalars(i32).costing(entryBytes)))},
	kmsg.AlterReplicaLogDirs: {On: brokers, Request: versions(1, 2).flexible(2).of(
		array(str, array(str, scalars(i32).costing(entryBytes))))},
	kmsg.DescribeProducers: {On: brokers, Request: versions(0, 0).of(
		array(str, scalars(i32).costing(entryBytes)))},
	kmsg.ListConfigResources: {On: brokers, Request: versions(0, 1).of(scalars(i8).from(1))},
	kmsg.AlterConfigs: {On: everywhere, Request: versions(0, 2).flexible(2).of(
		array(i8, str, array(str, str)), i8)},
	kmsg.IncrementalAlterConfigs: {On: everywhere, Request: versions(0, 1).flexible(1).of(
		array(i8, str, array(str, i8, str)), i8)},
	kmsg.ElectLeaders: {On: everywhere, Request: versions(0, 2).flexible(2).of(
		i8.from(1), array(str, scalars(i32).costing(entryBytes)), i32)},
	kmsg.AlterPartitionAssignments: {On: everywhere, Request: versions(0, 1).of(
		i32, i8.from(1), array(str, array(i32, scalars(i32))))},
	kmsg.ListPartitionReassignments: {On: everywhere, Request: versions(0, 0).of(
		i32, array(str, scalars(i32).costing(entryBytes)))},
	kmsg.DescribeTopicPartitions: {On: brokers, Request: versions(0, 0).of(
		array(str), i32, nullableObject(str, i32))},
	kmsg.DescribeCluster: {On: everywhere, Request: versions(0, 2).of(i8, i8.from(1), i8.from(2))},
	kmsg.DescribeQuorum:  {On: everywhere, Request: versions(0, 2).of(array(str, array(i32)))},
	kmsg.UpdateFeatures: {On: everywhere, Request: versions(0, 2).of(
		i32, array(str, i16, i8), i8.from(1))},
	kmsg.UnregisterBroker: {On: everywhere, Request: versions(0, 0).of(i32)},
	kmsg.AddRaftVoter: {On: everywhere, Request: versions(0, 1).of(
		str, i32, i32, uuid, array(str, str, i16), i8.from(1))},
	kmsg.RemoveRaftVoter: {On: everywhere, Request: versions(0, 0).of(str, i32, uuid)},

	// Quotas and SCRAM credentials.
	kmsg.DescribeClientQuotas: {On: everywhere, Request: versions(0, 1).flexible(1).of(
		array(str, i8, str), i8)},
	kmsg.AlterClientQuotas: {On: everywhere, Request: versions(0, 1).flexible(1).of(
		array(array(str, str), array(str, i64, i8)), i8)},
	kmsg.DescribeUserSCRAMCredentials: {On: everywhere, Request: versions(0, 0).of(array(str))},
	kmsg.AlterUserSCRAMCredentials: {On: everywhere, Request: versions(0, 0).of(
		array(str, i8), array(str, i8, i32, rawBytes, rawBytes))},

	// ACLs.
	kmsg.DescribeACLs: {On: everywhere, Request: versions(1, 3).flexible(2).of(
		i8, str, i8, str, str, i8, i8)},
	kmsg.CreateACLs: {On: everywhere, Request: versions(1, 3).flexible(2).of(
		array(i8, str, i8, str, str, i8, i8))},
	kmsg.DeleteACLs: {On: everywhere, Request: versions(1, 3).flexible(2).of(
		array(i8, str, i8, str, str, i8, i8))},

	// The metadata quorum.
	kmsg.Vote: {On: Controller, Request: versions(0, 2).of(
		str, i32.from(1),
		array(str, array(i32, i32, i32, uuid.from(1), uuid.from(1), i32, i64, i8.from(2))))},
	kmsg.BeginQuorumEpoch: {On: Controller, Request: versions(0, 1).flexible(1).of(
		str, i32.from(1),
		array(str, array(i32, uuid.from(1), i32, i32)), array(str, str, i16).from(1))},
	kmsg.EndQuorumEpoch: {On: Controller, Request: versions(0, 1).flexible(1).of(
		str,
		array(str, array(i32, i32, i32, scalars(i32).upTo(0), array(i32, uuid).from(1))), array(str, str, i16).from(1))},
	kmsg.FetchSnapshot: {On: Controller, Request: versions(0, 1).of(
		i32, i32, array(str, array(i32, i32, object(i64, i32), i64)))},
	kmsg.UpdateRaftVoter: {On: Controller, Request: versions(0, 0).of(
		str, i32, i32, uuid, array(str, str, i16), object(i16, i16))},

	// Brokers calling the controller.
	kmsg.AlterPartition: {On: Controller, Request: versions(2, 3).of(
		i32, i64,
		array(uuid, array(i32, i32, scalars(i32).upTo(2), array(i32, i64).from(3).costing(scalarEntryBytes), i8, i32)))},
	kmsg.BrokerRegistration: {On: Controller, Request: versions(0, 4).of(
		i32, str, uuid, array(str, str, i16, i16), array(str, i16, i16), str,
		i8.from(1), scalars(uuid).from(2), i64.from(3))},
	kmsg.BrokerHeartbeat: {On: Controller, Request: versions(0, 1).of(i32, i64, i64, i8, i8)},
	kmsg.ControllerRegistration: {On: Controller, Request: versions(0, 0).of(
		i32, uuid, i8, array(str, str, i16, i16), array(str, i16, i16))},
	kmsg.AllocateProducerIDs: {On: Controller, Request: versions(0, 0).of(i32, i64)},
	kmsg.AssignReplicasToDirs: {On: Controller, Request: versions(0, 0).of(
		i32, i64, array(uuid, array(uuid, array(i32))))},
	kmsg.Envelope: {On: Controller, Request: versions(0, 0).of(embeddedRequest, opaqueBytes, rawBytes)},
}

// acknowledgements are the ranges of one partition in ShareFetch and ShareAcknowledge.
var acknowledgements = array(i64, i64, scalars(i8).costing(2)).costing(rangeBytes)
