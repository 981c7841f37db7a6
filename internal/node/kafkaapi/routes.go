package kafkaapi

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
)

// route describes how a node serves an API of apitable.Served.
type route struct {
	key kmsg.Key
	// on selects the listeners of an API that has several routes. It defaults to all that advertise the API.
	on   []wire.Listener
	rule rule
	// peer is required on INTERNAL and CONTROLLER.
	peer   peerRule
	handle func(*wire.Request)
	// forwarded replaces handle for a controller API that brokers also accept, under the same rules, and forward in an
	// Envelope. It serves both direct and forwarded requests.
	forwarded controllerHandler
	// reject builds the response when rule or peer rejects a request, or forwarding fails. It defaults to errorResponse.
	reject rejecter
}

// listeners returns the listeners on which the route's own handler runs.
func (r route) listeners() []wire.Listener {
	switch {
	case r.on != nil:
		return r.on
	case r.forwarded != nil:
		return voters
	}
	return slices.DeleteFunc(slices.Concat(brokers, voters), func(l wire.Listener) bool {
		_, advertised := wire.TableFor(l).Lookup(r.key.Int16())
		return !advertised
	})
}

var (
	external = []wire.Listener{wire.External}
	internal = []wire.Listener{wire.Internal}
	brokers  = []wire.Listener{wire.External, wire.Internal}
	voters   = []wire.Listener{wire.Controller}
)

// table lists every API except ApiVersions and the SASL requests, which wire.Server handles.
func (r *Router) table() []route {
	b := r.backends.Broker
	return []route{
		// Records.
		{key: kmsg.Produce, on: external, rule: perResource(wire.OpWrite), handle: b.produce},
		{ // Dead letters.
			key: kmsg.Produce, on: internal, rule: clusterAction, handle: b.produce,
			peer: anyNode, reject: rejectWith(rejectedProduce),
		},
		{key: kmsg.Fetch, on: external, rule: fetchRule, handle: b.fetch, reject: rejectWith(rejectedFetch)},
		{
			key: kmsg.Fetch, on: internal, rule: fetchRule, handle: r.internalFetch,
			peer: typed(peerFetch), reject: rejectWith(rejectedFetch),
		},
		{
			key: kmsg.ListOffsets, rule: perResource(wire.OpDescribe), handle: b.listOffsets,
			peer: typed(peerListOffsets), reject: rejectWith(deniedListOffsets),
		},
		{
			key: kmsg.OffsetForLeaderEpoch, rule: perResource(wire.OpDescribe), handle: b.offsetForLeaderEpoch,
			peer: typed(peerOffsetForLeaderEpoch), reject: rejectWith(deniedOffsetForLeaderEpoch),
		},
		{
			key: kmsg.DeleteRecords, rule: perResource(wire.OpDelete), handle: b.deleteRecords,
			peer: administrator, reject: rejectWith(deniedDeleteRecords),
		},
		{
			key: kmsg.InitProducerID, rule: producerIDRule, handle: b.initProducerID,
			reject: rejectWith(rejectedInitProducerID),
		},

		// Discovery.
		{
			key: kmsg.Metadata, rule: perResource(wire.OpDescribe), handle: b.metadata,
			peer: typed(peerMetadata), reject: rejectWith(deniedMetadata),
		},
		{
			key: kmsg.DescribeTopicPartitions, rule: perResource(wire.OpDescribe), handle: b.describeTopicPartitions,
			peer: anyPeer,
		},
		{
			key: kmsg.DescribeConfigs, on: brokers, rule: perResource(wire.OpDescribeConfigs), handle: b.describeConfigs,
			peer: anyPeer, reject: rejectWith(rejectedDescribeConfigs),
		},
		{
			key: kmsg.DescribeConfigs, on: voters, rule: onCluster(wire.OpDescribeConfigs), handle: rejectDescribeConfigs,
			peer: anyPeer, reject: rejectWith(rejectedDescribeConfigs),
		},
		{key: kmsg.DescribeCluster, on: brokers, rule: public, handle: b.describeCluster, peer: anyPeer},
		{
			key: kmsg.DescribeCluster, on: voters, rule: onCluster(wire.OpAlter), handle: r.describeControllers,
			peer: anyPeer,
		},

		// Groups.
		{key: kmsg.FindCoordinator, rule: perResource(wire.OpDescribe), handle: b.findCoordinator},
		{key: kmsg.JoinGroup, rule: perResource(wire.OpRead), handle: b.joinGroup},
		{key: kmsg.SyncGroup, rule: perResource(wire.OpRead), handle: b.syncGroup},
		{key: kmsg.Heartbeat, rule: perResource(wire.OpRead), handle: b.heartbeat},
		{key: kmsg.LeaveGroup, rule: perResource(wire.OpRead), handle: b.leaveGroup},
		{key: kmsg.ConsumerGroupHeartbeat, rule: perResource(wire.OpRead), handle: b.consumerGroupHeartbeat},
		{key: kmsg.OffsetCommit, rule: perResource(wire.OpRead), handle: b.offsetCommit},
		{key: kmsg.OffsetFetch, rule: perResource(wire.OpDescribe), handle: b.offsetFetch},
		{key: kmsg.OffsetDelete, rule: perResource(wire.OpDelete), handle: b.offsetDelete},
		{key: kmsg.ListGroups, rule: perResource(wire.OpDescribe), handle: b.listGroups},
		{key: kmsg.DescribeGroups, rule: perResource(wire.OpDescribe), handle: b.describeGroups},
		{key: kmsg.ConsumerGroupDescribe, rule: perResource(wire.OpDescribe), handle: b.consumerGroupDescribe},
		{key: kmsg.DeleteGroups, rule: perResource(wire.OpDelete), handle: b.deleteGroups},

		// Share groups.
		{key: kmsg.ShareGroupHeartbeat, rule: perResource(wire.OpRead), handle: b.shareGroupHeartbeat},
		{key: kmsg.ShareGroupDescribe, rule: perResource(wire.OpDescribe), handle: b.shareGroupDescribe},
		{key: kmsg.ShareFetch, rule: perResource(wire.OpRead), handle: b.shareFetch},
		{key: kmsg.ShareAcknowledge, rule: perResource(wire.OpRead), handle: b.shareAcknowledge},
		{key: kmsg.DescribeShareGroupOffsets, rule: perResource(wire.OpDescribe), handle: b.describeShareGroupOffsets},
		{key: kmsg.AlterShareGroupOffsets, rule: perResource(wire.OpRead), handle: b.alterShareGroupOffsets},
		{key: kmsg.DeleteShareGroupOffsets, rule: perResource(wire.OpDelete), handle: b.deleteShareGroupOffsets},
		{
			key: kmsg.InitializeShareGroupState, rule: clusterAction, handle: b.initializeShareGroupState,
			peer: anyNode, reject: rejectWith(rejectedShareReminder),
		},
		{
			key: kmsg.ReadShareGroupState, rule: clusterAction, handle: b.readShareGroupState,
			peer: anyNode, reject: rejectWith(rejectedShareRead),
		},
		{
			key: kmsg.WriteShareGroupState, rule: clusterAction, handle: b.writeShareGroupState,
			peer: anyNode, reject: rejectWith(rejectedShareWrite),
		},

		// Transactions.
		{
			key: kmsg.AddPartitionsToTxn, on: external, rule: addPartitionsRule, handle: b.addPartitionsToTxn,
			reject: rejectWith(rejectedAddPartitionsToTxn),
		},
		{
			key: kmsg.AddPartitionsToTxn, on: internal, rule: clusterAction, handle: b.addPartitionsToTxn,
			peer: anyNode, reject: rejectWith(rejectedAddPartitionsToTxn),
		},
		{key: kmsg.AddOffsetsToTxn, rule: perResource(wire.OpWrite), handle: b.addOffsetsToTxn},
		{key: kmsg.TxnOffsetCommit, rule: perResource(wire.OpWrite), handle: b.txnOffsetCommit},
		{key: kmsg.EndTxn, rule: perResource(wire.OpWrite), handle: b.endTxn},
		{
			key: kmsg.WriteTxnMarkers, rule: markersRule, handle: b.writeTxnMarkers,
			peer: typed(peerMarkers), reject: rejectWith(rejectedWriteTxnMarkers),
		},
		{
			key: kmsg.DescribeTransactions, rule: perResource(wire.OpDescribe), handle: b.describeTransactions,
			peer: anyPeer,
		},
		{key: kmsg.ListTransactions, rule: perResource(wire.OpDescribe), handle: b.listTransactions, peer: anyPeer},

		// Administration.
		{key: kmsg.DescribeLogDirs, rule: onCluster(wire.OpDescribe), handle: b.describeLogDirs, peer: anyPeer},
		{
			key: kmsg.AlterReplicaLogDirs, rule: onCluster(wire.OpAlter), handle: b.alterReplicaLogDirs,
			peer: administrator, reject: rejectWith(rejectedAlterReplicaLogDirs),
		},
		{key: kmsg.DescribeProducers, rule: perResource(wire.OpRead), handle: b.describeProducers, peer: anyPeer},
		{
			key: kmsg.ListConfigResources, rule: onCluster(wire.OpDescribeConfigs), handle: b.listConfigResources,
			peer: anyPeer,
		},
		{key: kmsg.CreateTopics, rule: perResource(wire.OpCreate), forwarded: r.createTopics, peer: administrator},
		{key: kmsg.DeleteTopics, rule: perResource(wire.OpDelete), forwarded: r.deleteTopics, peer: administrator},
		{
			key: kmsg.CreatePartitions, rule: perResource(wire.OpAlter), forwarded: r.createPartitions,
			peer: administrator,
		},
		{
			key: kmsg.AlterConfigs, rule: perResource(wire.OpAlterConfigs), forwarded: r.alterConfigs,
			peer: administrator,
		},
		{
			key: kmsg.IncrementalAlterConfigs, rule: perResource(wire.OpAlterConfigs), forwarded: r.incrementalAlterConfigs,
			peer: administrator,
		},
		{
			key: kmsg.ElectLeaders, rule: onCluster(wire.OpAlter), forwarded: r.decide,
			peer: administrator, reject: rejectWith(rejectedElections),
		},
		{
			key: kmsg.AlterPartitionAssignments, rule: onCluster(wire.OpAlter), forwarded: r.decide,
			peer: administrator, reject: rejectWith(rejectedReassignments),
		},
		{key: kmsg.ListPartitionReassignments, rule: onCluster(wire.OpDescribe), forwarded: r.decide, peer: anyPeer},
		{key: kmsg.UpdateFeatures, rule: onCluster(wire.OpAlter), forwarded: r.decide, peer: administrator},
		{key: kmsg.UnregisterBroker, rule: onCluster(wire.OpAlter), forwarded: r.decide, peer: administrator},
		{key: kmsg.DescribeQuorum, rule: onCluster(wire.OpDescribe), forwarded: r.describeQuorum, peer: anyPeer},
		{key: kmsg.AddRaftVoter, rule: onCluster(wire.OpAlter), forwarded: r.raft, peer: administrator},
		{key: kmsg.RemoveRaftVoter, rule: onCluster(wire.OpAlter), forwarded: r.raft, peer: administrator},

		// Quotas and SCRAM credentials.
		{
			key: kmsg.DescribeClientQuotas, on: brokers, rule: onCluster(wire.OpDescribeConfigs), handle: b.describeClientQuotas,
			peer: anyPeer,
		},
		{
			key: kmsg.DescribeClientQuotas, on: voters, rule: onCluster(wire.OpDescribeConfigs), handle: direct(r.decide),
			peer: anyPeer,
		},
		{key: kmsg.AlterClientQuotas, rule: onCluster(wire.OpAlterConfigs), forwarded: r.decide, peer: administrator},
		{
			key: kmsg.DescribeUserSCRAMCredentials, on: brokers, rule: onCluster(wire.OpDescribe), handle: b.describeScramCredentials,
			peer: anyPeer,
		},
		{
			key: kmsg.DescribeUserSCRAMCredentials, on: voters, rule: onCluster(wire.OpDescribe), handle: direct(r.decide),
			peer: anyPeer,
		},
		{key: kmsg.AlterUserSCRAMCredentials, rule: onCluster(wire.OpAlter), forwarded: r.decide, peer: administrator},

		// ACLs.
		{key: kmsg.DescribeACLs, on: brokers, rule: describeACLs, handle: b.describeACLs, peer: anyPeer},
		{key: kmsg.DescribeACLs, on: voters, rule: describeACLs, handle: direct(r.decide), peer: anyPeer},
		{key: kmsg.CreateACLs, rule: alterACLs, forwarded: r.decide, peer: administrator},
		{key: kmsg.DeleteACLs, rule: alterACLs, forwarded: r.decide, peer: administrator},

		// Requests from brokers to the controller. An Envelope asserts a principal, which only a node may do.
		{key: kmsg.Envelope, rule: clusterAction, handle: r.envelope, peer: anyNode},
		{
			key: kmsg.BrokerRegistration, rule: clusterAction, handle: direct(r.decide),
			peer: typed(peerBrokerRegistration),
		},
		{key: kmsg.BrokerHeartbeat, rule: clusterAction, handle: direct(r.decide), peer: typed(peerBrokerHeartbeat)},
		{
			key: kmsg.ControllerRegistration, rule: clusterAction, handle: direct(r.decide),
			peer: typed(peerControllerRegistration),
		},
		{key: kmsg.AlterPartition, rule: clusterAction, handle: direct(r.decide), peer: typed(peerAlterPartition)},
		{
			key: kmsg.AllocateProducerIDs, rule: clusterAction, handle: direct(r.decide),
			peer: typed(peerAllocateProducerIDs),
		},
		{
			key: kmsg.AssignReplicasToDirs, rule: clusterAction, handle: direct(r.decide),
			peer: typed(peerAssignReplicasToDirs),
		},

		// Raft.
		{
			key: kmsg.Fetch, on: voters, rule: clusterAction, handle: direct(r.raft),
			peer: typed(peerFetch), reject: rejectWith(rejectedFetch),
		},
		{key: kmsg.FetchSnapshot, rule: clusterAction, handle: direct(r.raft), peer: typed(peerFetchSnapshot)},
		{key: kmsg.Vote, rule: clusterAction, handle: direct(r.raft), peer: typed(peerVote)},
		{key: kmsg.BeginQuorumEpoch, rule: clusterAction, handle: direct(r.raft), peer: typed(peerBeginQuorumEpoch)},
		{key: kmsg.EndQuorumEpoch, rule: clusterAction, handle: direct(r.raft), peer: typed(peerEndQuorumEpoch)},
		{key: kmsg.UpdateRaftVoter, rule: clusterAction, handle: direct(r.raft), peer: typed(peerUpdateRaftVoter)},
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
