package wire

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestErrorCodeIsFoundAtAnyDepth(t *testing.T) {
	commit := func(code int16) kmsg.Response {
		return &kmsg.OffsetCommitResponse{Topics: []kmsg.OffsetCommitResponseTopic{{}, {Partitions: []kmsg.OffsetCommitResponseTopicPartition{{}, {ErrorCode: code}}}}}
	}
	if !hasErrorCode(commit(3)) || !hasErrorCode(&kmsg.HeartbeatResponse{ErrorCode: 27}) || hasErrorCode(commit(0)) {
		t.Error("an error code was missed or invented")
	}
	for key := range int16(kmsg.MaxKey + 1) {
		if resp := kmsg.ResponseForKey(key); resp != nil && hasErrorCode(resp) {
			t.Errorf("an empty response to %s has an error", kmsg.NameForKey(key))
		}
	}
}
