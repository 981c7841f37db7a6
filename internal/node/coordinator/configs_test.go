package coordinator

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func clusterConfig(name, value string) metadata.Record {
	return &metadata.ConfigRecord{ResourceType: metadata.ResourceBroker, Name: name, Value: &value}
}

// heartbeat sends that of member "m", which joins at epoch 0.
func (r *rig) heartbeat(id string, epoch int32) *kmsg.ConsumerGroupHeartbeatResponse {
	r.t.Helper()
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Version, req.Group, req.MemberID, req.MemberEpoch = 1, id, "m", epoch
	if epoch == 0 {
		req.RebalanceTimeoutMillis, req.SubscribedTopicNames, req.Topics = 300_000, []string{group.OffsetsTopic}, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	}
	responses := make(chan *kmsg.ConsumerGroupHeartbeatResponse, 1)
	if code := r.groups.Do(id, func(s *group.Shard, now group.Time) {
		s.ConsumerGroupHeartbeat(now, group.Client{}, req, func(resp *kmsg.ConsumerGroupHeartbeatResponse, code *kerr.Error) {
			if code != nil {
				resp = &kmsg.ConsumerGroupHeartbeatResponse{ErrorCode: code.Code}
			}
			responses <- resp
		})
	}); code != nil {
		r.t.Fatal(code)
	}
	return <-responses
}

func TestTimingWithoutConfigsIsTheDefault(t *testing.T) {
	if got := group.Timing(brokerconfig.GroupsIn(metadata.Empty()).Timing()); got != group.DefaultTiming() || brokerconfig.MaxGroupNameBytes != group.MaxIDBytes {
		t.Errorf("got %+v, want %+v and the same limit on names", got, group.DefaultTiming())
	}
}

func TestGroupKeepsItsOwnSessionTimeoutAcrossAFailover(t *testing.T) {
	withRig(t, func(r *rig) {
		r.apply(clusterConfig("group.consumer.heartbeat.interval.ms", "7000"),
			&metadata.ConfigRecord{ResourceType: metadata.ResourceGroup, ResourceName: "slow", Name: "consumer.session.timeout.ms", Value: new("60000")})
		slow, other := r.heartbeat("slow", 0), r.heartbeat("other", 0)
		if slow.HeartbeatIntervalMillis != 7000 || other.HeartbeatIntervalMillis != 7000 {
			t.Errorf("the intervals are %d and %d, want 7000", slow.HeartbeatIntervalMillis, other.HeartbeatIntervalMillis)
		}
		r.lead(1, 1)
		r.lead(0, 2)
		wait(59 * time.Second)
		if kept, expired := r.heartbeat("slow", slow.MemberEpoch).ErrorCode, r.heartbeat("other", other.MemberEpoch).ErrorCode; kept != 0 || expired != kerr.UnknownMemberID.Code {
			t.Errorf("after 59 s, the codes are %d with the config and %d without", kept, expired)
		}
		wait(61 * time.Second)
		if code := r.heartbeat("slow", slow.MemberEpoch).ErrorCode; code != kerr.UnknownMemberID.Code {
			t.Errorf("after 61 s, the code is %d", code)
		}
	})
}

func TestIdleCoordinatorAppliesALongerOffsetRetention(t *testing.T) {
	const day = 24 * time.Hour
	withRig(t, func(r *rig) {
		r.expect(r.commit(1), nil)
		r.apply(clusterConfig(brokerconfig.OffsetsRetention, "14400"))
		wait(9 * day)
		r.expectOffset(1)
		wait(2 * day)
		r.groups.Each(func(s *group.Shard) {
			if left := s.Summaries(); len(left) > 0 {
				t.Errorf("after 11 days, %+v is left", left)
			}
		})
	})
}

func TestOffsetsDoNotAgeWhileTheirTopicIsPaused(t *testing.T) {
	const day = 24 * time.Hour
	withRig(t, func(r *rig) {
		r.expect(r.commit(60), nil)
		pausedAt := time.Now().Add(2 * day)
		r.apply(marks.Pauses{{FromMs: pausedAt.UnixMilli(), ToMs: pausedAt.Add(10 * day).UnixMilli()}}.Records(offsetsID)...)
		r.lead(1, 1)
		wait(12 * day)
		r.lead(0, 2)
		wait(5*day - time.Hour)
		r.expectOffset(60)
		wait(2 * time.Hour)
		r.groups.Each(func(s *group.Shard) {
			if left := s.Summaries(); len(left) > 0 {
				t.Errorf("after 7 days outside the pause, %+v is left", left)
			}
		})
	})
}
