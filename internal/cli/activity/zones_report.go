package activity

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/pkg/kafka/activity"
	"github.com/highwater-io/highwater/pkg/kafka/topicname"
	"github.com/highwater-io/highwater/pkg/relay"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// Change is something that a user can do to keep bytes within a zone.
type Change string

// The changes.
const (
	FollowerReads Change = "follower-reads"
	LocalLeaders  Change = "local-leaders"
	AddReplica    Change = "add-replica"
	MoveClient    Change = "move-client"
	Relay         Change = "relay"
)

var remedies = map[Change]string{
	FollowerReads: "Consumers read from another zone although theirs has an in-sync replica. Set client.rack to their zone (KIP-392), " +
		"or upgrade to a client that brokers redirect without it.",
	LocalLeaders: "Producers write to leaders in other zones. For records without a key, set client.rack and partitioner.rack.aware=true (KIP-1123).",
	AddReplica: "The consumers' zone has no in-sync replica. Rebalance, or raise the replication factor; " +
		"a further replica adds the topic's write rate to the replication.",
	MoveClient: "The clients' zone has no broker. Move them to one that has, or correct its name in spec.rack.clientZones.",
	Relay: "Leaders send records to followers in other zones. Set the topic config " + topicconfig.RelayEnable + "=true to send them " +
		"through the bucket, which adds about 300 ms to acks=all. Their producers then need linger.ms=100 and a batch.size to match. " +
		"The saving assumes that all these topics do. If the config is set, check those and the Relaying condition.",
}

// Saving is the most that a Change saves.
type Saving struct {
	Change Change  `json:"change"`
	Bytes  float64 `json:"bytesPerSecond"`
	Cost   float64 `json:"costPerMonth,omitempty"`
	// Remedy is set only in the total.
	Remedy string `json:"remedy,omitempty"`
}

// ZoneLoad divides the bytes of records by whether they cross zones.
type ZoneLoad struct {
	// Produce, Replication and Consume cross zones.
	Produce     float64 `json:"produceBytesPerSecond"`
	Replication float64 `json:"replicationBytesPerSecond"`
	Consume     float64 `json:"consumeBytesPerSecond"`
	// Local has the bytes that stay in a zone, or are relayed through the bucket.
	Local float64 `json:"localBytesPerSecond"`
	// Unknown has the bytes of clients and brokers without a known zone. No cost or saving includes them.
	Unknown float64 `json:"unknownBytesPerSecond"`
	// Cost is that of 30 days at these rates.
	Cost float64 `json:"costPerMonth,omitempty"`
	// Savings has the largest first.
	Savings []Saving `json:"savings,omitempty"`
}

// Crossing returns the bytes per second that are known to cross zones.
func (z *ZoneLoad) Crossing() float64 { return z.Produce + z.Replication + z.Consume }

// Weight is what rows are sorted by. It includes the bytes that may cross zones.
func (z *ZoneLoad) Weight() float64 { return z.Crossing() + z.Unknown }

// add counts an entry. If it is one of replication, its bytes went to followers instead of consumers.
func (z *ZoneLoad) add(c *activity.Counters, seconds float64, replication bool) {
	in, out := &c.PathsIn, &c.PathsOut
	rate := func(bytes int64) float64 { return float64(bytes) / seconds }
	z.Produce += rate(in.Crossed())
	if replication {
		z.Replication += rate(out.Crossed())
	} else {
		z.Consume += rate(out.Crossed())
	}
	z.Local += rate(in.Local + out.Local + out.Relayed)
	z.Unknown += rate(c.BytesIn - in.Crossed() - in.Local + c.BytesOut - out.Crossed() - out.Local - out.Relayed)
	z.save(FollowerReads, rate(out.Avoidable))
	z.save(LocalLeaders, rate(in.Avoidable))
	z.save(AddReplica, rate(out.NoReplica))
	z.save(MoveClient, rate(in.NoBroker+out.NoBroker))
}

func (z *ZoneLoad) save(change Change, bytes float64) {
	if i := slices.IndexFunc(z.Savings, func(s Saving) bool { return s.Change == change }); i >= 0 {
		z.Savings[i].Bytes += bytes
	} else if bytes > 0 {
		z.Savings = append(z.Savings, Saving{Change: change, Bytes: bytes})
	}
}

// finish applies a price, and sorts the savings.
func (z *ZoneLoad) finish(price Price) {
	z.Cost = price.perMonth(z.Crossing())
	for i := range z.Savings {
		z.Savings[i].Cost = price.perMonth(z.Savings[i].Bytes)
	}
	slices.SortFunc(z.Savings, func(a, b Saving) int { return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.Change, b.Change)) })
}

// CollectZones is CollectTop with the Zones of the report and of each row, and without the rows that have no records.
func CollectZones(ctx context.Context, client *kgo.Client, by Subject, price Price) (*Top, error) {
	top, sources, err := collect(ctx, client, by)
	if err != nil {
		return nil, err
	}
	var replicated map[int32]activity.Load
	if by != Groups { // Its rows have no writes either.
		var problems []string
		if replicated, problems, err = queryLoads(ctx, client, activity.ByReplicatedTopic); err != nil {
			return nil, err
		}
		top.Problems = append(top.Problems, slices.DeleteFunc(problems, func(p string) bool { return slices.Contains(top.Problems, p) })...)
	}
	top.addZones(sources, replicated, price)
	return top, nil
}

// relayShare returns the part of a leader's direct replication that the relay would save. Its requests cost about as much as the
// rate at which it starts with 2 followers.
func relayShare(load *activity.Load) float64 {
	var bytes int64
	for _, e := range load.Entries {
		bytes += e.PathsOut.Crossed() + e.PathsOut.Relayed
	}
	breakEven := float64(relay.MinRoundBytes(2)) / relay.Interval.Seconds() * secondsOf(load.Duration)
	return 1 - breakEven/max(float64(bytes), breakEven)
}

// addZones sets the rows and the total.
func (top *Top) addZones(clients sources, replicated map[int32]activity.Load, price Price) {
	top.Zones, top.Price = &ZoneLoad{}, price
	byName := map[Name]*Row{}
	add := func(name Name, load *activity.Load, c *activity.Counters, replication bool) {
		if c.BytesIn+c.BytesOut == 0 {
			return
		}
		if byName[name] == nil {
			byName[name] = &Row{Name: name, Zones: &ZoneLoad{}}
		}
		row := byName[name]
		if !replication {
			row.add(c, load.Duration)
		}
		row.Zones.add(c, secondsOf(load.Duration), replication)
		top.Zones.add(c, secondsOf(load.Duration), replication)
	}
	for id, load := range clients.loads {
		for _, e := range load.Entries {
			add(nameOf(top.By, id, e.Key, clients.members), &load, &e.Counters, false)
		}
	}
	for id, load := range replicated {
		share := relayShare(&load)
		for _, e := range load.Entries {
			name := Name{Followers: true} // No client sends these bytes.
			if top.By == Topics || top.By == Brokers {
				name = nameOf(top.By, id, e.Key, nil)
			}
			add(name, &load, &e.Counters, true)
			if saved := share * float64(e.PathsOut.Crossed()) / secondsOf(load.Duration); saved > 0 && !topicname.IsInternal(e.Topic) {
				byName[name].Zones.save(Relay, saved)
				top.Zones.save(Relay, saved)
			}
		}
	}
	top.Zones.finish(price)
	for i := range top.Zones.Savings {
		top.Zones.Savings[i].Remedy = remedies[top.Zones.Savings[i].Change]
	}
	for row := range maps.Values(byName) {
		row.Zones.finish(price)
	}
	top.Rows = sorted(top.By, byName)
}
