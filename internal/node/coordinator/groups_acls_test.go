package coordinator

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestRegexIsMatchedAgainWhenACLsChange(t *testing.T) {
	withRig(t, func(r *rig) {
		req := &kmsg.ConsumerGroupHeartbeatRequest{
			Version: 1, Group: "g", MemberID: "m", RebalanceTimeoutMillis: 1000, SubscribedTopicRegex: new(".*"),
			Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
		}
		expectAssigned := func(permitted bool, want int) {
			t.Helper()
			responses := make(chan *kmsg.ConsumerGroupHeartbeatResponse, 1)
			client := group.Client{CanDescribe: func(string) bool { return permitted }}
			if code := r.groups.Do("g", func(s *group.Shard, now group.Time) {
				s.ConsumerGroupHeartbeat(now, client, req, func(resp *kmsg.ConsumerGroupHeartbeatResponse, _ *kerr.Error) { responses <- resp })
			}); code != nil {
				r.t.Fatal(code)
			}
			resp := <-responses
			if resp == nil || resp.Assignment == nil || len(resp.Assignment.Topics) != want {
				r.t.Fatalf("got %+v, want %d topics", resp, want)
			}
			req.MemberEpoch = resp.MemberEpoch
		}
		expectAssigned(false, 0)
		r.apply(&metadata.AccessControlEntryRecord{ID: ident.UUID{3}})
		expectAssigned(true, 1)
		r.apply(&metadata.RemoveAccessControlEntryRecord{ID: ident.UUID{3}})
		expectAssigned(false, 0)
	})
}
