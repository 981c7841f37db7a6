package simulator

// ISRCounts tells how much happened, so that one can see that the schedules were worth something.
type ISRCounts struct {
	Acked, Read, Refused, TimedOut                           int // produces acknowledged, records read, other outcomes
	ReadAtFollowers, SentAway                                int // records; consumers that were sent to another replica
	QuorumLeaders, Controllers, Metadata, Decisions          int // epochs of the quorum; active controllers; batches committed, decided
	Leaderships, Elections, Leaderless                       int // begun by a replica; leaders that changed; partitions that lost theirs
	LogsCompared                                             int // unclean elections among replicas that reported different positions
	UncleanElections, LastKnown, UncleanLosses, ElectLeaders int // with the records that they lost; elections asked for
	Joined, Left, Shrinks, Expands, Refusals                 int // of ISRs, by anybody; by leaders; proposals refused
	Fences, Unfences, Shutdowns, Stops                       int
	Reassignments, Reassigned, Cancels                       int // begun, ended
	ReplicasRemoved, Removed                                 int // from partitions; directories deleted
	Kills, Losses, LossesAmid, Blackouts, Wipes, DiskErrors  int
	Pauses, Cuts, Slow, Ghosts, Ambushes                     int
	Standing                                                 int // fetches of a session that say nothing new
	SentAhead, StreamRestarts                                int // responses with records beyond the fetch offset; that did not continue a log
	Relayed, FailedDownloads                                 int // responses whose records came through the store; that it lost or corrupted
	Truncations, Resets                                      int // of followers' logs: the end cut off; begun anew at the leader's start
	Retentions, MinISRs, Switches, Features                  int
	Rots, SegmentsLost, Damages                              int // corruptions; those of whole files; ranges found
	Repairs, LeaderRepairs, CorruptSources, Discards         int // ranges copied; by a leader; from a corrupt replica; logs cut instead
	Compactions, Gone, Deletions                             int // of logs; records found gone by it; DeleteRecords that succeeded
	TombstonesHeld, TombstoneResets                          int // kept for a follower; logs emptied because they had missed one
}

// Add adds.
func (c *ISRCounts) Add(o ISRCounts) { addCounts(c, o) }
