package cluster

import (
	"bufio"
	"context"
	"io"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

const (
	// startupInterval is the time between 2 samples of a starting node. Each sample that differs is a write of the status.
	startupInterval = 10 * time.Second
	maxMetricsBytes = 16 << 20
)

// Startup is the progress of a starting node that only its metrics show.
type Startup struct {
	// RemainingLogs counts the logs that a broker has yet to open, and RemainingBytes what it has yet to verify in them.
	RemainingLogs, RemainingBytes int64
	// MetadataEndOffset is the end of the node's metadata log. It advances in the last part of a snapshot install.
	MetadataEndOffset int64
}

// parseStartup reads Prometheus' text format.
func parseStartup(metrics io.Reader) (*Startup, error) {
	s := &Startup{}
	fields := map[string]*int64{
		"highwater_log_recovery_logs_remaining":  &s.RemainingLogs,
		"highwater_log_recovery_bytes_remaining": &s.RemainingBytes,
		"highwater_metadata_log_end_offset":      &s.MetadataEndOffset,
	}
	lines := bufio.NewScanner(metrics)
	for lines.Scan() {
		if name, text, _ := strings.Cut(lines.Text(), " "); fields[name] != nil {
			value, err := strconv.ParseFloat(text, 64)
			if err != nil {
				return nil, err
			}
			*fields[name] = int64(value)
		}
	}
	if err := lines.Err(); err != nil {
		return nil, err
	}
	return s, nil
}

// setStartup stores a node's sample, which may be nil, and reports whether it is new.
func (b *FactBook) setStartup(node ident.NodeID, s *Startup) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	last := b.startups[node]
	b.startups[node] = s
	return s != nil && (last == nil || *last != *s)
}

// watchStartup samples a node's metrics while it installs a snapshot or is a fenced broker, until ctx ends.
func (l *live) watchStartup(ctx context.Context, node ident.NodeID, address string) {
	ticker := time.NewTicker(startupInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		var sample *Startup
		if l.starting(node) {
			err := l.get(ctx, url.URL{Host: address, Path: "/metrics"}, maxMetricsBytes, func(body io.Reader) (err error) {
				sample, err = parseStartup(body)
				return err
			})
			if err != nil {
				l.log.V(1).Info("failed to read the progress of a starting node", "address", address, "error", err.Error())
			}
		}
		if l.facts.setStartup(node, sample) {
			l.notify(Change{ReplicaSet: l.replicaSet})
		}
	}
}

func (l *live) starting(node ident.NodeID) bool {
	if reported := l.facts.Metadata(node); reported.UnderWay() != nil {
		return true
	}
	image := l.State().Image
	if image == nil {
		return false
	}
	broker, registered := image.Broker(node)
	return registered && broker.Fenced
}
