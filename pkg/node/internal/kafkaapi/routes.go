package kafkaapi

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/wire"
)

// route describes how one API is served on a set of listeners.
type route struct {
	key    kmsg.Key
	on     []wire.Listener
	rule   rule
	handle func(*wire.Request)
	// forwarded replaces handle for a controller API that brokers also accept, under the same rule, and forward in an
	// Envelope. It serves both direct and forwarded requests.
	forwarded controllerHandler
}

var (
	external = []wire.Listener{wire.External}
	internal = []wire.Listener{wire.Internal}
	brokers  = []wire.Listener{wire.External, wire.Internal}
	voters   = []wire.Listener{wire.Controller}
)

// table lists every API except ApiVersions and the SASL requests, which wire.Server handles. The supported
// versions are in wire.TableFor.
func (r *Router) table() []route {
	b := r.backends.Broker
	return []route{
		// Records.
		{key: kmsg.Produce, on: external, rule: perResource(wire.OpWrite), handle: b.produce},
		{key: kmsg.Fetch, on: external, rule: fetchRule, handle: b.fetch},
		{key: kmsg.Fetch, on: internal, rule: fetchRule, handle: r.internalFetch},
		{key: kmsg.ListOffsets, on: brokers, rule: perResource(wire.OpDescribe), handle: b.listOffsets},
		{key: kmsg.OffsetForLeaderEpoch, on: brokers, rule: perResource(wire.OpDescribe), handle: b.offsetForLeaderEpoch},
		{key: kmsg.DeleteRecords, on: brokers, rule: perResource(wire.OpDelete), handle: b.deleteRecords},
		{key: kmsg.InitProducerID, on: external, rule: producerIDRule, handle: b.initProducerID},

		// Discovery.
		{key: kmsg.Metadata, on: brokers, rule: perResource(wire.OpDescribe), handle: b.metadata},
		{key: kmsg.DescribeTopicPartitions, on: brokers, rule: perResource(wire.OpDescribe), handle: b.describeTopicPartitions},
		{key: kmsg.DescribeConfigs, on: brokers, rule: perResource(wire.OpDescribeConfigs), handle: b.describeConfigs},
		{key: kmsg.DescribeConfigs, on: voters, rule: onCluster(wire.OpDescribeConfigs), handle: rejectDescribeConfigs},
		{key: kmsg.DescribeCluster, on: brokers, rule: public, handle: b.describeCluster},
		{key: kmsg.DescribeCluster, on: voters, rule: onCluster(wire.OpAlter), handle: r.describeControllers},

		// Groups.
		{key: kmsg.FindCoordinator, on: external, rule: perResource(wire.OpDescribe), handle: b.findCoordinator},
		{key: kmsg.JoinGroup, on: external, rule: perResource(wire.OpRead), handle: b.joinGroup},
		{key: kmsg.SyncGroup, on: external, rule: perResource(wire.OpRead), handle: b.syncGroup},
		{key: kmsg.Heartbeat, on: external, rule: perResource(wire.OpRead), handle: b.heartbeat},
		{key: kmsg.LeaveGroup, on: external, rule: perResource(wire.OpRead), handle: b.leaveGroup},
		{key: kmsg.ConsumerGroupHeartbeat, on: external, rule: perResource(wire.OpRead), handle: b.consumerGroupHeartbeat},
		{key: kmsg.OffsetCommit, on: external, rule: perResource(wire.OpRead), handle: b.offsetCommit},
		{key: kmsg.OffsetFetch, on: external, rule: perResource(wire.OpDescribe), handle: b.offsetFetch},
		{key: kmsg.OffsetDelete, on: external, rule: perResource(wire.OpDelete), handle: b.offsetDelete},
		{key: kmsg.ListGroups, on: external, rule: perResource(wire.OpDescribe), handle: b.listGroups},
		{key: kmsg.DescribeGroups, on: external, rule: perResource(wire.OpDescribe), handle: b.describeGroups},
		{key: kmsg.ConsumerGroupDescribe, on: external, rule: perResource(wire.OpDescribe), handle: b.consumerGroupDescribe},
		{key: kmsg.DeleteGroups, on: external, rule: perResource(wire.OpDelete), handle: b.deleteGroups},

		// Transactions.
		{key: kmsg.AddPartitionsToTxn, on: external, rule: addPartitionsRule, handle: b.addPartitionsToTxn},
		{key: kmsg.AddPartitionsToTxn, on: internal, rule: clusterAction, handle: b.addPartitionsToTxn},
		{key: kmsg.AddOffsetsToTxn, on: external, rule: perResource(wire.OpWrite), handle: b.addOffsetsToTxn},
		{key: kmsg.TxnOffsetCommit, on: external, rule: perResource(wire.OpWrite), handle: b.txnOffsetCommit},
		{key: kmsg.EndTxn, on: external, rule: perResource(wire.OpWrite), handle: b.endTxn},
		{key: kmsg.WriteTxnMarkers, on: brokers, rule: markersRule, handle: b.writeTxnMarkers},
		{key: kmsg.DescribeTransactions, on: brokers, rule: perResource(wire.OpDescribe), handle: b.describeTransactions},
		{key: kmsg.ListTransactions, on: brokers, rule: perResource(wire.OpDescribe), handle: b.listTransactions},

		// Administration.
		{key: kmsg.DescribeLogDirs, on: brokers, rule: onCluster(wire.OpDescribe), handle: b.describeLogDirs},
		{key: kmsg.AlterReplicaLogDirs, on: brokers, rule: onCluster(wire.OpAlter), handle: b.alterReplicaLogDirs},
		{key: kmsg.DescribeProducers, on: brokers, rule: perResource(wire.OpRead), handle: b.describeProducers},
		{key: kmsg.ListConfigResources, on: brokers, rule: onCluster(wire.OpDescribeConfigs), handle: b.listConfigResources},
		{key: kmsg.CreateTopics, on: voters, rule: perResource(wire.OpCreate), forwarded: r.createTopics},
		{key: kmsg.DeleteTopics, on: voters, rule: perResource(wire.OpDelete), forwarded: r.deleteTopics},
		{key: kmsg.CreatePartitions, on: voters, rule: perResource(wire.OpAlter), forwarded: r.createPartitions},
		{key: kmsg.AlterConfigs, on: voters, rule: perResource(wire.OpAlterConfigs), forwarded: r.alterConfigs},
		{key: kmsg.IncrementalAlterConfigs, on: voters, rule: perResource(wire.OpAlterConfigs), forwarded: r.incrementalAlterConfigs},
		{key: kmsg.ElectLeaders, on: voters, rule: onCluster(wire.OpAlter), forwarded: r.decide},
		{key: kmsg.AlterPartitionAssignments, on: voters, rule: onCluster(wire.OpAlter), forwarded: r.decide},
		{key: kmsg.ListPartitionReassignments, on: voters, rule: onCluster(wire.OpDescribe), forwarded: r.decide},
		{key: kmsg.UpdateFeatures, on: voters, rule: onCluster(wire.OpAlter), forwarded: r.decide},
		{key: kmsg.UnregisterBroker, on: voters, rule: onCluster(wire.OpAlter), forwarded: r.decide},
		{key: kmsg.DescribeQuorum, on: voters, rule: onCluster(wire.OpDescribe), forwarded: r.describeQuorum},
		{key: kmsg.AddRaftVoter, on: voters, rule: onCluster(wire.OpAlter), forwarded: r.raft},
		{key: kmsg.RemoveRaftVoter, on: voters, rule: onCluster(wire.OpAlter), forwarded: r.raft},

		// Quotas and SCRAM credentials.
		{key: kmsg.DescribeClientQuotas, on: brokers, rule: onCluster(wire.OpDescribeConfigs), handle: b.describeClientQuotas},
		{key: kmsg.DescribeClientQuotas, on: voters, rule: onCluster(wire.OpDescribeConfigs), handle: direct(r.decide)},
		{key: kmsg.AlterClientQuotas, on: voters, rule: onCluster(wire.OpAlterConfigs), forwarded: r.decide},
		{key: kmsg.DescribeUserSCRAMCredentials, on: brokers, rule: onCluster(wire.OpDescribe), handle: b.describeScramCredentials},
		{key: kmsg.DescribeUserSCRAMCredentials, on: voters, rule: onCluster(wire.OpDescribe), handle: direct(r.decide)},
		{key: kmsg.AlterUserSCRAMCredentials, on: voters, rule: onCluster(wire.OpAlter), forwarded: r.decide},

		// ACLs.
		{key: kmsg.DescribeACLs, on: brokers, rule: describeACLs, handle: b.describeACLs},
		{key: kmsg.DescribeACLs, on: voters, rule: describeACLs, handle: direct(r.decide)},
		{key: kmsg.CreateACLs, on: voters, rule: alterACLs, forwarded: r.decide},
		{key: kmsg.DeleteACLs, on: voters, rule: alterACLs, forwarded: r.decide},

		// Requests from brokers to the controller.
		{key: kmsg.Envelope, on: voters, rule: clusterAction, handle: r.envelope},
		{key: kmsg.BrokerRegistration, on: voters, rule: clusterAction, handle: direct(r.decide)},
		{key: kmsg.BrokerHeartbeat, on: voters, rule: clusterAction, handle: direct(r.decide)},
		{key: kmsg.ControllerRegistration, on: voters, rule: clusterAction, handle: direct(r.decide)},
		{key: kmsg.AlterPartition, on: voters, rule: clusterAction, handle: direct(r.decide)},
		{key: kmsg.AllocateProducerIDs, on: voters, rule: clusterAction, handle: direct(r.decide)},
		{key: kmsg.AssignReplicasToDirs, on: voters, rule: clusterAction, handle: direct(r.decide)},

		// Raft.
		{key: kmsg.Fetch, on: voters, rule: clusterAction, handle: direct(r.raft)},
		{key: kmsg.FetchSnapshot, on: voters, rule: clusterAction, handle: direct(r.raft)},
		{key: kmsg.Vote, on: voters, rule: clusterAction, handle: direct(r.raft)},
		{key: kmsg.BeginQuorumEpoch, on: voters, rule: clusterAction, handle: direct(r.raft)},
		{key: kmsg.EndQuorumEpoch, on: voters, rule: clusterAction, handle: direct(r.raft)},
		{key: kmsg.UpdateRaftVoter, on: voters, rule: clusterAction, handle: direct(r.raft)},
	}
}

// internalFetch sends fetches of the metadata log to the quorum and all others to the broker.
func (r *Router) internalFetch(req *wire.Request) {
	if fetchesMetadataLog(req.Body.(*kmsg.FetchRequest)) {
		direct(r.raft)(req)
		return
	}
	r.backends.Broker.fetch(req)
}

// fetchesMetadataLog reports whether a fetch names the metadata log.
func fetchesMetadataLog(body *kmsg.FetchRequest) bool {
	for i := range body.Topics {
		if body.Topics[i].Topic == ident.MetadataTopic || ident.UUID(body.Topics[i].TopicID) == ident.MetadataTopicID {
			return true
		}
	}
	return false
}
