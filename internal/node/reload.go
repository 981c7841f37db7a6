package node

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// reloader applies changes of the shared configuration file, which Kubernetes updates in place with its ConfigMap.
type reloader struct {
	file   string // empty disables reloading
	logger *slog.Logger
	live   *config.Live
	read   []byte // the content at the previous check
}

// liveConfigInterval is how often the file is looked at.
const liveConfigInterval = 15 * time.Second

// run reloads the file periodically until ctx ends, and calls reloaded each time.
func (l *reloader) run(ctx context.Context, reloaded func()) {
	if l.file == "" {
		return
	}
	for {
		l.reload()
		l.reloadGatedBrokers()
		reloaded()
		select {
		case <-ctx.Done():
			return
		case <-time.After(liveConfigInterval):
		}
	}
}

// publishThrottle lets the operator wait for a new throttle before it starts reassignments.
func (n *Node) publishThrottle() {
	if n.facts.SetThrottle(n.settings.Current().ReassignmentBytesPerSecond) {
		n.facts.Add(nodeapi.Fact{Kind: nodeapi.ThrottleChanged, Time: n.clock.Wall().UTC(), Replica: n.cfg.NodeID})
	}
}

// reload applies the file's content. Invalid content is logged once and changes nothing.
func (l *reloader) reload() {
	raw, err := os.ReadFile(l.file)
	if err != nil || bytes.Equal(raw, l.read) {
		return // it may be on its way; a node that starts without it says so
	}
	l.read = raw
	shared, err := LoadSharedConfig(l.file)
	if err == nil {
		err = shared.validateLive()
	}
	if err != nil {
		l.logger.Warn("ignoring an invalid configuration change; the previous configuration remains in effect", "error", err)
		return
	}
	before, limitsBefore, settings := l.live.Current(), l.live.Snapshots(), shared.settings()
	l.live.Set(settings)
	if limits := l.live.Snapshots(); limits != limitsBefore {
		l.logger.Info("metadata snapshot limits changed", "maxNewBytes", limits.MaxNewBytes, "maxInterval", limits.MaxInterval,
			"retentionBytes", limits.RetentionBytes, "retentionAge", limits.RetentionAge)
	}
	if settings.SlowLeaderDetectionDisabled != before.SlowLeaderDetectionDisabled {
		l.logger.Info("slow leader detection setting changed", "slowLeaderDetection", shared.Defaults.SlowLeaderDetection)
	}
	if settings.FlushPageCache != before.FlushPageCache {
		l.logger.Info("flush policy changed; a change from or to Always needs a restart", "flush", shared.Defaults.Flush)
	}
	if settings.AutoCreateTopics != before.AutoCreateTopics || settings.DefaultPartitions != before.DefaultPartitions ||
		settings.DefaultReplicationFactor != before.DefaultReplicationFactor {
		l.logger.Info("topic creation defaults changed", "autoCreateTopics", settings.AutoCreateTopics,
			"partitions", settings.DefaultPartitions, "replicationFactor", settings.DefaultReplicationFactor)
	}
	if settings.Transactions != before.Transactions {
		limits := l.live.Transactions()
		l.logger.Info("transaction limits changed", "maxTimeout", limits.MaxTimeout, "idExpiration", limits.IDExpiration)
	}
	if settings.ReassignmentBytesPerSecond != before.ReassignmentBytesPerSecond {
		l.logger.Info("reassignment throttle changed", "maxBytesPerSecond", shared.Reassignment.MaxBytesPerSecond)
	}
}

// reloadGatedBrokers applies nodeapi.GatedBrokersFile. An invalid file changes nothing.
func (l *reloader) reloadGatedBrokers() {
	path := filepath.Join(filepath.Dir(l.file), nodeapi.GatedBrokersFile)
	raw, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		raw, err = os.ReadFile(path) // the kubelet may have replaced the volume's directory during the lookup
	}
	var ids []ident.NodeID
	if err == nil {
		err = json.Unmarshal(raw, &ids)
	}
	switch {
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		l.logger.Warn("failed to read the gated brokers; the previous list remains in effect", "file", path, "error", err)
	case !slices.Equal(ids, l.live.GatedBrokers()):
		l.live.SetGatedBrokers(ids)
		l.logger.Info("gated brokers changed; automatic preferred leader election skips them", "brokers", ids)
	}
}

// validateLive says what is wrong with what may change while a node runs.
func (c SharedConfig) validateLive() error {
	return errors.Join(c.Snapshots.validate(), c.Reassignment.validate(), c.Defaults.SlowLeaderDetection.validate(), c.Defaults.validateCreation(),
		c.Defaults.Flush.validate(), c.Transactions.validate())
}

func (t Transactions) validate() error {
	for _, d := range []Duration{t.MaxTimeout, t.IDExpiration} {
		if ms := time.Duration(d).Milliseconds(); d != 0 && (ms < 1 || ms > math.MaxInt32) {
			return errors.New("transactions.maxTimeout and transactions.idExpiration must be between 1ms and 596h; omit them for the defaults")
		}
	}
	return nil
}

func (d Defaults) validateCreation() error {
	if d.Partitions < 0 || d.ReplicationFactor < 0 {
		return errors.New("defaults.partitions and defaults.replicationFactor must not be negative; omit them for the default of 1")
	}
	return nil
}

func (s Snapshots) validate() error {
	if s.MaxNewBytes < 0 || s.MaxInterval < 0 || s.RetentionBytes < 0 || s.RetentionAge < 0 {
		return errors.New("snapshots: maxNewBytes, maxInterval, retentionBytes and retentionAge must not be negative")
	}
	return nil
}

func (f FlushPolicy) validate() error {
	switch f {
	case "", FlushAuto, FlushPageCache, FlushAlways:
		return nil
	}
	return fmt.Errorf("defaults.flush must be %s, %s or %s, got %q", FlushAuto, FlushPageCache, FlushAlways, string(f))
}

func (d SlowLeaderDetection) validate() error {
	switch d {
	case "", SlowLeaderDetectionEnabled, SlowLeaderDetectionDisabled:
		return nil
	}
	return fmt.Errorf("defaults.slowLeaderDetection must be %s or %s, got %q", SlowLeaderDetectionEnabled, SlowLeaderDetectionDisabled, string(d))
}

func (r Reassignment) validate() error {
	if r.MaxBytesPerSecond < 0 {
		return errors.New("reassignment.maxBytesPerSecond must not be negative; omit it or use 0 for no limit")
	}
	return nil
}
