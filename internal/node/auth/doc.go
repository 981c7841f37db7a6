// Package auth decides who a client is and what it may do.
//
// The [Authenticator] authenticates clients: SCRAM and PLAIN against the credentials in the metadata log, OAUTHBEARER
// with Kubernetes ServiceAccount tokens or those of an OIDC provider, and TLS client certificates.
//
// Each method produces a wire.Session whose Check reads the current metadata and keys, so that a connection ends with
// its credential. Errors never quote a client's message, which could hold a password or a token.
//
// PLAIN checks the SCRAM-SHA-512 credential, or else the SCRAM-SHA-256 one. As in Kafka, names and passwords are UTF-8
// without SASLprep. A token's remaining life is its session lifetime (KIP-368). On a listener with both kinds of token,
// any issuer but the OIDC provider is verified as Kubernetes. A login that needs a key that cannot be fetched is closed
// rather than rejected, so that the client retries.
//
// A SASL rejection is delayed by 100 ms, and the connection stays open for another 100 ms so that the client reads the
// error. Package audit logs it.
//
// The [Authorizer] applies the ACLs of the metadata image to clients and fixed permissions
// to peers, and reports denials. pkg/kafka/access has the rules by which ACLs decide.
//
// Allowing Read, Write, Delete or Alter also allows Describe, and AlterConfigs allows DescribeConfigs. Listings omit
// what the client may not describe, without reporting a denial, and a denial does not reveal whether a name exists. No
// ACL lets a client write to an internal topic, read the metadata log or fetch as a replica. A broker without a quorum
// keeps its ACLs, and a restarted one serves no client until it has caught up.
//
// Each API needs these operations on its resource:
//
//   - Produce (topic): Write; in a transaction, also on its transactional id.
//   - InitProducerId without a transactional id (topic): Write on at least 1, or IdempotentWrite on the cluster.
//   - Fetch, DescribeProducers (topic): Read.
//   - ListOffsets, DescribeTopicPartitions (topic): Describe.
//   - OffsetForLeaderEpoch (topic): Describe, or ClusterAction on the cluster.
//   - Metadata (topic): Describe; to create a topic automatically, also Create on it or on the cluster.
//   - DeleteRecords (topic): Delete.
//   - CreateTopics (topic): Create on it or on the cluster; DescribeConfigs to see its configs in the response.
//   - DeleteTopics (topic): Delete on it or on the cluster.
//   - CreatePartitions (topic): Alter.
//   - DescribeConfigs (topic or group; cluster for a broker): DescribeConfigs.
//   - AlterConfigs, IncrementalAlterConfigs (topic or group; cluster for a broker): AlterConfigs.
//   - JoinGroup, SyncGroup, Heartbeat, LeaveGroup (group): Read.
//   - ConsumerGroupHeartbeat, ShareGroupHeartbeat (group): Read, and Describe on the subscribed topics.
//   - OffsetCommit, ShareFetch, ShareAcknowledge, AlterShareGroupOffsets (group): Read, and Read on the topics.
//   - OffsetFetch, ConsumerGroupDescribe, ShareGroupDescribe, DescribeShareGroupOffsets (group): Describe, and
//     Describe on the topics.
//   - OffsetDelete, DeleteShareGroupOffsets (group): Delete, and Read on the topics.
//   - FindCoordinator, DescribeGroups (group, or transactional id): Describe.
//   - ListGroups (group): Describe on it or on the cluster.
//   - DeleteGroups (group): Delete.
//   - InitProducerId, EndTxn (transactional id): Write.
//   - AddPartitionsToTxn (transactional id): Write, and Write on the topics; from version 4, only ClusterAction on the
//     cluster.
//   - AddOffsetsToTxn, TxnOffsetCommit (transactional id): Write, and Read on the group; to commit, also Read on the
//     topics.
//   - DescribeTransactions, ListTransactions (transactional id): Describe.
//   - WriteTxnMarkers (cluster): Alter or ClusterAction.
//   - DescribeAcls, DescribeUserScramCredentials, DescribeLogDirs, DescribeQuorum, ListPartitionReassignments
//     (cluster): Describe.
//   - CreateAcls, DeleteAcls, AlterUserScramCredentials, AlterPartitionReassignments, AlterReplicaLogDirs,
//     ElectLeaders, UpdateFeatures, UnregisterBroker, AddRaftVoter, RemoveRaftVoter (cluster): Alter.
//   - DescribeClientQuotas, ListConfigResources (cluster): DescribeConfigs.
//   - AlterClientQuotas (cluster): AlterConfigs.
//   - ApiVersions, DescribeCluster, SaslHandshake, SaslAuthenticate: None. The plugin's queries in DescribeCluster return
//     only what the principal may describe.
package auth
