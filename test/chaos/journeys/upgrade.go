package journeys

import (
	"context"
	"os"
	"path/filepath"
	"syscall"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/localkube"
)

// upgrade installs the working directory's CRDs and the new binaries, and restarts the operator and then each site. The
// local cluster starts every process from one directory, so running processes keep their release.
func (j *journey) upgrade() {
	for _, dir := range []string{"config/crd", "config/rbac"} {
		value(j.Kubectl(j.ctx, "apply", "--server-side", "--force-conflicts", "-k", dir))
	}
	for _, name := range []string{"highwater-operator", "highwater-node"} {
		binary, path := value(os.ReadFile(filepath.Join(j.newBin, name))), filepath.Join(j.Options.Bin, name)
		must(os.WriteFile(path+".new", binary, 0o755))
		must(os.Rename(path+".new", path))
	}
	value(localkube.Signal(j.Dir, "operator", syscall.SIGTERM))
	j.oldRelease = false
	for _, s := range []*site{j.primary, j.standby} {
		if s != nil {
			s.restart()
			s.awaitMutualTLS()
			j.write()
			j.checkAll()
		}
	}
}

// awaitMutualTLS waits for the rolling updates that follow an upgrade. They change every broker's address, so the client
// must connect again.
func (s *site) awaitMutualTLS() {
	s.await(s.set.Name+" to use mutual TLS", func(context.Context) error {
		s.refresh(s.set)
		status := s.set.Status
		done := status.TLS != nil && status.TLS.Stage == hwv1alpha1.TLSRequire && status.Progress == hwv1alpha1.ReasonSettled
		return expect(done, "its progress is %s", status.Progress)
	})
	s.awaitReady()
}
