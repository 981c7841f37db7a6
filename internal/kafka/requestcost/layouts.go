package requestcost

import "github.com/twmb/franz-go/pkg/kmsg"

// createdTopicBytes allows for the configs that a CreateTopics response lists for each topic (KIP-525).
const createdTopicBytes = 4 << 10

// txnPartitionBytes covers a partition of AddPartitionsToTxn, whose handler keeps little for it.
const txnPartitionBytes = 192

// layouts has an entry for every API that a listener serves. Fields are in the order of kmsg's request structs.
var layouts = map[kmsg.Key]layout{
	// Producers and consumers.
	kmsg.Produce: versions(3, 13).flexible(9).of(str, i16, i32, array(str.upTo(12), uuid.from(13), array(i32, rawBytes))),
	kmsg.Fetch: versions(4, 18).flexible(12).of(i32.upTo(14), i32, i32, i32, i8, i32.from(7), i32.from(7),
		array(str.upTo(12), uuid.from(13), array(i32, i32.from(9), i64, i32.from(12), i64.from(5), i32).costing(FetchPartitionBytes)),
		array(str.upTo(12), uuid.from(13), scalars(i32)).from(7),
		str.from(11)),
	kmsg.ListOffsets:          versions(1, 11).flexible(6).of(i32, i8.from(2), array(str, array(i32, i32.from(4), i64)), i32.from(10)),
	kmsg.Metadata:             versions(0, 13).flexible(9).of(array(uuid.from(10), str), i8.from(4), i8.from(8).upTo(10), i8.from(8)),
	kmsg.OffsetForLeaderEpoch: versions(2, 4).flexible(4).of(i32.from(3), array(str, array(i32, i32, i32))),
	kmsg.InitProducerID:       versions(0, 5).flexible(2).of(str, i32, i64.from(3), i16.from(3)),
	kmsg.FindCoordinator:      versions(0, 6).flexible(3).of(str.upTo(3), i8.from(1), scalars(str).from(4).costing(entryBytes)),
	kmsg.ApiVersions:          versions(0, 4).flexible(3).of(str.from(3), str.from(3)),
	kmsg.SASLHandshake:        versions(0, 1).flexible(2).of(str),
	kmsg.SASLAuthenticate:     versions(0, 2).flexible(2).of(rawBytes),

	// Groups.
	kmsg.JoinGroup:              versions(0, 9).flexible(6).of(str, i32, i32.from(1), str, str.from(5), str, array(str, rawBytes), str.from(8)),
	kmsg.SyncGroup:              versions(0, 5).flexible(4).of(str, i32, str, str.from(3), str.from(5), str.from(5), array(str, rawBytes)),
	kmsg.Heartbeat:              versions(0, 4).flexible(4).of(str, i32, str, str.from(3)),
	kmsg.LeaveGroup:             versions(0, 5).flexible(4).of(str, str.upTo(2), array(str, str, str.from(5)).from(3)),
	kmsg.ConsumerGroupHeartbeat: versions(0, 1).of(str, str, i32, str, str, i32, scalars(str), str.from(1), str, array(uuid, scalars(i32))),
	kmsg.OffsetCommit:           versions(2, 9).flexible(8).of(str, i32, str, str.from(7), i64.upTo(4), array(str, array(i32, i64, i32.from(6), str))),
	kmsg.OffsetFetch: versions(1, 9).flexible(6).of(str.upTo(7), array(str, scalars(i32).costing(entryBytes)).upTo(7),
		array(str, str.from(9), i32.from(9), array(str, scalars(i32).costing(entryBytes))).from(8), i8.from(7)),
	kmsg.OffsetDelete:          versions(0, 0).flexible(1).of(str, array(str, array(i32))),
	kmsg.ListGroups:            versions(0, 5).flexible(3).of(scalars(str).from(4), scalars(str).from(5)),
	kmsg.DescribeGroups:        versions(0, 6).flexible(5).of(scalars(str).costing(entryBytes), i8.from(3)),
	kmsg.ConsumerGroupDescribe: versions(0, 1).of(scalars(str).costing(entryBytes), i8),
	kmsg.DeleteGroups:          versions(0, 2).flexible(2).of(scalars(str).costing(entryBytes)),

	// Transactions.
	kmsg.AddPartitionsToTxn: versions(0, 5).flexible(3).of(str.upTo(3), i64.upTo(3), i16.upTo(3), array(str, scalars(i32).costing(txnPartitionBytes)).upTo(3),
		array(str, i64, i16, i8, array(str, scalars(i32).costing(txnPartitionBytes))).from(4)),
	kmsg.AddOffsetsToTxn:      versions(0, 4).flexible(3).of(str, i64, i16, str),
	kmsg.EndTxn:               versions(0, 5).flexible(3).of(str, i64, i16, i8),
	kmsg.TxnOffsetCommit:      versions(0, 5).flexible(3).of(str, str, i64, i16, i32.from(3), str.from(3), str.from(3), array(str, array(i32, i64, i32.from(2), str))),
	kmsg.WriteTxnMarkers:      versions(1, 2).of(array(i64, i16, i8, array(str, scalars(i32).costing(entryBytes)), i32, i8.from(2))),
	kmsg.DescribeTransactions: versions(0, 0).of(scalars(str).costing(entryBytes)),
	kmsg.ListTransactions:     versions(0, 2).of(scalars(str), scalars(i64), i64.from(1), str.from(2)),

	// Administration.
	kmsg.CreateTopics: versions(2, 7).flexible(5).of(
		array(str, i32, i16, array(i32, scalars(i32)), array(str, str)).costing(createdTopicBytes), i32, i8),
	kmsg.DeleteTopics:               versions(1, 6).flexible(4).of(scalars(str).upTo(5).costing(entryBytes), array(str, uuid).from(6), i32),
	kmsg.CreatePartitions:           versions(0, 3).flexible(2).of(array(str, i32, array(scalars(i32))), i32, i8),
	kmsg.DeleteRecords:              versions(0, 2).flexible(2).of(array(str, array(i32, i64)), i32),
	kmsg.DescribeConfigs:            versions(1, 4).flexible(4).of(array(i8, str, scalars(str)), i8, i8.from(3)),
	kmsg.DescribeLogDirs:            versions(1, 4).flexible(2).of(array(str, scalars(i32).costing(entryBytes))),
	kmsg.AlterReplicaLogDirs:        versions(1, 2).flexible(2).of(array(str, array(str, scalars(i32).costing(entryBytes)))),
	kmsg.DescribeProducers:          versions(0, 0).of(array(str, scalars(i32).costing(entryBytes))),
	kmsg.ListConfigResources:        versions(0, 1).of(scalars(i8).from(1)),
	kmsg.AlterConfigs:               versions(0, 2).flexible(2).of(array(i8, str, array(str, str)), i8),
	kmsg.IncrementalAlterConfigs:    versions(0, 1).flexible(1).of(array(i8, str, array(str, i8, str)), i8),
	kmsg.ElectLeaders:               versions(0, 2).flexible(2).of(i8.from(1), array(str, scalars(i32).costing(entryBytes)), i32),
	kmsg.AlterPartitionAssignments:  versions(0, 1).of(i32, i8.from(1), array(str, array(i32, scalars(i32)))),
	kmsg.ListPartitionReassignments: versions(0, 0).of(i32, array(str, scalars(i32).costing(entryBytes))),
	kmsg.DescribeTopicPartitions:    versions(0, 0).of(array(str), i32, nullableObject(str, i32)),
	kmsg.DescribeCluster:            versions(0, 2).of(i8, i8.from(1), i8.from(2)),
	kmsg.DescribeQuorum:             versions(0, 2).of(array(str, array(i32))),
	kmsg.UpdateFeatures:             versions(0, 2).of(i32, array(str, i16, i8), i8.from(1)),
	kmsg.UnregisterBroker:           versions(0, 0).of(i32),
	kmsg.AddRaftVoter:               versions(0, 1).of(str, i32, i32, uuid, array(str, str, i16), i8.from(1)),
	kmsg.RemoveRaftVoter:            versions(0, 0).of(str, i32, uuid),

	// Quotas and SCRAM credentials.
	kmsg.DescribeClientQuotas:         versions(0, 1).flexible(1).of(array(str, i8, str), i8),
	kmsg.AlterClientQuotas:            versions(0, 1).flexible(1).of(array(array(str, str), array(str, i64, i8)), i8),
	kmsg.DescribeUserSCRAMCredentials: versions(0, 0).of(array(str)),
	kmsg.AlterUserSCRAMCredentials:    versions(0, 0).of(array(str, i8), array(str, i8, i32, rawBytes, rawBytes)),

	// ACLs.
	kmsg.DescribeACLs: versions(1, 3).flexible(2).of(i8, str, i8, str, str, i8, i8),
	kmsg.CreateACLs:   versions(1, 3).flexible(2).of(array(i8, str, i8, str, str, i8, i8)),
	kmsg.DeleteACLs:   versions(1, 3).flexible(2).of(array(i8, str, i8, str, str, i8, i8)),

	// The metadata quorum.
	kmsg.Vote: versions(0, 2).of(str, i32.from(1),
		array(str, array(i32, i32, i32, uuid.from(1), uuid.from(1), i32, i64, i8.from(2)))),
	kmsg.BeginQuorumEpoch: versions(0, 1).flexible(1).of(str, i32.from(1),
		array(str, array(i32, uuid.from(1), i32, i32)), array(str, str, i16).from(1)),
	kmsg.EndQuorumEpoch: versions(0, 1).flexible(1).of(str,
		array(str, array(i32, i32, i32, scalars(i32).upTo(0), array(i32, uuid).from(1))), array(str, str, i16).from(1)),
	kmsg.FetchSnapshot:   versions(0, 1).of(i32, i32, array(str, array(i32, i32, object(i64, i32), i64))),
	kmsg.UpdateRaftVoter: versions(0, 0).of(str, i32, i32, uuid, array(str, str, i16), object(i16, i16)),

	// Brokers calling the controller.
	kmsg.AlterPartition: versions(2, 3).of(i32, i64,
		array(uuid, array(i32, i32, scalars(i32).upTo(2), array(i32, i64).from(3).costing(scalarEntryBytes), i8, i32))),
	kmsg.BrokerRegistration: versions(0, 4).of(i32, str, uuid, array(str, str, i16, i16), array(str, i16, i16), str,
		i8.from(1), scalars(uuid).from(2), i64.from(3)),
	kmsg.BrokerHeartbeat:        versions(0, 1).of(i32, i64, i64, i8, i8),
	kmsg.ControllerRegistration: versions(0, 0).of(i32, uuid, i8, array(str, str, i16, i16), array(str, i16, i16)),
	kmsg.AllocateProducerIDs:    versions(0, 0).of(i32, i64),
	kmsg.AssignReplicasToDirs:   versions(0, 0).of(i32, i64, array(uuid, array(uuid, array(i32)))),
	kmsg.Envelope:               versions(0, 0).of(embeddedRequest, opaqueBytes, rawBytes),
}
