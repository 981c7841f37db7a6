package controller

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// The errors of Restore and CheckRestore.
var (
	// ErrClusterNotEmpty means that the cluster had topics before the import could begin.
	ErrClusterNotEmpty = errors.New("the cluster already has topics, so nothing is restored; restore into a new ReplicaSet")
	// ErrTooFewBrokers means that the import waits for Config.RestoreBrokers.
	ErrTooFewBrokers = errors.New("the restore is waiting for brokers")
	// ErrBackupTooLarge means that the next batch would exceed a limit of the cluster's metadata, or a node's features.
	ErrBackupTooLarge = errors.New("the backup does not fit this cluster")
	// ErrRestoreOutdated means that the caller acted on an earlier state: the controller is inactive, the import is done, or it
	// began with another backup.
	ErrRestoreOutdated = errors.New("the state of the restore has changed")
)

// restoreBatchItems bounds how long one batch keeps the controller from heartbeats. It applies to items and, between items, to records.
const restoreBatchItems = 1000

// CheckRestore returns why an unfinished import cannot begin or continue, or nil.
func CheckRestore(image *metadata.Image, brokers int) error {
	if _, started := marks.RestoreStarted(image); !started && image.NumTopics() > 0 {
		return ErrClusterNotEmpty
	}
	active := 0
	for b := range image.Brokers() {
		if b.Active() {
			active++
		}
	}
	if active < brokers {
		return fmt.Errorf("%w: %d of %d are unfenced", ErrTooFewBrokers, active, brokers)
	}
	return nil
}

// importing is false without a source, so that a cluster whose import was abandoned can create topics.
func (c *Controller) importing() bool {
	return c.cfg.RestoreBrokers > 0 && marks.AwaitsImport(c.appended.image, true)
}

// refuseDuringRestore uses a code that clients retry, and that does not make them search for another controller.
func refuseDuringRestore(subject string) *refusal {
	return refuse(kerr.LeaderNotAvailable, subject+" is being restored from a backup; retry when the restore has finished.")
}

// Restore decides the next batch of the import of a backup. The caller repeats it until marks.Imported reports that it
// is done. Each batch records the progress, so any later controller can continue with the same backup.
func (c *Controller) Restore(now ident.Instant, backup *Backup) (Decision, error) {
	if !c.active || c.cfg.RestoreBrokers < 1 {
		return Decision{}, ErrRestoreOutdated
	}
	c.enter(now)
	defer c.plan()
	progress, started := marks.RestoreStarted(c.appended.image)
	if started && (progress.Done || progress.Source != backup.source) {
		return Decision{}, ErrRestoreOutdated
	}
	if err := CheckRestore(c.appended.image, c.cfg.RestoreBrokers); err != nil {
		return Decision{}, err
	}
	t := c.begin()
	if err := t.adoptFormat(backup); err != nil {
		return Decision{}, err
	}
	if backup.hostRanges && !c.appended.image.ACLHostRanges() { // Otherwise the source's denials would lose their effect.
		if why := t.state().unsupported(metadata.FeatureACL, aclVersion); why != "" {
			return Decision{}, fmt.Errorf("%w: its ACLs need %s, so upgrade the nodes: %s",
				ErrBackupTooLarge, metadata.FeatureACL, why)
		}
		t.add(&metadata.FeatureLevelRecord{Name: metadata.FeatureACL, FeatureLevel: aclVersion})
	}
	progress = t.restoreItems(backup, progress)
	progress.Source, progress.Done = backup.source, progress.Items >= len(backup.items)
	t.add(progress.Record())
	if err := t.admitRestore(); err != nil {
		return Decision{}, fmt.Errorf("%w: %w", ErrBackupTooLarge, err)
	}
	c.nextUnmark = c.now
	d := t.commit(nil)
	d.Reason = fmt.Sprintf("restoring the metadata of cluster %s: %d of %d entries", backup.source.ClusterID, progress.Items, len(backup.items))
	return d, nil
}

// restoreItems fills a batch. It splits only a topic that needs more than a batch of its own, because clients that see a part of
// the partitions map keys to the wrong ones.
func (t *tx) restoreItems(backup *Backup, p marks.RestoreProgress) marks.RestoreProgress {
	for end := min(len(backup.items), p.Items+restoreBatchItems); p.Items < end && len(t.records) < restoreBatchItems; p.Items++ {
		before := *t
		next := backup.items[p.Items](t, p.Partitions)
		if len(before.records) > 0 && (next > 0 || !t.room()) {
			*t = before
			break
		}
		if p.Partitions = next; next > 0 {
			break
		}
	}
	return p
}

// admitRestore applies the limits of the requests that would create the same metadata.
func (t *tx) admitRestore() error {
	if code, why := t.admit(); code != nil {
		return errors.New(why)
	}
	before, after := t.c.appended.image, t.state().image
	switch limit := t.c.cfg.MaxACLBytes; {
	case limit > 0 && aclBytes(after) > max(limit, aclBytes(before)):
		return fmt.Errorf("ACLs would take %d bytes, above the limit of %d; raise the nodes' memory limit", aclBytes(after), limit)
	case after.NumScramCredentials() > max(access.MaxCredentials, before.NumScramCredentials()):
		return fmt.Errorf("there would be more than %d SCRAM credentials", access.MaxCredentials)
	case after.NumQuotaEntities() > max(access.MaxQuotaEntities, before.NumQuotaEntities()):
		return fmt.Errorf("there would be more than %d entities with quotas", access.MaxQuotaEntities)
	}
	return nil
}

// unmark removes the marks of the topics that are restored or deleted. It polls while there are marks, so that AlterPartition
// does not have to scan a topic for each of its partitions.
func (c *Controller) unmark() []Decision {
	if c.now < c.nextUnmark {
		return nil
	}
	c.nextUnmark = ident.Never
	t, image := c.begin(), c.appended.image
	for id := range marks.RestoreMarked(image) {
		if topic, exists := image.TopicByID(id); t.room() && (!exists || isRestored(image, topic)) {
			if exists && c.cfg.Time != nil { // The topic's data starts to age again.
				t.add(marks.PausesOf(image, topic.Name, c.cfg.Time().Ms).Records(id)...)
			}
			t.add(marks.RestoreRemoval(id))
		} else {
			c.nextUnmark = c.now.Add(c.cfg.MaxIdleInterval)
		}
	}
	t.forgetDeletedOrigins()
	if !t.room() {
		c.nextUnmark = c.now.Add(c.cfg.MaxIdleInterval)
	}
	if len(t.records) == 0 {
		return nil
	}
	d := t.commit(nil)
	d.Reason = fmt.Sprintf("removing %d records of restores that have ended", len(d.Records))
	return []Decision{d}
}

// isRestored waits for a second copy. Only the leader downloads, and without the mark its successor would not.
func isRestored(image *metadata.Image, topic *metadata.Topic) bool {
	for _, p := range topic.Partitions() {
		if p.RecoveryState == metadata.Recovering || len(p.ISR) < min(2, len(p.Replicas)) {
			return false
		}
	}
	mark, _ := marks.RestoreOf(image, topic.Name)
	return topic.NumPartitions() >= int(mark.Partitions)
}
