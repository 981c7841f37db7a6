package security

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// This file states who may do what. Its sources are ADR 28 and Apache Kafka's "Operations and Resources on Protocols".
// It must not be derived from the nodes' routes or rules, which it exists to check.

// apiRules has a row for each way to use an API. A key without a row must close the connection on every listener.
var apiRules = []apiRule{
	// API, variant, client listeners, INTERNAL, CONTROLLER.
	{kmsg.ApiVersions, "", anyClient, anyPeer, anyPeer},
	{kmsg.SASLHandshake, "", anyClient, unlisted, unlisted},
	{kmsg.SASLAuthenticate, "", anyClient, unlisted, unlisted},

	// Records. Nodes produce dead letters.
	{kmsg.Produce, "", needs(onTopic("Write")), anyNode, unlisted},
	{kmsg.InitProducerID, "", needs(onTopic("Write")).or(onCluster("IdempotentWrite")), unlisted, unlisted}, // KIP-679
	{kmsg.Fetch, "as consumer", needs(onTopic("Read")), anyNode, noPeer},
	{kmsg.Fetch, "as follower", noClient, namedNode, noPeer},
	{kmsg.Fetch, "metadata log", noClient, anyPeer, anyPeer},
	{kmsg.Fetch, "metadata log as replica", noClient, namedNode, namedNode},
	{kmsg.ListOffsets, "", needs(onTopic("Describe")), anyPeer, unlisted},
	{kmsg.ListOffsets, "as follower", needs(onTopic("Describe")), namedNode, unlisted},
	{kmsg.OffsetForLeaderEpoch, "", needs(onTopic("Describe")).or(onCluster("ClusterAction")), anyPeer, unlisted},
	{kmsg.OffsetForLeaderEpoch, "as follower", needs(onTopic("Describe")).or(onCluster("ClusterAction")), namedNode, unlisted},
	{kmsg.DeleteRecords, "", needs(onTopic("Delete")), notViewer, unlisted},
	{kmsg.DescribeProducers, "", needs(onTopic("Read")), anyPeer, unlisted},

	// Groups.
	{kmsg.FindCoordinator, "", needs(onGroup("Describe")), unlisted, unlisted},
	{kmsg.JoinGroup, "", needs(onGroup("Read")), unlisted, unlisted},
	{kmsg.SyncGroup, "", needs(onGroup("Read")), unlisted, unlisted},
	{kmsg.Heartbeat, "", needs(onGroup("Read")), unlisted, unlisted},
	{kmsg.LeaveGroup, "", needs(onGroup("Read")), unlisted, unlisted},
	{kmsg.ConsumerGroupHeartbeat, "", needs(onGroup("Read"), onTopic("Describe")), unlisted, unlisted}, // KIP-848
	{kmsg.OffsetCommit, "", needs(onGroup("Read"), onTopic("Read")), unlisted, unlisted},
	{kmsg.OffsetFetch, "", needs(onGroup("Describe"), onTopic("Describe")), unlisted, unlisted},
	{kmsg.OffsetFetch, "all topics", needs(onGroup("Describe"), onTopic("Describe")), unlisted, unlisted},
	{kmsg.OffsetDelete, "", needs(onGroup("Delete"), onTopic("Read")), unlisted, unlisted},
	{kmsg.ListGroups, "", needs(onGroup("Describe")).or(onCluster("Describe")), unlisted, unlisted},
	{kmsg.DescribeGroups, "", needs(onGroup("Describe")), unlisted, unlisted},
	{kmsg.ConsumerGroupDescribe, "", needs(onGroup("Describe")), unlisted, unlisted}, // Kafka's table has Read; its brokers check Describe.
	{kmsg.DeleteGroups, "", needs(onGroup("Delete")), unlisted, unlisted},

	// Share groups (KIP-932).
	{kmsg.ShareGroupHeartbeat, "", needs(onGroup("Read"), onTopic("Describe")), unlisted, unlisted},
	{kmsg.ShareGroupDescribe, "", needs(onGroup("Describe")), unlisted, unlisted},
	{kmsg.ShareFetch, "", needs(onGroup("Read"), onTopic("Read")), unlisted, unlisted},
	{kmsg.ShareAcknowledge, "", needs(onGroup("Read"), onTopic("Read")), unlisted, unlisted},
	{kmsg.DescribeShareGroupOffsets, "", needs(onGroup("Describe"), onTopic("Describe")), unlisted, unlisted},
	{kmsg.DescribeShareGroupOffsets, "all topics", needs(onGroup("Describe"), onTopic("Describe")), unlisted, unlisted},
	{kmsg.AlterShareGroupOffsets, "", needs(onGroup("Read"), onTopic("Read")), unlisted, unlisted},
	{kmsg.DeleteShareGroupOffsets, "", needs(onGroup("Delete"), onTopic("Read")), unlisted, unlisted},
	{kmsg.InitializeShareGroupState, "", notForClients, anyNode, unlisted},
	{kmsg.ReadShareGroupState, "", notForClients, anyNode, unlisted},
	{kmsg.WriteShareGroupState, "", notForClients, anyNode, unlisted},

	// Transactions.
	{kmsg.FindCoordinator, "transactional", needs(onTransaction("Describe")), unlisted, unlisted},
	{kmsg.InitProducerID, "transactional", needs(onTransaction("Write")), unlisted, unlisted},
	{kmsg.Produce, "transactional", needs(onTransaction("Write"), onTopic("Write")), anyNode, unlisted},
	{kmsg.AddPartitionsToTxn, "", needs(onTransaction("Write"), onTopic("Write")), unlisted, unlisted},
	{kmsg.AddPartitionsToTxn, "as broker", needs(onCluster("ClusterAction")), anyNode, unlisted}, // KIP-890
	{kmsg.AddOffsetsToTxn, "", needs(onTransaction("Write"), onGroup("Read")), unlisted, unlisted},
	{kmsg.TxnOffsetCommit, "", needs(onTransaction("Write"), onGroup("Read"), onTopic("Read")), unlisted, unlisted},
	{kmsg.EndTxn, "", needs(onTransaction("Write")), unlisted, unlisted},
	{kmsg.WriteTxnMarkers, "abort", needs(onCluster("Alter")).or(onCluster("ClusterAction")), notViewer, unlisted},
	{kmsg.WriteTxnMarkers, "commit", needs(onCluster("Alter")).or(onCluster("ClusterAction")), anyNode, unlisted},
	{kmsg.DescribeTransactions, "", needs(onTransaction("Describe")), anyPeer, unlisted},
	{kmsg.ListTransactions, "", needs(onTransaction("Describe")), anyPeer, unlisted},

	// Topics.
	{kmsg.Metadata, "", needs(onTopic("Describe")), anyPeer, unlisted},
	{kmsg.Metadata, "by ID", needs(onTopic("Describe")), anyPeer, unlisted},
	{kmsg.Metadata, "all topics", needs(onTopic("Describe")), anyPeer, unlisted},
	{kmsg.Metadata, "auto-create", needs(onTopic("Describe"), onTopic("Create")).or(onCluster("Create")), notViewer, unlisted},
	{kmsg.DescribeTopicPartitions, "", needs(onTopic("Describe")), anyPeer, unlisted},
	{kmsg.DescribeTopicPartitions, "all topics", needs(onTopic("Describe")), anyPeer, unlisted},
	{kmsg.CreateTopics, "", needs(onTopic("Create")).or(onCluster("Create")), notViewer, notViewer},
	{kmsg.CreatePartitions, "", needs(onTopic("Alter")), notViewer, notViewer},
	{kmsg.DeleteTopics, "", needs(onTopic("Delete")), notViewer, notViewer},
	{kmsg.DeleteTopics, "by ID", needs(onTopic("Delete")), notViewer, notViewer},

	// Configs.
	{kmsg.DescribeConfigs, "topic", needs(onTopic("DescribeConfigs")), anyPeer, anyPeer},
	{kmsg.DescribeConfigs, "broker", needs(onCluster("DescribeConfigs")), anyPeer, anyPeer},
	{kmsg.DescribeConfigs, "group", needs(onGroup("DescribeConfigs")), anyPeer, anyPeer},
	{kmsg.AlterConfigs, "topic", needs(onTopic("AlterConfigs")), notViewer, notViewer},
	{kmsg.AlterConfigs, "broker", needs(onCluster("AlterConfigs")), notViewer, notViewer},
	{kmsg.AlterConfigs, "group", needs(onGroup("AlterConfigs")), notViewer, notViewer},
	{kmsg.IncrementalAlterConfigs, "topic", needs(onTopic("AlterConfigs")), notViewer, notViewer},
	{kmsg.IncrementalAlterConfigs, "broker", needs(onCluster("AlterConfigs")), notViewer, notViewer},
	{kmsg.IncrementalAlterConfigs, "group", needs(onGroup("AlterConfigs")), notViewer, notViewer},
	{kmsg.ListConfigResources, "", needs(onCluster("DescribeConfigs")), anyPeer, unlisted},

	// ACLs, credentials and quotas.
	{kmsg.DescribeACLs, "", needs(onCluster("Describe")), anyPeer, anyPeer},
	{kmsg.CreateACLs, "", needs(onCluster("Alter")), notViewer, notViewer},
	{kmsg.DeleteACLs, "", needs(onCluster("Alter")), notViewer, notViewer},
	{kmsg.DescribeUserSCRAMCredentials, "", needs(onCluster("Describe")), anyPeer, anyPeer},
	{kmsg.AlterUserSCRAMCredentials, "", needs(onCluster("Alter")), notViewer, notViewer},
	{kmsg.DescribeClientQuotas, "", needs(onCluster("DescribeConfigs")), anyPeer, anyPeer},
	{kmsg.AlterClientQuotas, "", needs(onCluster("AlterConfigs")), notViewer, notViewer},

	// The cluster.
	{kmsg.DescribeCluster, "", anyClient, anyPeer, anyPeer}, // KIP-700: Describe guards only the authorized operations.
	{kmsg.DescribeQuorum, "", needs(onCluster("Describe")), anyPeer, anyPeer},
	{kmsg.DescribeLogDirs, "", needs(onCluster("Describe")), anyPeer, unlisted},
	{kmsg.AlterReplicaLogDirs, "", needs(onCluster("Alter")), notViewer, unlisted},
	{kmsg.ListPartitionReassignments, "", needs(onCluster("Describe")), anyPeer, anyPeer},
	{kmsg.AlterPartitionAssignments, "", needs(onCluster("Alter")), notViewer, notViewer},
	{kmsg.ElectLeaders, "", needs(onCluster("Alter")), notViewer, notViewer}, // KIP-183; Kafka's table has ClusterAction.
	{kmsg.UpdateFeatures, "", needs(onCluster("Alter")), notViewer, notViewer},
	{kmsg.UnregisterBroker, "", needs(onCluster("Alter")), notViewer, notViewer},
	{kmsg.AddRaftVoter, "", needs(onCluster("Alter")), notViewer, notViewer}, // KIP-853
	{kmsg.RemoveRaftVoter, "", needs(onCluster("Alter")), notViewer, notViewer},

	// Between nodes.
	{kmsg.Vote, "", notForClients, unlisted, namedNode},
	{kmsg.BeginQuorumEpoch, "", notForClients, unlisted, namedNode},
	{kmsg.EndQuorumEpoch, "", notForClients, unlisted, namedNode},
	{kmsg.FetchSnapshot, "", notForClients, unlisted, anyPeer},
	{kmsg.FetchSnapshot, "as replica", notForClients, unlisted, namedNode},
	{kmsg.UpdateRaftVoter, "", notForClients, unlisted, namedNode},
	{kmsg.BrokerRegistration, "", notForClients, unlisted, namedNode},
	{kmsg.BrokerHeartbeat, "", notForClients, unlisted, namedNode},
	{kmsg.ControllerRegistration, "", notForClients, unlisted, namedNode},
	{kmsg.AlterPartition, "", notForClients, unlisted, namedNode},
	{kmsg.AllocateProducerIDs, "", notForClients, unlisted, namedNode},
	{kmsg.AssignReplicasToDirs, "", notForClients, unlisted, namedNode},
	{kmsg.Envelope, "for a super user", notForClients, unlisted, anyNode},
	{kmsg.Envelope, "for a user without ACL", notForClients, unlisted, noPeer},
	{kmsg.Envelope, "for the viewer", notForClients, unlisted, noPeer},
	{kmsg.Envelope, "with a node's heartbeat", notForClients, unlisted, noPeer}, // KIP-590: only admin APIs are forwarded.
}

// routeRules lists who may call each HTTP route.
var routeRules = map[string][]standing{
	"GET /livez":               everyCaller,
	"GET /readyz":              everyCaller,
	"GET /metrics":             everyCaller,
	"GET /certificates":        everyCaller,
	"GET /facts":               {asOperator},
	"POST /facts/acknowledged": {asOperator},
	"GET /startup":             {asOperator},
	"GET /replicas":            {asOperator, asViewer},
	"GET /queues":              {asOperator, asViewer},
	"GET /traffic":             {asOperator, asViewer},
	"GET /mirrors":             {asOperator, asViewer},
	"GET /mirrors/verify":      {asOperator, asViewer},
	"GET /mirrors/omitted":     {asOperator, asViewer},
	"GET /mirrors/acls":        {asOperator, asViewer},
	"GET /mirrors/source":      {asOperator},
	"GET /tiering":             {asOperator, asViewer},
	"GET /backup/points":       {asOperator, asViewer},
	"GET /backup/point":        {asOperator, asViewer},
	"GET /backup/deletion":     {asOperator, asViewer},
	"GET /backup/verify":       {asOperator, asViewer},
	"GET /backup/offsets":      {asOperator},
	"POST /backup/offsets":     {asOperator},
	"GET /quorum/position":     {asNamedNode, asOtherNode},
	"GET /quorum/snapshot":     {asNamedNode, asOtherNode},
}

var everyCaller = []standing{asNobody, asNamedNode, asOtherNode, asOperator, asViewer}

// principalRules states as whom each listener treats each principal. A flawed certificate differs only in that flaw
// from the named node's on the peer and HTTP ports, and from the super user's on the client ports.
var principalRules = []principalRule{
	// Principal, CONTROLLER and INTERNAL, HTTP, then the client listeners: SASL, certificates, no authentication.
	{"anonymous, plaintext", rejected, asNobody, rejected, rejected, rejected},
	{"anonymous, TLS", rejected, asNobody, beforeLogin, rejected, asNobody},
	{"wrong CA", rejected, rejected, beforeLogin, rejected, asNobody},
	{"expired", rejected, rejected, beforeLogin, rejected, asNobody},
	{"another ReplicaSet", rejected, rejected, beforeLogin, rejected, asNobody},
	{"cluster and clients CA swapped", rejected, rejected, beforeLogin, rejected, asNobody},
	{"no identity", rejected, rejected, beforeLogin, rejected, asNobody},
	{"withdrawn certificate", rejected, rejected, beforeLogin, rejected, asNobody},
	{"wrong password, SCRAM", rejected, asNobody, rejected, rejected, asNobody},
	{"wrong password, PLAIN", rejected, asNobody, rejected, rejected, asNobody},
	{"token for another audience", rejected, asNobody, rejected, rejected, asNobody},
	{"PLAIN without ACL", rejected, asNobody, asNobody, rejected, asNobody},
	{"token without ACL", rejected, asNobody, asNobody, rejected, asNobody},
	{"OIDC token for another audience", rejected, asNobody, rejected, rejected, asNobody},
	{"expired OIDC token", rejected, asNobody, rejected, rejected, asNobody},
	{"OIDC user with the super user's name", rejected, asNobody, asNobody, rejected, asNobody},
	{"OIDC super user", rejected, asNobody, asSuperUser, rejected, asNobody},
	{"user without ACL", rejected, rejected, asNobody, asNobody, asNobody},
	{"tenant with another prefix", rejected, rejected, asNobody, asNobody, asNobody},
	{"tenant that widened its ACLs", rejected, rejected, asNobody, asNobody, asNobody},
	{"tenant whose grant was withdrawn", rejected, rejected, rejected, rejected, asNobody},
	{"token that a tenant claims from another namespace", rejected, asNobody, rejected, rejected, asNobody},
	{"super user", rejected, rejected, asSuperUser, asSuperUser, asNobody},
	{"other node", asOtherNode, asOtherNode, beforeLogin, rejected, asNobody},
	{"named node", asNamedNode, asNamedNode, beforeLogin, rejected, asNobody},
	{"operator", asOperator, asOperator, beforeLogin, rejected, asNobody},
	{"viewer", asViewer, asViewer, beforeLogin, rejected, asNobody},
}

// A standing is what a listener makes of a principal.
type standing int

const (
	rejected    standing = iota // The handshake or the login fails.
	beforeLogin                 // The connection is open, but SASL has not started.
	asNobody                    // The connection is accepted, with no ACL and no role.
	asSuperUser
	asNamedNode // The node that the requests name as their sender.
	asOtherNode
	asOperator
	asViewer
)

// The peers that may use an API.
var (
	unlisted  []standing // The listener does not have the API.
	noPeer    = []standing{}
	namedNode = []standing{asNamedNode}
	anyNode   = []standing{asNamedNode, asOtherNode}
	notViewer = []standing{asNamedNode, asOtherNode, asOperator}
	anyPeer   = []standing{asNamedNode, asOtherNode, asOperator, asViewer}
)

// The clients that may use an API, besides the result of needs.
var (
	notForClients = clientRule{}
	noClient      = clientRule{listed: true, never: true}
	anyClient     = clientRule{listed: true}
)

type apiRule struct {
	key                  kmsg.Key
	variant              string
	clients              clientRule
	internal, controller []standing
}

type principalRule struct {
	name                            string
	peers, http, sasl, mutual, open standing
}

type clientRule struct {
	listed, never bool
	// all are required. Each of instead can replace the last of them.
	all, instead []permission
}

func needs(all ...permission) clientRule { return clientRule{listed: true, all: all} }

func (r clientRule) or(instead ...permission) clientRule {
	r.instead = instead
	return r
}

// A permission is an operation on the cluster, or on the matrix's resources of one type.
type permission struct {
	resource  hwv1alpha1.ACLResourceType
	operation hwv1alpha1.ACLOperation
}

func onTopic(o hwv1alpha1.ACLOperation) permission { return permission{hwv1alpha1.ResourceTopic, o} }
func onGroup(o hwv1alpha1.ACLOperation) permission { return permission{hwv1alpha1.ResourceGroup, o} }
func onTransaction(o hwv1alpha1.ACLOperation) permission {
	return permission{hwv1alpha1.ResourceTransactionalID, o}
}

func onCluster(o hwv1alpha1.ACLOperation) permission {
	return permission{hwv1alpha1.ResourceCluster, o}
}
