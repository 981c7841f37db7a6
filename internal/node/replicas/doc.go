// Package replicas hosts a broker's partition replicas. It is the only package that locks a replica.
//
// Callers get a Replica from Manager.Hosted. Request handlers use Replica.Append and Watch, which report results
// through callbacks. Coordinators use the blocking Replica.Write and Replica.Read. Neither involves a wire request.
//
// # Parts
//
// The Manager connects, starts and stops the parts, and none of them refers to it. Any part may use host.Env: the
// configuration, clock, data directory and metadata image. "hosted" is the set of open replicas.
//
//	Part                   Owns                           Also uses
//	applier                the image, hosted              openings, removal, checkpoint store, topicSettings, tiers;
//	                                                      notifies Session, LeaderObserver, cleaner, copying,
//	                                                      slowLeader and keptEpoch
//	openings               the queue of logs to open      logOpener, applier.opened
//	logOpener              how the last process ended     checkpoint store, topicSettings, removal, keptEpoch,
//	                                                      the producers' budget
//	keptEpoch              the broker epoch file          hosted
//	flusher                flush queues, the journal      hosted, slowLeader
//	checkpointer           log starts to be written       hosted, checkpoint store, applier.checkFlushed
//	maintenance            its queue, retention           hosted, topicSettings, tiers
//	tiers                  the Bucket, eviction           hosted
//	fullDisk               fencing while the disk is full hosted, Session
//	scrubber               checksum scans                 hosted
//	repairer               the queue of corrupt replicas  topicSettings, tiers
//	producerExpirer        expiry of producer state       hosted
//	copying                reassignment progress          hosted
//	trafficMeter           the window of traffic          hosted
//	topicSettings          parsed topic configs           the size of hosted
//	alterPartitionManager  ISR proposals                  Controller, Session
//	assigner               directory assignments          Controller, Session
//	timers                 the replicas' deadlines        Replica.tick
//	slowLeader             disk latencies                 live settings
//	package fetcher        fetch loops and sessions       followerReplica, throttle, LeaderObserver
//	package cleanscheduler the compaction schedule        compactedReplica
//	package removal        directories to be deleted,     checkpoint store; its Custodian: applier.applied, hosted,
//	                       or kept for an undo            Controller
//	package throttle       replication rate limits        live settings
//
// A Replica calls the parts that its services list. parts_test.go enforces which part may hold which.
//
// # Lock order
//
// The mutexes of the applier and of a fetch loop are taken before a Replica's, and only one Replica is locked at a
// time. The mutexes that guard the queues of its services are taken after it, so a worker releases its own before it
// calls a Replica. Callbacks run with no Replica locked, unless their comment specifies otherwise.
package replicas
