package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/kafka/clientzone"
	"github.com/highwater-io/highwater/test/nodes"
)

const zonesSuffix = "-zones"

// zoneReads is where a consumer without a rack reads once a map places it in a zone.
type zoneReads int

const (
	followsRedirects zoneReads = iota + 1
	staysOnLeaders
)

func zoneOf(broker int32) string { return fmt.Sprint("zone-", broker) }

// zoneTrial is a group with 1 member, in a cluster in which each broker has its own zone and leads 1 partition.
type zoneTrial struct {
	*quickStart
	home int32 // the broker in the member's zone
}

func (c client) runZones(t *trial) {
	z := &zoneTrial{quickStart: &quickStart{trial: t, client: c, topic: t.name + "-topic", group: t.name + "-group"}}
	step := func(name string, actions ...func() error) {
		t.step(name, func() error {
			if t.isKafka {
				return errNotApplicable
			}
			return inOrder(actions...)
		})
	}
	step("subscribe", z.identify, func() error { return z.createTopic(z.topic) }, z.feed, z.subscribe, z.commit)
	step("map", z.moveToNextZone, z.awaitExpectedBrokers)
	step("change the map", z.moveToNextZone, z.awaitExpectedBrokers)
	step("remove the map", func() error { return z.setMap(kadm.AlterConfig{Op: kadm.DeleteConfig}) }, z.awaitLeaders)
	step("kill the follower", z.moveToNextZone, z.awaitExpectedBrokers, func() error {
		return z.withoutBroker(z.home, func() error { return inOrder(z.feed, z.awaitRecords) })
	})
}

// feed writes 1 record to each partition.
func (z *zoneTrial) feed() error { return z.write(z.ctx, z.topic, z.next(partitions)) }

func (z *zoneTrial) setMap(change kadm.AlterConfig) error {
	change.Name = brokerconfig.ClientZones
	altered, err := z.admin.AlterBrokerConfigs(z.ctx, []kadm.AlterConfig{change})
	if err != nil {
		return err
	}
	return altered[0].Err
}

// moveToNextZone skips the zone of the group's coordinator, whose failover the quick start tests.
func (z *zoneTrial) moveToNextZone() error {
	coordinator := z.admin.FindGroupCoordinators(z.ctx, z.group)[z.group]
	for previous := z.home; z.home == previous || z.home == coordinator.NodeID; {
		z.home = z.home%int32(len(z.brokers)) + 1
	}
	return errors.Join(coordinator.Err, z.setMap(kadm.AlterConfig{Value: new(clientzone.Entry("127.0.0.0/8", zoneOf(z.home)))}))
}

func (z *zoneTrial) awaitExpectedBrokers() error {
	if z.client.zones == followsRedirects {
		return z.awaitServedBy("the member to read only from its zone", func(sending map[int32]bool) bool { return len(sending) == 1 && sending[z.home] })
	}
	redirectsDue := time.Now().Add(2 * clientzone.MinStay)
	return z.awaitServedBy("the member to stay on the leaders", func(sending map[int32]bool) bool {
		return len(sending) == partitions && time.Now().After(redirectsDue)
	})
}

func (z *zoneTrial) awaitLeaders() error {
	return z.awaitServedBy("the member to read from the leaders", func(sending map[int32]bool) bool { return len(sending) == partitions })
}

// awaitServedBy feeds the member until the brokers that have sent it a round of records are the expected ones. Every round
// must arrive within maxRoundDelay.
func (z *zoneTrial) awaitServedBy(what string, expected func(sending map[int32]bool) bool) error {
	const maxRoundDelay = 15 * time.Second
	for deadline := time.Now().Add(patience); time.Now().Before(deadline); {
		began := time.Now()
		before, err1 := z.sentBytes(z.ctx)
		err2 := inOrder(z.feed, z.awaitRecords)
		after, err3 := z.sentBytes(z.ctx)
		if err := errors.Join(err1, err2, err3); err != nil {
			return err
		}
		if delay := time.Since(began); delay > maxRoundDelay {
			return fmt.Errorf("waiting for %s: it stalled for %s", what, delay.Round(time.Second))
		}
		sending := map[int32]bool{}
		for id := range after {
			if after[id] > before[id] {
				sending[id] = true
			}
		}
		if expected(sending) {
			return containsExactly(z.received(), numbers(0, z.produced))
		}
	}
	return fmt.Errorf("timed out waiting for %s", what)
}

// sentBytes returns what each broker has sent to consumers.
func (z *zoneTrial) sentBytes(ctx context.Context) (_ map[int32]float64, err error) {
	sent := map[int32]float64{}
	for id, b := range z.brokers {
		if sent[id], err = b.(*nodes.Node).Metric(ctx, "highwater_consumer_sent_bytes_total"); err != nil {
			return nil, err
		}
	}
	return sent, nil
}
