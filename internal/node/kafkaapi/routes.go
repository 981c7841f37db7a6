package kafkaapi

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/audit"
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
	// audit is required for an API with which a principal changes something; see TestEveryRouteIsAuditedOrRoutine.
	audit *audit.API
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
	b := cmp.Or(r.backends.Broker, &Broker{}) // A node that is only a voter has no listener for these routes.
	return []route{
		// Records.
		{key: kmsg.Produce, on: external, rule: perResource(wire.OpWrite), handle: b.produce.handle},
		{ // Dead letters.
			key: kmsg.Produce, on: internal, rule: clusterAction, handle: b.produce.handle,
			peer: anyNode, reject: rejectWith(rejectedProduce),
		},
		{key: kmsg.Fetch, on: external, rule: fetchRule, handle: b.fetch.handle, reject: rejectWith(rejectedFetch)},
		{
			key: kmsg.Fetch, on: internal, rule: fetchRule, handle: r.internalFetch,
			peer: typed(peerFetch), reject: rejectWith(rejectedFetch),
		},
		{
			key: kmsg.ListOffsets, rule: perResource(wire.OpDescribe), handle: b.offsets.listOffsets,
			peer: typed(peerListOffsets), reject: rejectWith(deniedListOffsets),
		},
		{
			key: kmsg.OffsetForLeaderEpoch, rule: perResource(wire.OpDescribe), handle: b.offsets.offsetForLeaderEpoch,
			peer: typed(peerOffsetForLeaderEpoch), reject: rejectWith(deniedOffsetForLeaderEpoch),
		},
		{
			key: kmsg.DeleteRecords, rule: perResource(wire.OpDelete), handle: b.logs.deleteRecords,
			peer: administrator, reject: rejectWith(deniedDeleteRecords), audit: audit.DeleteRecords,
		},
		{
			key: kmsg.InitProducerID, rule: producerIDRule, handle: b.transactions.initProducerID,
			reject: rejectWith(rejectedInitProducerID),
		},

		// Discovery.
		{
			key: kmsg.Metadata, rule: perResource(wire.OpDescribe), handle: b.metadata.handle,
			peer: typed(peerMetadata), reject: rejectWith(deniedMetadata),
		},
		{
			key: kmsg.DescribeTopicPartitions, rule: perResource(wire.OpDescribe), handle: b.metadata.describeTopicPartitions,
			peer: anyPeer,
		},
		{
			key: kmsg.DescribeConfigs, on: brokers, rule: perResource(wire.OpDescribeConfigs), handle: b.configs.describeConfigs,
			peer: anyPeer, reject: rejectWith(rejectedDescribeConfigs),
		},
		{
			key: kmsg.DescribeConfigs, on: voters, rule: onCluster(wire.OpDescribeConfigs), handle: rejectDescribeConfigs,
			peer: anyPeer, reject: rejectWith(rejectedDescribeConfigs),
		},
		{key: kmsg.DescribeCluster, on: brokers, rule: public, handle: b.metadata.describeCluster, peer: anyPeer},
		{
			key: kmsg.DescribeCluster, on: voters, rule: onCluster(wire.OpAlter), handle: r.describeControllers,
			peer: anyPeer,
		},

		// Groups.
		{key: kmsg.FindCoordinator, rule: perResource(wire.OpDescribe), handle: b.finder.findCoordinator},
		{key: kmsg.JoinGroup, rule: perResource(wire.OpRead), handle: b.groups.joinGroup},
		{key: kmsg.SyncGroup, rule: perResource(wire.OpRead), handle: b.groups.syncGroup},
		{key: kmsg.Heartbeat, rule: perResource(wire.OpRead), handle: b.groups.heartbeat},
		{key: kmsg.LeaveGroup, rule: perResource(wire.OpRead), handle: b.groups.leaveGroup},
		{key: kmsg.ConsumerGroupHeartbeat, rule: perResource(wire.OpRead), handle: b.groups.consumerGroupHeartbeat},
		{key: kmsg.OffsetCommit, rule: perResource(wire.OpRead), handle: b.groups.offsetCommit, audit: audit.OffsetCommit},
		{key: kmsg.OffsetFetch, rule: perResource(wire.OpDescribe), handle: b.groups.offsetFetch},
		{key: kmsg.OffsetDelete, rule: perResource(wire.OpDelete), handle: b.groups.offsetDelete, audit: audit.OffsetDelete},
		{key: kmsg.ListGroups, rule: perResource(wire.OpDescribe), handle: b.groups.listGroups},
		{key: kmsg.DescribeGroups, rule: perResource(wire.OpDescribe), handle: b.groups.describeGroups},
		{key: kmsg.ConsumerGroupDescribe, rule: perResource(wire.OpDescribe), handle: b.groups.consumerGroupDescribe},
		{key: kmsg.DeleteGroups, rule: perResource(wire.OpDelete), handle: b.groups.deleteGroups, audit: audit.DeleteGroups},

		// Share groups.
		{key: kmsg.ShareGroupHeartbeat, rule: perResource(wire.OpRead), handle: b.shareGroups.shareGroupHeartbeat},
		{key: kmsg.ShareGroupDescribe, rule: perResource(wire.OpDescribe), handle: b.shareGroups.shareGroupDescribe},
		{key: kmsg.ShareFetch, rule: perResource(wire.OpRead), handle: b.shareFetch.shareFetch},
		{key: kmsg.ShareAcknowledge, rule: perResource(wire.OpRead), handle: b.shareFetch.shareAcknowledge},
		{key: kmsg.DescribeShareGroupOffsets, rule: perResource(wire.OpDescribe), handle: b.shareGroups.describeShareGroupOffsets},
		{
			key: kmsg.AlterShareGroupOffsets, rule: perResource(wire.OpRead), handle: b.shareGroups.alterShareGroupOffsets,
			audit: audit.AlterShareGroupOffsets,
		},
		{
			key: kmsg.DeleteShareGroupOffsets, rule: perResource(wire.OpDelete), handle: b.shareGroups.deleteShareGroupOffsets,
			audit: audit.DeleteShareGroupOffsets,
		},
		{
			key: kmsg.InitializeShareGroupState, rule: clusterAction, handle: b.shareFetch.initializeShareGroupState,
			peer: anyNode, reject: rejectWith(rejectedShareReminder),
		},
		{
			key: kmsg.ReadShareGroupState, rule: clusterAction, handle: b.shareGroups.readShareGroupState,
			peer: anyNode, reject: rejectWith(rejectedShareRead),
		},
		{
			key: kmsg.WriteShareGroupState, rule: clusterAction, handle: b.shareGroups.writeShareGroupState,
			peer: anyNode, reject: rejectWith(rejectedShareWrite),
		},

		// Transactions.
		{
			key: kmsg.AddPartitionsToTxn, on: external, rule: addPartitionsRule, handle: b.transactions.addPartitionsToTxn,
			reject: rejectWith(rejectedAddPartitionsToTxn),
		},
		{
			key: kmsg.AddPartitionsToTxn, on: internal, rule: clusterAction, handle: b.transactions.addPartitionsToTxn,
			peer: anyNode, reject: rejectWith(rejectedAddPartitionsToTxn),
		},
		{key: kmsg.AddOffsetsToTxn, rule: perResource(wire.OpWrite), handle: b.transactions.addOffsetsToTxn},
		{key: kmsg.TxnOffsetCommit, rule: perResource(wire.OpWrite), handle: b.transactions.txnOffsetCommit},
		{key: kmsg.EndTxn, rule: perResource(wire.OpWrite), handle: b.transactions.endTxn},
		{
			key: kmsg.WriteTxnMarkers, rule: markersRule, handle: b.markers.writeTxnMarkers,
			peer: typed(peerMarkers), reject: rejectWith(rejectedWriteTxnMarkers), audit: audit.WriteTxnMarkers,
		},
		{
			key: kmsg.DescribeTransactions, rule: perResource(wire.OpDescribe), handle: b.transactions.describeTransactions,
			peer: anyPeer,
		},
		{key: kmsg.ListTransactions, rule: perResource(wire.OpDescribe), handle: b.transactions.listTransactions, peer: anyPeer},

		// Administration.
		{key: kmsg.DescribeLogDirs, rule: onCluster(wire.OpDescribe), handle: b.logs.describeLogDirs, peer: anyPeer},
		{
			key: kmsg.AlterReplicaLogDirs, rule: onCluster(wire.OpAlter), handle: b.logs.alterReplicaLogDirs,
			peer: administrator, reject: rejectWith(rejectedAlterReplicaLogDirs), audit: audit.AlterReplicaLogDirs,
		},
		{key: kmsg.DescribeProducers, rule: perResource(wire.OpRead), handle: b.logs.describeProducers, peer: anyPeer},
		{
			key: kmsg.ListConfigResources, rule: onCluster(wire.OpDescribeConfigs), handle: b.configs.listConfigResources,
			peer: anyPeer,
		},
		{
			key: kmsg.CreateTopics, rule: perResource(wire.OpCreate), forwarded: r.createTopics,
			peer: administrator, audit: audit.CreateTopics,
		},
		{
			key: kmsg.DeleteTopics, rule: perResource(wire.OpDelete), forwarded: r.deleteTopics,
			peer: administrator, audit: audit.DeleteTopics,
		},
		{
			key: kmsg.CreatePartitions, rule: perResource(wire.OpAlter), forwarded: r.createPartitions,
			peer: administrator, audit: audit.CreatePartitions,
		},
		{
			key: kmsg.AlterConfigs, rule: perResource(wire.OpAlterConfigs), forwarded: r.alterConfigs,
			peer: administrator, audit: audit.AlterConfigs,
		},
		{
			key: kmsg.IncrementalAlterConfigs, rule: perResource(wire.OpAlterConfigs), forwarded: r.incrementalAlterConfigs,
			peer: administrator, audit: audit.IncrementalAlterConfigs,
		},
		{
			key: kmsg.ElectLeaders, rule: onCluster(wire.OpAlter), forwarded: r.decide,
			peer: administrator, reject: rejectWith(rejectedElections), audit: audit.ElectLeaders,
		},
		{
			key: kmsg.AlterPartitionAssignments, rule: onCluster(wire.OpAlter), forwarded: r.decide,
			peer: administrator, reject: rejectWith(rejectedReassignments), audit: audit.AlterPartitionAssignments,
		},
		{key: kmsg.ListPartitionReassignments, rule: onCluster(wire.OpDescribe), forwarded: r.decide, peer: anyPeer},
		{
			key: kmsg.UpdateFeatures, rule: onCluster(wire.OpAlter), forwarded: r.decide,
			peer: administrator, audit: audit.UpdateFeatures,
		},
		{
			key: kmsg.UnregisterBroker, rule: onCluster(wire.OpAlter), forwarded: r.decide,
			peer: administrator, audit: audit.UnregisterBroker,
		},
		{key: kmsg.DescribeQuorum, rule: onCluster(wire.OpDescribe), forwarded: r.describeQuorum, peer: anyPeer},
		{key: kmsg.AddRaftVoter, rule: onCluster(wire.OpAlter), forwarded: r.raft, peer: administrator, audit: audit.AddRaftVoter},
		{
			key: kmsg.RemoveRaftVoter, rule: onCluster(wire.OpAlter), forwarded: r.raft,
			peer: administrator, audit: audit.RemoveRaftVoter,
		},

		// Quotas and SCRAM credentials.
		{
			key: kmsg.DescribeClientQuotas, on: brokers, rule: onCluster(wire.OpDescribeConfigs), handle: b.access.describeClientQuotas,
			peer: anyPeer,
		},
		{
			key: kmsg.DescribeClientQuotas, on: voters, rule: onCluster(wire.OpDescribeConfigs), handle: direct(r.decide),
			peer: anyPeer,
		},
		{
			key: kmsg.AlterClientQuotas, rule: onCluster(wire.OpAlterConfigs), forwarded: r.decide,
			peer: administrator, audit: audit.AlterClientQuotas,
		},
		{
			key: kmsg.DescribeUserSCRAMCredentials, on: brokers, rule: onCluster(wire.OpDescribe), handle: b.access.describeScramCredentials,
			peer: anyPeer,
		},
		{
			key: kmsg.DescribeUserSCRAMCredentials, on: voters, rule: onCluster(wire.OpDescribe), handle: direct(r.decide),
			peer: anyPeer,
		},
		{
			key: kmsg.AlterUserSCRAMCredentials, rule: onCluster(wire.OpAlter), forwarded: r.decide,
			peer: administrator, audit: audit.AlterUserSCRAMCredentials,
		},

		// ACLs.
		{key: kmsg.DescribeACLs, on: brokers, rule: describeACLs, handle: b.access.describeACLs, peer: anyPeer},
		{key: kmsg.DescribeACLs, on: voters, rule: describeACLs, handle: direct(r.decide), peer: anyPeer},
		{key: kmsg.CreateACLs, rule: alterACLs, forwarded: r.decide, peer: administrator, audit: audit.CreateACLs},
		{key: kmsg.DeleteACLs, rule: alterACLs, forwarded: r.decide, peer: administrator, audit: audit.DeleteACLs},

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
	if requestsCopy(req) {
		go r.backends.Broker.fetch.serveCopy(req)
		return
	}
	r.backends.Broker.fetch.handle(req)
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
