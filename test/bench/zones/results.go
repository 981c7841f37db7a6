package zones

import (
	"fmt"
	"math"
	"time"

	"github.com/highwater-io/highwater/internal/testkit/benchmark"
)

// AWS's list prices in us-east-1, in dollars. A byte between zones is charged on both sides.
const (
	bytePrice  = 0.02 / 1e9
	writePrice = 5 / 1e6
	readPrice  = 0.40 / 1e6

	month = 30 * 24 * time.Hour
)

// results has a zero sample for a system that was not measured.
type results struct {
	peer                   string
	kafka, direct, relayed sample
	faults                 []faultSample
	otherTopic             []float64 // see compareOtherTopic
}

func (s sample) monthly(dollars float64) float64 {
	return dollars * month.Seconds() / s.elapsed.Seconds()
}

func (s sample) replicationCost() float64 {
	return s.monthly(float64(s.replicated)*bytePrice + float64(s.writes)*writePrice + float64(s.reads)*readPrice)
}

func (s sample) cost() float64 {
	return s.replicationCost() + s.monthly(float64(s.produced+s.consumed)*bytePrice)
}

func (s sample) perSecond(count int64) float64 { return float64(count) / s.elapsed.Seconds() }

func (s sample) megabytes(bytes int64) string {
	return fmt.Sprintf("%.1f MB/s", s.perSecond(bytes)/1e6)
}

func quantiles(durations []time.Duration) string {
	return fmt.Sprintf("%d, %d ms", benchmark.Quantile(durations, 0.5).Milliseconds(), benchmark.Quantile(durations, 0.99).Milliseconds())
}

func (r results) tables() string {
	costs := benchmark.Table{Columns: []string{
		"Measurement", "Between zones: producing", "Between zones: replication", "Between zones: consuming",
		"The brokers' own count, relative to those", "Uploads and listings, downloads", "Replication for a month", "Total for a month",
		"Produce request: p50, p99", "Until a record is acknowledged: p50, p99", "Until a consumer has it: p50, p99", "CPU of 3 brokers",
	}}
	for _, column := range []struct {
		name string
		sample
	}{{"Kafka", r.kafka}, {"Highwater", r.direct}, {"Highwater, relayed", r.relayed}} {
		s, reported := column.sample, ""
		if s.elapsed == 0 {
			continue
		}
		if s.reported > 0 {
			reported = fmt.Sprintf("%.3f", float64(s.reported)/float64(s.crossed()))
		}
		costs.Add(column.name, s.megabytes(s.produced), s.megabytes(s.replicated), s.megabytes(s.consumed), reported,
			fmt.Sprintf("%.1f, %.1f/s", s.perSecond(s.writes), s.perSecond(s.reads)),
			fmt.Sprintf("$%.0f", s.replicationCost()), fmt.Sprintf("$%.0f", s.cost()), quantiles(s.requests), quantiles(s.acks), quantiles(s.endToEnd),
			fmt.Sprintf("%.2f cores", s.cpu.Seconds()/s.elapsed.Seconds()))
	}
	other := benchmark.SpreadOf(r.otherTopic)
	text := costs.Turned().String() + fmt.Sprintf("With the relay, a producer that writes one record at a time to another topic has %.2f times (%.2f–%.2f) its rate.\n\n",
		other.Median, other.Min, other.Max)
	if r.peer != "" {
		text = r.peer + "\n\n" + text
	}
	if len(r.faults) == 0 {
		return text
	}
	faults := benchmark.Table{Columns: []string{"The store", "Longest gap in acknowledgements", "`acks=all`: p50, p99", "ISR shrinks"}}
	for _, f := range r.faults {
		faults.Add(f.name, fmt.Sprintf("%.1f s", f.longestGap.Seconds()), quantiles(f.acks), fmt.Sprint(f.isrShrinks))
	}
	return text + faults.String()
}

func (r results) failures() (f benchmark.Failures) {
	share := r.relayed.replicationCost() / r.direct.replicationCost()
	f.Check(share <= 0.15, "relayed replication costs %.0f%% of direct, over 15%%", 100*share)
	if r.kafka.elapsed > 0 {
		share := r.relayed.cost() / r.kafka.cost()
		f.Check(share <= 0.5, "the total is %.0f%% of Kafka's, over 50%%", 100*share)
	}
	p99 := benchmark.Quantile(r.relayed.acks, 0.99)
	f.Check(p99 <= time.Second, "the relayed p99 of acks=all is %v, over 1s", p99)
	loss := 1 - benchmark.Median(r.otherTopic)
	f.Check(loss < 0.05, "the relay costs another topic %.0f%% of its throughput", 100*loss)
	for _, s := range []sample{r.direct, r.relayed} {
		deviation := float64(s.reported)/float64(s.crossed()) - 1
		f.Check(math.Abs(deviation) <= 0.05, "the brokers' count of the bytes between zones is off by %.0f%%", 100*deviation)
	}
	for _, s := range r.faults {
		f.Check(s.isrShrinks == 0, "%d replicas left an ISR while the store %s", s.isrShrinks, s.name)
		f.Check(s.longestGap < 3*time.Second, "producers stalled for %v while the store %s", s.longestGap, s.name)
	}
	return f
}
