package kraft

import (
	"github.com/highwater-io/highwater/internal/node/logdir"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// Loading returns the progress of a member that is loading the metadata in dir. It may be called during Open.
func Loading(dir *logdir.Dir) nodeapi.Startup {
	return nodeapi.Startup{LoadingMetadata: true, MetadataReadBytes: dir.BytesRead()}
}

// Startup returns the member's part of the node's startup progress.
func (m *Member) Startup() nodeapi.Startup {
	q := m.quorum
	if q.installing.Load() || m.installs.underWay() {
		q.mu.Lock()
		defer q.mu.Unlock()
		return nodeapi.Startup{MetadataEndOffset: int64(q.exec.EndOffset())}
	}
	applied, _ := m.publisher.image().Position()
	committed := q.highWatermark()
	if replaying, fetching := applied+1 < committed, committed > q.endAtOpen; !m.publisher.loaded.Load() && (replaying || fetching) {
		return Loading(m.metadataDir)
	}
	return nodeapi.Startup{}
}
