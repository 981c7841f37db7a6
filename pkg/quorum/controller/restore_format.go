package controller

import (
	"fmt"

	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/release"
)

// checkSourceFormat rejects the backup of a cluster that a later release has finalized.
func checkSourceFormat(source *metadata.Image) error {
	if format := release.Finalized(source); format > release.Current {
		return fmt.Errorf("it has the format of release %s; upgrade this cluster to that release", format)
	}
	return nil
}

// adoptFormat raises the format version to that of a backup, which an older release could misread. The cluster is new, so it
// loses no rollback of its own data.
func (t *tx) adoptFormat(b *Backup) error {
	needed := b.format
	if needed <= release.Finalized(t.state().image) {
		return nil
	}
	if why := t.state().unsupported(metadata.FeatureFormat, int16(needed)); why != "" {
		return fmt.Errorf("%w: it needs release %s, so upgrade the nodes: %s", ErrBackupTooLarge, needed, why)
	}
	t.add(&metadata.FeatureLevelRecord{Name: metadata.FeatureFormat, FeatureLevel: int16(needed)})
	return nil
}
