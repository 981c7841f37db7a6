package node

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/release"
)

// Apache Kafka opens a volume only if its meta.properties has version 1.
func TestAVolumeHasTheFormatVersionOfItsCluster(t *testing.T) {
	t.Parallel()
	c, disks := newMemCluster(t, false, 1)
	await := func(line string) {
		t.Helper()
		for id, n := range c.nodes {
			c.eventually(fmt.Sprintf("node %d has %s", id, line), func() error {
				text, err := vfs.ReadFile(disks.mem[id], filepath.Join(n.config.MetadataDir, log.MetaPropertiesFile))
				if err == nil && !strings.Contains(string(text), "\n"+line+"\n") {
					err = fmt.Errorf("it has %q", text)
				}
				return err
			})
		}
	}
	await("version=1")
	c.finalizeUpgrade()
	await("version=2")
	c.must(c.stop(0))
	c.start(0)
	c.waitReady(0)
	await(fmt.Sprintf("highwater.format.version=%d", release.Current))

	const unsafeDowngrade = 3
	request := kmsg.NewPtrUpdateFeaturesRequest()
	request.FeatureUpdates = []kmsg.UpdateFeaturesRequestFeatureUpdate{{Feature: metadata.FeatureFormat, UpgradeType: unsafeDowngrade}}
	response, err := request.RequestWith(t.Context(), c.client())
	c.must(err)
	c.must(kerr.ErrorForCode(response.ErrorCode))
	await("version=1")
}
