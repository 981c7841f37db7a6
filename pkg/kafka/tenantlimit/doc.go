// Package tenantlimit defines how the metadata records the limits of tenants' topics, and how nodes enforce them, also
// while the operator is down. Its functions are pure.
//
// The operator records the Limits of each prefix. The active controller applies them with a Checker to the requests of
// clients, which it receives as a Request. Requests of the operator and of cluster administrators are not limited.
//
// The size limit never deletes a record. A topic with the delete policy and a retention.bytes has chosen deletion, and
// retention keeps it within the limit. Any other has a Quota, and its leaders reject writes while a partition is full.
// For example, Kafka Streams creates a changelog with cleanup.policy=compact and no size under a limit of 1 GiB. The
// controller marks the topic with that limit. At 1 GiB, the leader rejects writes with a retriable error until
// compaction has freed space or the limit is raised. A topic that is older than the limit has no mark, and a marked one
// keeps its size if the limit is lowered, so no change of a grant stops a producer.
//
// The records are configs of broker resources whose names are no broker ids. Clients can neither describe nor alter
// them. A restored cluster has the marks of its backup and the limits of its spec.
package tenantlimit
