// Package kafkaapi implements the Kafka APIs of a node's listeners.
//
// # The path of a request
//
//  1. wire.Server reads the request, reserves its memory, decodes it and calls Router.Handle. It handles one request of a
//     connection at a time, so a handler that blocks delays the later ones and keeps them in order.
//  2. The Router applies the request quota and finds the route (routes.go) for the API and the listener.
//  3. On INTERNAL and CONTROLLER, the route's peer rule checks the sender's certificate (peer_rules.go). Then its
//     authorization rule checks the cluster's ACLs, or leaves the topics and groups to the handler (authorize.go).
//  4. The handler translates the request for the replicas, a coordinator or the controller. It ends the request exactly
//     once, with Reply, ReplyRaw, NoReply or Fail. It may do so after it has returned, from any goroutine.
//  5. wire.Server writes the responses in the order of the requests.
//
// For example, a Produce request with acks=all reaches produceHandler.handle, which authorizes each topic, validates each
// batch, appends it and returns. The next request of the connection is now handled. Later, a follower's Fetch request
// reaches fetchHandler.handle, and its offset raises the high watermark. The replica calls produceOp.Appended, which
// responds to the producer once the last partition is complete.
//
// # Handlers
//
// Each family of APIs has a type with only the dependencies that it uses. NewBroker connects them to the node.
//
//	Handler             File                     APIs
//	produceHandler      produce.go               Produce
//	fetchHandler        fetch.go                 Fetch, with its sessions
//	offsetHandler       listoffsets.go           ListOffsets, OffsetForLeaderEpoch
//	logHandler          deleterecords.go         DeleteRecords, DescribeProducers, the log directory APIs
//	metadataHandler     metadata.go              Metadata, DescribeCluster, DescribeTopicPartitions
//	queryHandler        queries.go               The plugin's queries, in DescribeCluster
//	configHandler       describeconfigs.go       DescribeConfigs, ListConfigResources
//	accessHandler       describeusers.go         The APIs that describe ACLs, SCRAM credentials and quotas
//	coordinatorFinder   coordinator.go           FindCoordinator
//	groupHandler        groups.go                Membership, offsets and administration of groups
//	shareGroupHandler   share_groups.go          Membership, offsets and state of share groups
//	shareFetchHandler   share_fetch.go           ShareFetch, ShareAcknowledge, InitializeShareGroupState
//	transactionHandler  transactions.go          InitProducerId, the transaction coordinator's APIs, TxnOffsetCommit
//	markerHandler       transactions_markers.go  WriteTxnMarkers
//	forwarder           forward.go               The controller's APIs, in an Envelope (KIP-590)
//
// On a voter, the Router passes an Envelope's request, or a peer's own, to the controller or the quorum (controller.go).
//
// CONTRIBUTING.md has the steps for adding an API. The node does not start if the routes disagree with apitable.Served,
// or if a route lacks a rule.
//
// # Zones
//
// The zoneDirectory (zones.go) has the zones of brokers and clients. Produce, Fetch and ShareFetch count their records
// there (zones_traffic.go), and a fetchRoute decides from it which replica serves a consumer.
//
// # Produce
//
// The leader sets a batch's maximum timestamp from its records, and clears the LogAppendTime and delete horizon
// attributes. Besides malformed batches, it rejects:
//
//   - LogAppendTime attribute sent to a LogAppendTime topic: INVALID_TIMESTAMP, with the index of each record.
//   - Transactional batch without a transactional id: TRANSACTIONAL_ID_AUTHORIZATION_FAILED.
//   - Transactional batch for a partition that is not in the open transaction: TRANSACTION_ABORTABLE, or
//     INVALID_TXN_STATE before Produce version 11.
//   - Batch outside of a transaction from a producer that has one open in the partition: INVALID_TXN_STATE.
//
// Each cluster allocates ids upwards from a start above 2^62 that follows from its cluster id. A cluster that an
// earlier release created skips there, and keeps accepting its lower ids. A producer
// that got its id from a previous cluster at the same address can therefore continue. Only the 2^40 ids that the
// cluster would allocate next are rejected:
//
//   - Up to 100,000 above the last one in the broker's metadata: Waits up to 1 s for newer metadata, then gets the
//     retriable REQUEST_TIMED_OUT.
//   - Higher: UNKNOWN_PRODUCER_ID.
//
// Until that skip, unallocated ids up to about 2^40 also get REQUEST_TIMED_OUT. Whenever validation ends in that error,
// the broker responds and closes the connection, and the producer resends its batches in order.
//
// A client can learn of an election before the new leader does. An in-sync follower therefore holds a Produce request
// for up to 100 ms, unless it was the leader in the last 200 ms. Requests at most 1 s apart share one such window, and
// their order is preserved. Once its own metadata names it as leader, a broker holds client requests for up to 5 s
// until the replica is open and leads.
//
// # Consumers beyond the log end
//
// An isolated or paused leader may have a successor that it does not know of. Before a leader tells a consumer that its
// offset or epoch is beyond the log, it therefore asks the active controller for the end of the metadata log, and
// applies the metadata up to there. If that fails or names another leader, the consumer gets NOT_LEADER_OR_FOLLOWER and
// keeps its position. Otherwise, a client that accepts outdated metadata, such as franz-go, would reset a valid offset
// and repeat or skip records, even with transactions.
//
// Concurrent requests share that check, which a broker makes at most 50 times per second. A request waits up to 4 s for
// it, and not at all if the last check failed. Without a quorum, a consumer that really is beyond the log end therefore
// stays there.
//
// The check trusts the quorum leader's own view of its role, which can be outdated just after its process resumes from
// a pause. ListOffsets is not checked, so that it works without a quorum: as in Kafka, a deposed leader reports its
// outdated end.
package kafkaapi
