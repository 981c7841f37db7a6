package node

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestRunningNodeTakesChangedConfiguration(t *testing.T) {
	file := filepath.Join(t.TempDir(), "node.yaml")
	write := func(text string) {
		t.Helper()
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	l := &reloader{file: file, logger: slog.New(slog.DiscardHandler), live: config.NewLive(SharedConfig{Snapshots: Snapshots{MaxNewBytes: 5}}.settings())}
	want := func(when string, bytes int64, interval time.Duration, copies int64) {
		t.Helper()
		l.reload()
		if now := l.live.Snapshots(); now.MaxNewBytes != bytes || now.MaxInterval != interval || now.RetentionBytes != 100<<20 {
			t.Fatalf("%s: %+v", when, now)
		}
		if now := l.live.Current(); now.ReassignmentBytesPerSecond != copies {
			t.Fatalf("%s: %+v", when, now)
		}
	}
	want("no file", 5, time.Hour, 0)
	write("snapshots: {maxNewBytes: 7, maxInterval: 10m}\nreassignment: {maxBytesPerSecond: 1000}\n")
	want("changed", 7, 10*time.Minute, 1000)
	write("snapshots: {maxNewBytes: 8,")
	want("half", 7, 10*time.Minute, 1000)
	write("snapshots: {maxNewBytes: -8}")
	want("negative", 7, 10*time.Minute, 1000)
	write("reassignment: {maxBytesPerSecond: -1}")
	want("negative copies", 7, 10*time.Minute, 1000)
	write("snapshots: {maxBytes: 8}")
	want("unknown", 7, 10*time.Minute, 1000)
	write("defaults: {minInSyncReplicas: 2}\n")
	want("back to the defaults", 20<<20, time.Hour, 0)
}

func TestSlowLeaderDetectionIsTakenFromTheFile(t *testing.T) {
	for value, want := range map[SlowLeaderDetection]string{"": "", "Enabled": "", "Disabled": "", "off": `must be Enabled or Disabled, got "off"`} {
		shared := SharedConfig{Defaults: Defaults{SlowLeaderDetection: value}}
		if err := shared.validateLive(); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", value, err)
		}
		if got := shared.settings().SlowLeaderDetectionDisabled; got != (value == SlowLeaderDetectionDisabled) {
			t.Errorf("%q: disabled is %v", value, got)
		}
	}
}

func TestTopicCreationDefaultsAreReloaded(t *testing.T) {
	file := filepath.Join(t.TempDir(), "node.yaml")
	l := &reloader{file: file, logger: slog.New(slog.DiscardHandler), live: config.NewLive(config.Settings{})}
	enabled := config.Settings{AutoCreateTopics: true, DefaultPartitions: 6, DefaultReplicationFactor: 3}
	for _, step := range []struct {
		text string
		want config.Settings
	}{
		{"defaults: {autoCreateTopics: true, partitions: 6, replicationFactor: 3}", enabled},
		{"defaults: {partitions: -1}", enabled},
		{"defaults: {replicationFactor: -1}", enabled},
		{"defaults: {}", config.Settings{DefaultPartitions: 1, DefaultReplicationFactor: 1}},
	} {
		if err := os.WriteFile(file, []byte(step.text), 0o600); err != nil {
			t.Fatal(err)
		}
		l.reload()
		if got := l.live.Current(); got != step.want {
			t.Errorf("%s: got %+v, want %+v", step.text, got, step.want)
		}
	}
}

func TestGatedBrokersFollowTheirFile(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, nodeapi.GatedBrokersFile)
	l := &reloader{file: filepath.Join(dir, "node.yaml"), logger: slog.New(slog.DiscardHandler), live: config.NewLive(config.Settings{})}
	for _, step := range []struct{ content, want string }{{"", "[]"}, {"[0,2]", "[0 2]"}, {`[1,"x"]`, "[0 2]"}, {"[1]", "[1]"}, {"", "[]"}} {
		err := os.RemoveAll(path)
		if step.content != "" {
			err = os.WriteFile(path, []byte(step.content), 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
		l.reloadGatedBrokers()
		if got := fmt.Sprint(l.live.GatedBrokers()); got != step.want {
			t.Errorf("%q: got %s, want %s", step.content, got, step.want)
		}
	}
}
