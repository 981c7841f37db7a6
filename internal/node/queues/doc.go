// Package queues serves share groups (KIP-932) from the partitions that this broker leads. Package share makes the
// decisions, and this one has the locks, timers and requests around it.
//
//	Part                        Job
//	Service (service.go)        The tables of sessions and partitions, and their memory
//	session (session.go)        One member's partitions, and the order of its requests
//	Request.Fetch (fetch.go)    Takes records from a session's partitions, and waits for them
//	partition (partition.go)    Guards one share.Partition, and starts the work that a change calls for
//	partition.take (read.go)    Verifies the log's batches and offers them to an acquisition (batches.go)
//	waiters (waiters.go)        Wakes delayed fetches one at a time
//	queue (store.go)            Loads and stores one group's states, in one request at a time
//	isolation (isolation.go)    Keeps other records from a member that is to get a last attempt, on every broker
//	suspensions.go              The members to which this broker delivers nothing for that reason
//	deadletters.go              Writes dead letters, with copies of their records (copies.go)
//	reminders.go                Loads the partitions with pending dead letters of groups without members
//	report.go                   Finds blocked and idle partitions, and exports metrics
//
// A partition is loaded by the first fetch or reminder. It is closed when it has neither sessions nor work, is idle, is
// fenced or is no longer led. Nothing is repaired in place: the next fetch loads a new one.
//
// # Lock order
//
// session.mu, partition.mu, then a replica's mutex, Service.mu, suspensions.mu or waiters.mu. A replica calls only waiters,
// so a read from a slow disk never delays replication.
package queues
