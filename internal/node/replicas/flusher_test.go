package replicas

import (
	"math"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

func TestFlushPolicyOfTopicConfigs(t *testing.T) {
	const never = math.MaxInt64
	for _, x := range []struct {
		messages, ms int64
		want         exec.FlushPolicy
	}{
		{never, never, exec.FlushPolicy{}},
		{1, never, exec.FlushPolicy{Always: true}},
		{1, 0, exec.FlushPolicy{Always: true, After: 1}},
		{1000, never, exec.FlushPolicy{Records: 1000}},
		{never, 250, exec.FlushPolicy{After: 250 * time.Millisecond}},
		{never, never - 1, exec.FlushPolicy{}},
	} {
		if got := flushPolicy(topicconfig.Values{FlushMessages: x.messages, FlushMs: x.ms}); got != x.want {
			t.Errorf("flush.messages=%d flush.ms=%d: %+v, want %+v", x.messages, x.ms, got, x.want)
		}
	}
	if flushPolicyOf(t, false) || !flushPolicyOf(t, true) {
		t.Error("defaults.flush decides where a topic says nothing")
	}
}

func flushPolicyOf(t *testing.T, always bool) bool {
	t.Helper()
	values, err := config.TopicDefaults(1, always).Values(topicconfig.Set{})
	if err != nil {
		t.Fatal(err)
	}
	return flushPolicy(values).Always
}
