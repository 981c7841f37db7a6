package replicas

import (
	"cmp"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/internal/storage/vfs"
)

// LogSize is the size of one replica's segments.
type LogSize struct {
	Topic string
	Index int32
	Bytes int64
}

// DirUsage describes the data directory. An offline directory has only a Path.
type DirUsage struct {
	Path    string
	Offline bool
	// Space is zero if the file system does not report it.
	Space vfs.Space
	// Logs is ordered by topic and index.
	Logs []LogSize
}

// Count returns the number of replicas on this broker.
func (m *Manager) Count() int64 { return m.hosted.count.Load() }

// Usage describes the data directory and the selected logs in it. It takes no replica's mutex, so a slow write does not
// delay it.
func (m *Manager) Usage(selected func(topic string, index int32) bool) DirUsage {
	usage := DirUsage{Path: m.env.Dir.Path(), Offline: m.env.Dir.Offline() != nil}
	if usage.Offline {
		return usage
	}
	if space, err := m.env.Dir.Space(usage.Path); err == nil {
		usage.Space = space
	}
	m.hosted.each(func(r *Replica) {
		if selected(r.topic, r.id.Index) {
			usage.Logs = append(usage.Logs, LogSize{r.topic, r.id.Index, r.partition.Log().Size()})
		}
	})
	slices.SortFunc(usage.Logs, func(a, b LogSize) int {
		return cmp.Or(strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Index, b.Index))
	})
	return usage
}
