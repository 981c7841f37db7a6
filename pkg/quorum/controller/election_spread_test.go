package controller

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/testkit/imagetest"
)

func askToBeFenced(r *kmsg.BrokerHeartbeatRequest) { r.WantFence = true }

// sameOrder creates a topic of 120 partitions on 3 brokers in which each leader has a single order of followers.
func (h *harness) sameOrder(topic string) {
	h.create(topic, slices.Repeat([][]int32{{1, 2, 3}, {2, 3, 1}, {3, 1, 2}}, 40)...)
}

func TestLeadershipsOfADepartingBrokerAreSpreadWhateverTheReplicaOrder(t *testing.T) {
	for name, edit := range map[string]func(*kmsg.BrokerHeartbeatRequest){
		"fenced": askToBeFenced, "slow": SaySlow, "shutting down": shutdown,
	} {
		for _, maxRecords := range []int{150, 10_000} {
			t.Run(fmt.Sprintf("%s/%d records per decision", name, maxRecords), func(t *testing.T) {
				cfg := testConfig()
				cfg.MaxRecords = maxRecords
				h, topics := newHarness(t, cfg), []string{"a", "b", "c"}
				h.start(1, 2, 3)
				for _, topic := range topics {
					h.sameOrder(topic)
				}
				for range 2 {
					h.heartbeat(1, edit)
					h.tick()
				}
				for _, topic := range topics {
					if leaders, _ := h.assigned(3, topic); !slices.Equal(leaders, []int{0, 60, 60}) {
						t.Errorf("topic %s has the leaders %v", topic, leaders)
					}
				}
			})
		}
	}
}

func TestFailoverCountsPartitionsWithoutAChoice(t *testing.T) {
	h := newHarness(t, testConfig())
	h.start(1, 2, 3)
	h.create("free", slices.Repeat([][]int32{{1, 2, 3}}, 10)...)
	h.create("bound", []int32{1, 2}, []int32{1, 2}, []int32{2, 3}, []int32{2, 3})
	h.heartbeat(1, askToBeFenced)
	if leaders, _ := h.assigned(3, "free", "bound"); !slices.Equal(leaders, []int{0, 7, 7}) {
		t.Errorf("the leaders are %v", leaders)
	}
}

func TestFailoverAvoidsASlowBrokerThatLeadsNothing(t *testing.T) {
	h := newHarness(t, testConfig())
	h.start(1, 2, 3)
	h.sameOrder("t")
	h.heartbeat(2, SaySlow)
	h.heartbeat(1, askToBeFenced)
	if leaders, _ := h.assigned(3, "t"); !slices.Equal(leaders, []int{0, 0, 120}) {
		t.Errorf("the leaders are %v", leaders)
	}
}

func TestFailoverReturnsLeadershipToThePreferredReplica(t *testing.T) {
	h := newHarness(t, testConfig())
	h.start(1, 2, 3)
	h.create("t", []int32{1, 2, 3})
	h.create("sole", []int32{1}, []int32{1})
	h.heartbeat(1, SaySlow)
	h.run(2*h.c.cfg.SessionTimeout, 1, 2, 3)
	h.heartbeat(2, askToBeFenced)
	h.want("t", 0, "leader 1 le 2 pe 2 isr [1 3]")
}

func TestFailoverLeavesRoomForThePartitionsOfARestartedBroker(t *testing.T) {
	cfg := testConfig()
	cfg.BalanceInterval = balanceDelay
	h := newHarness(t, cfg)
	h.start(1, 2, 3, 4)
	h.create("own", slices.Repeat([][]int32{{2, 4}, {3, 4}}, 10)...)
	h.create("t", slices.Repeat([][]int32{{1, 2, 3}}, 10)...)
	h.heartbeat(2, SaySlow) // Broker 2 is now in sync and leads nothing, as after a restart.
	h.run(2*h.c.cfg.SessionTimeout, 1, 2, 3, 4)
	h.heartbeat(1, askToBeFenced)
	if leaders, _ := h.assigned(4, "t"); !slices.Equal(leaders, []int{0, 5, 5, 0}) {
		t.Errorf("the leaders are %v", leaders)
	}
}

func BenchmarkHeirs(b *testing.B) {
	for _, shape := range imagetest.Shapes {
		image, err := shape.Image()
		if err != nil {
			b.Fatal(err)
		}
		s := newHarness(b, testConfig()).c.begun(image)
		partitions := s.inSyncOn(imagetest.BrokerID(0))
		b.Run(shape.String(), func(b *testing.B) {
			for b.Loop() {
				s.heirs(imagetest.BrokerID(0), partitions)
			}
		})
	}
}
