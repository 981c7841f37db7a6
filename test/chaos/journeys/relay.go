package journeys

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// hasRelay is false for a journey that begins on an earlier release.
func (j *journey) hasRelay() bool { return !j.oldRelease && j.newBin == "" }

// carriesBallast selects topics that neither compaction nor size retention shortens.
func carriesBallast(p *partition) bool { return p.name == "plain" || p.name == "tiered" }

// switchRelay turns the relay on or off for half of the model's topics. applyRelay follows every step.
func (j *journey) switchRelay() {
	for _, p := range j.where(isFirst) {
		p.relayed = p.relayed != (j.random.IntN(2) == 0)
	}
	pick(j.random, j.where(carriesBallast)).relayed = true
	j.write()
	j.primary.relayShown = false
}

// misrelayed returns a partition of each topic whose config in a site differs from the model.
func (j *journey) misrelayed(s *site) (differing []*partition) {
	var names []string
	for _, p := range j.where(isFirst) {
		names = append(names, p.name)
	}
	j.await("the topic configs of "+s.set.Name, func(ctx context.Context) error {
		results, err := s.admin.DescribeTopicConfigs(ctx, names...)
		differing = j.where(func(p *partition) bool {
			result, missing := results.On(p.name, nil)
			err = cmp.Or(err, missing, result.Err)
			return isFirst(p) && p.relayed != slices.ContainsFunc(result.Configs, func(c kadm.Config) bool {
				return c.Key == topicconfig.RelayEnable && c.MaybeValue() == "true"
			})
		})
		return err
	})
	return differing
}

// checkRelayRestored requires that the restore of a cluster has kept each topic's choice.
func (j *journey) checkRelayRestored() {
	if !j.hasRelay() {
		return
	}
	differing := j.misrelayed(j.primary)
	must(expect(len(differing) == 0, "the restore has changed %s of %v", topicconfig.RelayEnable, differing))
}

// applyRelay configures the topics of every copy as in the model, because a Mirror does not copy that config. It then shows
// that a new or reconfigured primary relays.
func (j *journey) applyRelay() {
	if !j.hasRelay() {
		return
	}
	for _, s := range j.copies() {
		for _, p := range j.misrelayed(s) {
			s.configure(p, topicconfig.RelayEnable, strconv.FormatBool(p.relayed))
		}
	}
	if s := j.primary; !s.relayShown && s.canRelay() {
		j.writeThroughBucket()
		s.relayShown = true
	}
}

// canRelay is false if the site fsyncs, or if the scheduler has put both brokers into 1 zone.
func (s *site) canRelay() bool {
	if s.set.Spec.Rack == nil {
		return false
	}
	zones := map[string]bool{}
	for _, b := range value(s.admin.ListBrokers(s.ctx)) {
		must(expect(b.Rack != nil, "broker %d of %s has no rack", b.NodeID, s.set.Name))
		zones[*b.Rack] = true
	}
	return len(zones) == brokers
}

// writeThroughBucket adds records to the relayed topics, with ballast that fills a round, until a follower has downloaded some.
func (j *journey) writeThroughBucket() {
	s := j.primary
	carriers := j.where(func(p *partition) bool { return p.relayed && carriesBallast(p) })
	carrier, before := pick(j.random, carriers), s.relayedBytes()
	var bytes int64
	// The limit is shorter than the journey's patience, because each attempt enlarges the model.
	err := wait.Poll{Within: 40 * time.Second, Every: time.Second, Exited: j.Done()}.Until(j.ctx, func(context.Context) error {
		b := j.newBatch("relayed", j.where(func(p *partition) bool { return p.relayed && !p.transactional }))
		b[carrier] = append(b[carrier], j.ballast(carrier)[carrier]...)
		j.produce(b)
		bytes = s.relayedBytes() - before
		return expect(bytes > 0, "%s replicates %s directly", s.set.Name, carrier)
	})
	must(err)
	j.relayedTotal.Add(bytes)
	j.say("  %s relayed %d bytes through the bucket", s.set.Name, bytes)
}

func (s *site) relayedBytes() (total int64) {
	for id := range brokers {
		s.await("the metrics of "+s.pod(id), func(ctx context.Context) error {
			bytes, err := s.RelayedBytes(ctx, s.namespace, s.pod(id))
			total += bytes
			return err
		})
	}
	return total
}
