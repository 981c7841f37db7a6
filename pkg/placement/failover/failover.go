// Package failover chooses new leaders for the partitions of a failed broker, so that the survivors' leader counts are
// as even as the candidates allow. The controller elects with it, and the rebalancer predicts those elections. It is
// pure and deterministic. An int that stands for a broker is an index into the leader counts.
package failover

import "slices"

// Orphan is a partition that needs a new leader.
type Orphan struct {
	// Candidates has at least 1 broker. Ties go to the first.
	Candidates []int
	// Leader is the result.
	Leader int
}

// Topic has the orphans of a topic, and how many of its other partitions each broker leads.
type Topic struct {
	Leaders []int
	Orphans []Orphan
}

// Elect sets the leader of every orphan, and adds it to leaders and to the counts of its topic. No other choice gives
// leaders a lower maximum or a higher minimum. Within that constraint, it tries to keep each topic even.
func Elect(leaders []int, topics []Topic) {
	var all []seat
	for _, topic := range topics {
		seats := make([]seat, len(topic.Orphans))
		for i := range topic.Orphans {
			o := &topic.Orphans[i]
			o.Leader = o.Candidates[0]
			for _, b := range o.Candidates {
				if gap := topic.Leaders[o.Leader] - topic.Leaders[b]; gap > 0 || gap == 0 && leaders[b] < leaders[o.Leader] {
					o.Leader = b
				}
			}
			topic.Leaders[o.Leader]++
			leaders[o.Leader]++
			seats[i] = seat{o, topic.Leaders, leaders}
		}
		level(topic.Leaders, seats)
		all = append(all, seats...)
	}
	level(leaders, all)
}

// Spread is Elect for orphans whose topics do not matter.
func Spread(leaders []int, orphans []Orphan) {
	Elect(leaders, []Topic{{slices.Clone(leaders), orphans}})
}

// seat is an orphan with the counts that include it.
type seat struct {
	*Orphan
	inTopic, inCluster []int
}

func (s seat) move(to int) {
	s.inTopic[s.Leader]--
	s.inCluster[s.Leader]--
	s.Leader = to
	s.inTopic[to]++
	s.inCluster[to]++
}
