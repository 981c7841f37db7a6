// Package raft implements KRaft, the pull-based Raft that replicates Kafka's metadata log: election and replication
// (KIP-595), pre-vote (KIP-996), snapshots (KIP-630) and changes of the voter set (KIP-853).
//
// A [Node] is a deterministic state machine. [Node.Step] takes the time and an [Event], and returns the [Effects] that
// the caller must write and send. The package has no goroutines, clock or I/O, and never parses a record.
//
// KRaft differs from the Raft paper in the direction of replication. The leader sends no AppendEntries. Followers send
// Fetch, as they do for any Kafka partition, and that request is also their acknowledgement and their heartbeat. The
// paper's term is the epoch, and its commit index is the high watermark, an exclusive offset. Observers, such as
// brokers, fetch like voters but count towards no majority.
//
// # States
//
//	Unattached ──timeout──▶ Prospective ──majority of pre-votes──▶ Candidate ──majority of votes──▶ Leader
//	  ▲   │                  ▲   │   ▲                                 │                              │
//	  │   │ leader     fetch │   │   └─────────────timeout─────────────┘     no fetch from a majority,│
//	  │   │ found    timeout │   │ pre-vote lost                             removed, or shutting down│
//	  │   │                  │   ▼ (Unattached if no leader is known)                                 ▼
//	  │   └────────────────▶ Follower                                                             Resigned
//	  └───────────────────────────────────timeout, into the next epoch────────────────────────────────┘
//
// In every state, a node that learns of a higher epoch enters it: as Follower if the message names the leader, and
// otherwise as Unattached. An observer is Unattached or a Follower, except that a leader that removes itself from the
// voter set leads until that is committed, and then resigns.
//
// # Invariants
//
// The code names each invariant where it keeps it. The simulator in test/sim checks them under the same names.
//
//   - MonotonicEpoch: a node's epoch never decreases.
//   - VoteOnce: a node votes for at most 1 candidate in an epoch.
//   - VoteDurable: a vote is on disk before the response that grants it is sent.
//   - SingleLeader: an epoch has at most 1 leader, which never resumes it after a restart or a resignation.
//   - LeaderCompleteness: a leader's log contains every committed record.
//   - LogMatching: if 2 logs have a record with the same offset and epoch, they are equal up to that record.
//   - MajorityReached: a record is committed only once a majority of the voters has flushed it, together with a record
//     of the leader's own epoch.
//   - MonotonicHighWatermark: a running node's high watermark never decreases.
//   - CommittedStays: no committed record is truncated.
//   - AppliedStays: a snapshot never replaces a newer committed state.
//   - DownloadFromOne: all chunks of a snapshot come from the same leader in the same epoch.
//   - VoterChangeAlone: the voter set changes by 1 voter at a time, and only after the last change is committed.
//   - NewVoterCaughtUp: only a replica that has recently caught up becomes a voter.
//   - Undisturbed: a voter that has lost contact cannot depose a leader that the majority still reaches.
//   - CheckQuorum: a leader from which no majority fetches resigns.
//
// # Example: an election, and a log that diverges
//
// Three voters restart in epoch 3. Node 3 has records from a leader of epoch 2 that never reached a majority. The table
// shows the epoch of each record:
//
//	offset   0 1 2 3 4
//	node 1   1 1 1 3 3
//	node 2   1 1 1 3 3
//	node 3   1 1 2 2 2
//
// The election (vote.go, election.go):
//
//  1. Node 3 times out first and requests pre-votes. The others reject it, because its last epoch, 2, is lower than
//     theirs (LeaderCompleteness). No epoch has changed, and no node has written a vote (Undisturbed).
//  2. Node 2 times out and wins its pre-vote. It enters epoch 4 as Candidate and requests votes. Nodes 1 and 3 save
//     their votes and then grant them (VoteOnce, VoteDurable).
//  3. Node 2 is the leader. It appends the control records that start epoch 4, at offsets 5 to 7, and announces itself
//     with BeginQuorumEpoch.
//
// Replication (leader.go, leader_fetch.go, follower.go):
//
//  4. Node 1 sends Fetch(offset 5, last epoch 3), which matches the leader's log. A majority now has offsets 0 to 4,
//     but the leader does not commit them, because none is of its own epoch (MajorityReached).
//  5. Node 3 sends Fetch(offset 5, last epoch 2). The leader has no epoch 2, so it responds that the logs diverge, and
//     that the preceding epoch, 1, ends at offset 3. Node 3's epoch 1 ends at offset 2. It truncates to the lower of the
//     two, and fetches from there (LogMatching).
//  6. Node 1 appends and flushes offsets 5 to 7, and sends Fetch(offset 8). The leader has flushed them too, so the
//     high watermark becomes 8, which also commits the records of the earlier epochs. Fetch responses carry it to the
//     followers.
//
// # Example: installing a snapshot
//
// Node 1 is down with a log that ends at offset 3. Meanwhile, the leader commits up to offset 10, takes snapshot 8-1
// (end offset 8, last epoch 1), and deletes the records below offset 8. Then node 1 returns (snapshot.go):
//
//  1. It sends Fetch(offset 3). That is below the leader's log start offset, so the response offers snapshot 8-1.
//  2. It checks that the snapshot ends above its own high watermark (AppliedStays), and downloads it in chunks with
//     FetchSnapshot. The leader counts these requests as contact (CheckQuorum), but not as an acknowledgement.
//  3. If the leader or the epoch changes, it discards the chunks and returns to step 1 (DownloadFromOne). Until the
//     last chunk arrives, its log is untouched, so a crash loses only the download.
//  4. The caller verifies the file and installs it. The log is now empty and starts at offset 8, the high watermark is
//     8, and the voter set is the snapshot's.
//  5. It sends Fetch(offset 8, last epoch 1) and replicates as before. [Node.Install] reports the install as active
//     until the high watermark reaches 10.
//
// testdata/divergence.txt and testdata/snapshot.txt run both examples, message by message.
//
// # Reading order
//
// node.go has the step function, and role.go has every transition. Only Node changes the role. The type of each role
// owns that role's state, reports outcomes to Node, and is discarded on a transition:
//
//	election.go   election   Prospective and Candidate: requests and counts votes
//	leader.go     leader     commits; uses progressTracker, delayedFetches and voterChanger
//	follower.go   follower   applies the leader's responses; uses voterUpdate
//	resigned.go   resigned   names its successors
//
// Three parts outlive a role: the localReplica (vote, log, voters and timers), the fetcher, and the snapshotInstaller.
// events.go and effects.go are the contract with the caller, which is internal/storage/exec.
package raft
