package replicas

import (
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/internal/node/replicas/host"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// partitionCollector reads the state of a broker's replicas at each scrape.
type partitionCollector struct {
	env      *host.Env
	hosted   *hostedReplicas
	assigner *assigner
}

func partitionDesc(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("highwater_"+name, help, labels, nil)
}

var (
	hostedDesc          = partitionDesc("partitions", "Replicas on this node, by role.", "role")
	offlineReplicasDesc = partitionDesc("offline_replicas",
		"Replicas assigned to this node that are unavailable because its data directory is offline.")
	underReplicatedDesc = partitionDesc("under_replicated_partitions",
		"Partitions that this node leads with a replica outside the ISR. "+
			"Replicas being added by a reassignment are ignored.")
	underMinISRDesc = partitionDesc("under_min_isr_partitions",
		"Partitions that this node leads with fewer in-sync replicas than min.insync.replicas. "+
			"They reject acks=all writes.")
	atMinISRDesc = partitionDesc("at_min_isr_partitions",
		"Partitions that this node leads with exactly min.insync.replicas in sync. "+
			"Losing another replica blocks acks=all writes.")
	atSizeLimitDesc = partitionDesc("at_size_limit_partitions",
		"Partitions that this node leads and that reject writes because they have reached their tenant's size limit.")
	reassigningDesc = partitionDesc("reassigning_partitions",
		"Partitions that this node leads and that are being reassigned.")
	isrChangesDesc = partitionDesc("isr_changes_in_flight", "Pending ISR changes proposed by this node.")
	isrChangeDesc  = partitionDesc("isr_change_in_flight_seconds",
		"Age of this node's oldest pending ISR change, including retries, or 0 if none. "+
			"It blocks further proposals for that partition.")
	outOfSyncDesc = partitionDesc("out_of_sync_replicas",
		"A follower's out-of-sync replicas among the partitions that this node leads.", "follower")
	lagRecordsDesc = partitionDesc("replica_lag_records",
		"A follower's maximum lag in records across the partitions that this node leads.", "follower")
	lagSecondsDesc = partitionDesc("replica_lag_seconds",
		"Maximum time since a follower was last caught up, across the partitions that this node leads, "+
			"or 0 if it is caught up. Measured from the start of the leadership if it has not caught up since.",
		"follower")
	followerMaxLagDesc = partitionDesc("follower_max_lag_records",
		"Maximum lag in records of this node's follower replicas behind the high watermarks in their last fetch "+
			"responses. It does not grow while a leader is unreachable.")
	stallDesc = partitionDesc("high_watermark_stall_seconds",
		"Longest current wait of an append for the high watermark across the partitions that this node leads, "+
			"or 0 if all records are committed.")
	producerIDsDesc = partitionDesc("producer_ids",
		"Idempotent producers with state on this node, counted once per partition.")
	logBytesDesc    = partitionDesc("log_bytes", "Bytes of records in the logs of this node's replicas.")
	logSegmentsDesc = partitionDesc("log_segments", "Log segments of this node's replicas.")
	assignmentsDesc = partitionDesc("directory_assignments_waiting",
		"Replicas whose directory assignment has yet to be reported to the controller.")
)

// Describe implements prometheus.Collector.
func (c partitionCollector) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{
		hostedDesc, offlineReplicasDesc, underReplicatedDesc, underMinISRDesc, atMinISRDesc, reassigningDesc,
		isrChangesDesc, isrChangeDesc, outOfSyncDesc, lagRecordsDesc, lagSecondsDesc, followerMaxLagDesc, stallDesc,
		producerIDsDesc, logBytesDesc, logSegmentsDesc, assignmentsDesc, atSizeLimitDesc,
	} {
		out <- d
	}
}

// followerSeen summarizes one follower across all partitions that this node leads, so that the number of series grows
// with the nodes and not with the partitions. The Partitions' status shows which ones are affected.
type followerSeen struct {
	outOfSync  int
	lagRecords int64
	lag        time.Duration
}

// partitionsSeen is the result of one scrape.
type partitionsSeen struct {
	roles                                             map[replication.Role]int
	underReplicated, underMinISR, atMinISR, moving    int
	changes, producerIDs, offline, assignmentsWaiting int
	atSizeLimit                                       int
	bytes, segments, followerMaxLag                   int64
	oldestChange, stall                               time.Duration
	followers                                         map[ident.NodeID]*followerSeen
}

func (c partitionCollector) see() partitionsSeen {
	s := partitionsSeen{
		roles: map[replication.Role]int{
			replication.Leader: 0, replication.Follower: 0, replication.Idle: 0, replication.Failed: 0,
		},
		followers: map[ident.NodeID]*followerSeen{},
	}
	now, image := c.env.Clock.Now(), c.env.Image()
	c.hosted.each(func(r *Replica) {
		r.mu.Lock()
		defer r.mu.Unlock()
		core := r.partition.Core()
		s.roles[core.Role()]++
		s.producerIDs += r.partition.Log().Producers().Len()
		s.bytes += r.partition.Log().Size()
		s.segments += int64(len(r.partition.Log().Segments()))
		s.followerMaxLag = max(s.followerMaxLag, core.LagBehindLeader())
		if core.Role() != replication.Leader {
			return
		}
		var adding []ident.NodeID
		if p, ok := image.Partition(r.id); ok {
			adding = p.Adding
			if p.Reassigning() {
				s.moving++
			}
		}
		if core.UnderReplicated(adding) {
			s.underReplicated++
		}
		if r.quota.stopsWrites(r.partition) {
			s.atSizeLimit++
		}
		state := core.Metadata()
		switch required := min(state.MinISR, len(state.Replicas)); {
		case len(state.ISR) < required:
			s.underMinISR++
		case len(state.ISR) == required:
			s.atMinISR++
		}
		if core.Pending() {
			s.changes++
			s.oldestChange = max(s.oldestChange, core.PendingFor(now))
		}
		if u := r.seen.uncommitted; u.end > 0 {
			s.stall = max(s.stall, now.Sub(u.since))
		}
		for _, f := range core.Followers(now) {
			if f.LagTime < 0 {
				f.LagTime = now.Sub(r.seen.ledSince)
			}
			s.follower(f)
		}
	})
	if c.env.Dir.Offline() != nil {
		for topic := range image.Topics() {
			for index := range topic.Partitions() {
				if c.env.Assigned(image, ident.TopicPartition{Topic: topic.ID, Index: index}) {
					s.offline++
				}
			}
		}
	}
	s.assignmentsWaiting = c.assigner.count()
	return s
}

func (s *partitionsSeen) follower(f replication.FollowerState) {
	seen := s.followers[f.ID]
	if seen == nil {
		seen = &followerSeen{}
		s.followers[f.ID] = seen
	}
	if !f.InSync {
		seen.outOfSync++
	}
	seen.lagRecords = max(seen.lagRecords, f.LagOffsets)
	if f.LagOffsets > 0 {
		seen.lag = max(seen.lag, f.LagTime)
	}
}

// Collect implements prometheus.Collector.
func (c partitionCollector) Collect(out chan<- prometheus.Metric) {
	s := c.see()
	gauge := func(desc *prometheus.Desc, v float64, labels ...string) {
		out <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, v, labels...)
	}
	for role, n := range s.roles {
		gauge(hostedDesc, float64(n), role.String())
	}
	gauge(offlineReplicasDesc, float64(s.offline))
	gauge(underReplicatedDesc, float64(s.underReplicated))
	gauge(underMinISRDesc, float64(s.underMinISR))
	gauge(atMinISRDesc, float64(s.atMinISR))
	gauge(atSizeLimitDesc, float64(s.atSizeLimit))
	gauge(reassigningDesc, float64(s.moving))
	gauge(isrChangesDesc, float64(s.changes))
	gauge(isrChangeDesc, s.oldestChange.Seconds())
	gauge(followerMaxLagDesc, float64(s.followerMaxLag))
	gauge(stallDesc, s.stall.Seconds())
	gauge(producerIDsDesc, float64(s.producerIDs))
	gauge(logBytesDesc, float64(s.bytes))
	gauge(logSegmentsDesc, float64(s.segments))
	gauge(assignmentsDesc, float64(s.assignmentsWaiting))
	for id, f := range s.followers {
		follower := strconv.Itoa(int(id))
		gauge(outOfSyncDesc, float64(f.outOfSync), follower)
		gauge(lagRecordsDesc, float64(f.lagRecords), follower)
		gauge(lagSecondsDesc, f.lag.Seconds(), follower)
	}
}
