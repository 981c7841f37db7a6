package replicas

import (
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/mirror"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// Mirror calls f with the replica locked. It returns mirror.ErrNotLeader unless this broker leads the mirrored
// partition in that epoch.
func (m *Manager) Mirror(id ident.TopicPartition, epoch ident.Epoch, f func(exec.MirrorLog) error) error {
	err := mirror.ErrNotLeader
	if r, hosted := m.hosted.get(id); hosted {
		r.do(func(now ident.Instant, p *exec.Partition) {
			if l, leads := p.AsMirror(now, epoch); leads {
				size := p.Log().Size()
				err = f(l)
				r.CountTraffic(nodeapi.FlowWrite, p.Log().Size()-size)
			}
		})
	}
	return err
}
