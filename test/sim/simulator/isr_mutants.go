package simulator

import (
	"github.com/highwater-io/highwater/pkg/replication"
)

// ISRMutant is a rule that is broken on purpose, in one of the cores or around them.
type ISRMutant struct {
	Name    string
	Mistake string
	Within  int      // schedules in which it must be caught: some ten times what that takes on average, since seeds are fresh
	Disk    DiskMode // "": by the seed

	replication replication.Mutant
}

// ISRMutants are those that must be caught. Some more that one could think of break nothing, since other rules
// cover them: a follower that has not come to the start of the leader's epoch is not at its moving log end either (so
// join-at-hw leaves both out); a removed replica's late fetch names a leader epoch that is over; with an earlier leader
// epoch comes an earlier partition epoch (so leader-epoch looks at neither); and a fenced follower that a leader proposes
// is refused by the controller.
var ISRMutants = []ISRMutant{
	{Name: "shrink-by-answer", Mistake: "a smaller ISR counts when the controller answers, before metadata has come", Within: 5000, replication: replication.ShrinkByAnswer},
	{Name: "minimal-isr", Mistake: "the high watermark goes by the ISR without what a proposal in flight adds", Within: 1000, replication: replication.MinimalISR},
	{Name: "truncate-to-hw", Mistake: "a new follower cuts its log at the high watermark", Within: 1000, replication: replication.TruncateToHighWatermark},
	{Name: "fetch-epoch", Mistake: "broker epochs of fetches and proposals are not looked at by the leader", Within: 1000, Disk: MachineLoss, replication: replication.StaleBrokerEpochAccepted},
	{Name: "join-at-hw", Mistake: "joining asks only for the high watermark (KAFKA-7128)", Within: 3000, replication: replication.ExpandOnHighWatermark},
	{Name: "unclear-is-no", Mistake: "an unclear answer is taken as a refusal", Within: 3000, replication: replication.UnclearAnswerIsRefusal},
	{Name: "refusal-settles", Mistake: "a refused retry settles a proposal of which an earlier attempt may still be taken", Within: 30000, replication: replication.RefusalSettlesEarlierAttempts},
	{Name: "ack-on-append", Mistake: "acks=all is answered when the leader has appended", Within: 100, replication: replication.AckOnAppend},
	{Name: "ack-minimal-isr", Mistake: "acks=all goes by the ISR that a pending shrink would leave", Within: 1000, replication: replication.AckOnMinimalISR},
	{Name: "hw-under-min-isr", Mistake: "the high watermark moves while the ISR is below its minimum", Within: 200, replication: replication.HighWatermarkUnderMinISR},
	{Name: "stale-response", Mistake: "a response of another epoch or position is used", Within: 1000, replication: replication.StaleResponseUsed},
	{Name: "divergence-ignored", Mistake: "a divergence is not followed", Within: 200, replication: replication.DivergenceIgnored},
	{Name: "diverging-records", Mistake: "records behind a divergence are appended", Within: 1000, replication: replication.DivergingRecordsUsed},
	{Name: "latest-too-early", Mistake: "latest offsets are answered before the epoch's start is committed", Within: 1000, replication: replication.LatestBeforeEpochStart},
	{Name: "ack-before-flush", Mistake: "flush: Always, and the leader counts what it has only appended", Within: 1000, Disk: FlushAlways, replication: replication.AckBeforeFlush},
	{Name: "fetch-before-flush", Mistake: "flush: Always, and a follower fetches on from what it has only appended", Within: 1000, Disk: FlushAlways, replication: replication.FetchBeforeFlush},
	{Name: "switch-ignored", Mistake: "flush: Always switched on has no effect", Within: 1000, Disk: FlushSwitched, replication: replication.FlushSwitchIgnored},
	{Name: "quarantine-in-isr", Mistake: "a damaged log is cut while the replica is in the ISR", Within: 3000, replication: replication.QuarantineInISR},
	{Name: "rejoin-damaged", Mistake: "a damaged replica says that it is whole", Within: 3000, replication: replication.RejoinDamaged},
	{Name: "follower-serves-all", Mistake: "consumers read at a follower what it has, not what is committed", Within: 200, replication: replication.FollowerServesAll},
}

// mutant is the rule that is broken in this schedule.
func (s *isrSim) mutant() ISRMutant { return isrMutants[s.opts.Mutant] }

var isrMutants = func() map[string]ISRMutant {
	byName := map[string]ISRMutant{}
	for _, m := range ISRMutants {
		byName[m.Name] = m
	}
	return byName
}()
