package journeys

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/test/chaos/oracle"
)

// backUpMidTransaction leaves a backup that has all of the model, but not the last markers.
func (j *journey) backUpMidTransaction(s *site) {
	s.awaitBackup(j.partitions)
	j.straddle()
	s.awaitUploads(j.where(func(p *partition) bool { return p.transactional })...)
}

// beginRestore replaces a site with one that has only its bucket.
func (j *journey) beginRestore(lost *site) *site {
	lost.destroy()
	from := hwv1alpha1.RestoreSource{Prefix: lost.prefix()}
	s := j.newSite(&hwv1alpha1.RestoreSpec{From: from})
	j.say("  %s is restored from %s", s.set.Name, lost.set.Name)
	return s
}

// finishRestore takes the source away as soon as the status allows it. Its points continue under another prefix.
func (j *journey) finishRestore(s *site) {
	s.await("the restore", func(context.Context) error { return s.has(hwv1alpha1.ReplicaSetRestored) })
	bucket, source, moved := j.volumeDir(j.namespace), s.set.Spec.TieredStorage.Restore.From.Prefix, j.unique("moved")
	must(os.Rename(filepath.Join(bucket, string(source)), filepath.Join(bucket, moved)))
	for _, p := range j.points {
		if p.prefix == source {
			p.prefix = hwv1alpha1.BucketPrefix(moved)
		}
	}
	s.patch(s.set, `{"spec":{"tieredStorage":{"restore":null}}}`)
	s.awaitReady()
}

// resumeOnRestored points the Mirror at the restored primary, whose new cluster id needs a resync.
func (j *journey) resumeOnRestored() {
	j.finishRestore(j.primary)
	j.checkRelayRestored()
	j.mayDiverge = true
	if len(j.copies()) > 1 {
		j.patch(j.standby.mirror, `{"spec":{"source":%s}}`, value(json.Marshal(j.primary.asSource(j.unique("login")))))
	}
}

func (j *journey) restorePrimary() {
	j.backUpMidTransaction(j.primary)
	j.primary = j.beginRestore(j.primary)
	j.resumeOnRestored()
}

// restoreStandby expects a Mirror of the same name to continue without a resync.
func (j *journey) restoreStandby() {
	j.ensureStandby()
	j.backUpMidTransaction(j.standby)
	m := j.standby.mirror
	j.standby = j.beginRestore(j.standby)
	j.finishRestore(j.standby)
	j.follow(m.Name, m.Spec.ExistingTopics)
}

// restoreIncomplete restores from a bucket in which an object arrives late, as while the bucket is being copied.
func (j *journey) restoreIncomplete() {
	j.primary.awaitBackup(j.partitions)
	p := pick(j.random, j.where(isTiered))
	late := pick(j.random, j.primary.awaitUploads(p)[0].objects())
	aside := filepath.Join(j.volumeDir(j.namespace), "late")
	j.primary.hibernate() // or it could upload the object again
	must(os.Rename(late, aside))
	j.primary = j.beginRestore(j.primary)
	j.await("the restore to end or name what "+p.String()+" lacks", func(context.Context) error {
		err := j.primary.has(hwv1alpha1.ReplicaSetRestored)
		if named := oracle.Named(p.String(), j.primary.messages()); len(named) > 0 {
			j.say("  %s is reported to lack %v", p, named)
			return nil
		}
		return err
	})
	j.primary.connect()
	j.check(j.primary)
	must(os.Rename(aside, late))
	j.resumeOnRestored()
}
