package controller

import (
	"fmt"

	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/release"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// checkSourceFormat rejects the backup of a cluster that a later release has finalized.
func checkSourceFormat(source *metadata.Image) error {
	if format := release.Finalized(source); format > release.Current {
		return fmt.Errorf("it has the format of release %s; upgrade this cluster to that release", format)
	}
	return nil
}

// pausedTopic is a topic of a backup whose data did not age for some time.
type pausedTopic struct {
	pauses  marks.Pauses
	configs topicconfig.Set
}

// extendRetention reports whether pauses still keep records at a time, which release 0.4.0 would expire.
func extendRetention(pauses marks.Pauses, values topicconfig.Values, atMs int64) bool {
	return values.Delete && pauses.Extend(values.RetentionMs, atMs) > values.RetentionMs
}

// adoptFormat finalizes the upgrade if the previous release would misread what a backup brings. The cluster is new, so it
// loses no rollback of its own data.
func (t *tx) adoptFormat(b *Backup) error {
	needed := b.format
	for _, topic := range b.paused {
		values, _ := t.c.cfg.TopicDefaults.Values(topic.configs) // An invalid value counts as unset.
		if extendRetention(topic.pauses, values, b.source.AtMs) {
			needed = max(needed, release.InheritedPauses.Since)
		}
	}
	if needed <= release.Finalized(t.state().image) {
		return nil
	}
	if why := t.state().unsupported(metadata.FeatureFormat, int16(needed)); why != "" {
		return fmt.Errorf("%w: it needs release %s, so upgrade the nodes: %s", ErrBackupTooLarge, needed, why)
	}
	t.add(&metadata.FeatureLevelRecord{Name: metadata.FeatureFormat, FeatureLevel: int16(needed)})
	return nil
}
