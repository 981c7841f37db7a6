package tiering

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/log"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/controllers/caches"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
)

const (
	// rejectionDelay is how long a controller that has rejected the records is left alone, unless another is elected.
	rejectionDelay = time.Minute
	// orphanInterval is how often the Topics of the requests to restore a topic are read.
	orphanInterval = time.Minute
)

// Marks is what the metadata has of package marks, and what it is to have. Both are zero while it must not change.
type Marks struct {
	recorded, wanted marks.Backup
	// idle has the requests to restore a topic whose restore point nothing reads.
	idle []marks.TopicRestore
	// premature names the fields whose time is in the future.
	premature []string
}

func (p points) marks(available finding) (m Marks) {
	if !p.Confirmed() || apiview.AwaitsImport(p.RS, p.State.Image) {
		return m
	}
	m.recorded, m.idle = p.recorded, p.idleRestores()
	spec := p.RS.Spec.TieredStorage
	m.wanted = marks.Backup{Tenants: tenancy.Prefixes(p.RS)} // A deleted topic keeps its tenant, also without a backup.
	if spec.BackupInterval() == 0 {
		return m
	}
	latest := p.Now.Add(apiview.MaxRequestLead)
	for _, e := range erasures(p.RS) {
		if e.BeforeMs > latest.UnixMilli() { // It would erase the topic from every new point.
			m.premature = append(m.premature, "erase["+e.Topic+"].before")
		} else {
			m.wanted.Erasures = append(m.wanted.Erasures, e)
		}
	}
	if at := spec.Backup.RequestedAt; at != nil && at.After(latest) {
		m.premature = append(m.premature, "requestedAt")
	} else if at != nil && spec.BackupKeep() > 0 {
		if m.wanted.Request = m.recorded.Request; m.wanted.Request.AtMs != requestID(at) {
			m.wanted.Request = marks.BackupRequest{AtMs: requestID(at), CompleteByMs: max(at.UnixMilli(), p.Now.UnixMilli())}
		}
	}
	if voidsBackup(available) {
		return m // The recorded recovery point is withdrawn.
	}
	// The reports can be newer than the metadata, which is only known to have the partitions that existed at Now.
	was, is, completeBy := m.recorded.RecoveryPointMs, min(p.recoveryPointMs(), p.Now.UnixMilli()), m.wanted.Request.CompleteByMs
	if p.backupGaps() != (finding{}) {
		// It is withdrawn too, except for a request that waits only for lost objects. Its restore point names them as damage.
		if _, pending := p.requestAge(p.RS.Status.RestorePoints); pending && completeBy <= is {
			m.wanted.RecoveryPointMs = completeBy
		}
		return m
	}
	m.wanted.RecoveryPointMs = was
	if is-was >= spec.BackupInterval().Milliseconds()/2 || was < completeBy && completeBy <= is {
		m.wanted.RecoveryPointMs = is
	}
	return m
}

func (p points) idleRestores() []marks.TopicRestore {
	all := marks.TopicRestores(p.State.Image)
	if len(all) == 0 {
		return nil
	}
	reading := map[ident.UUID]bool{}
	for part := range p.partitions() {
		if part.single && (p.restoresAlone(part) || report.MayNeedSource(p.State.Image, part.topic.Name, part.entry, part.valid)) {
			reading[part.topic.ID] = true
		}
	}
	return slices.DeleteFunc(all, func(r marks.TopicRestore) bool { return reading[r.TopicID] })
}

// backupSpec is zero without a backup.
func backupSpec(rs *resolved.ReplicaSet) hwv1alpha1.BackupSpec {
	if spec := rs.Spec.TieredStorage; spec != nil && spec.Backup != nil {
		return *spec.Backup
	}
	return hwv1alpha1.BackupSpec{}
}

// requestID is never 0, which means that there is no request.
func requestID(requestedAt *metav1.Time) int64 { return max(requestedAt.UnixMilli(), 1) }

func erasures(rs *resolved.ReplicaSet) (all []marks.Erasure) {
	for _, e := range rs.Spec.TieredStorage.Erasures() {
		all = append(all, marks.Erasure{Topic: e.Topic, BeforeMs: e.Before.UnixMilli()})
	}
	return all
}

// rejection is the last one by the controller.
type rejection struct {
	at    time.Time
	epoch ident.Epoch
	text  string
}

// Record writes the difference between the Marks to the metadata. Only errors from the API server are returned.
func Record(ctx context.Context, api *kube.API, memory *Memory, snap observed.Snapshot, m Marks) error {
	if snap.Admin == nil {
		return nil
	}
	if len(m.premature) > 0 {
		api.Notes.Skip("%s in spec.tieredStorage.backup: the time is in the future; set it to the current time, or remove it",
			strings.Join(m.premature, ", "))
	}
	changes := m.wanted.ChangesFrom(m.recorded)
	if len(m.idle) > 0 && api.Now.Sub(memory.orphansAt) >= orphanInterval {
		memory.orphansAt = api.Now
		maps.Copy(changes, orphans(ctx, api, m.idle))
	}
	if len(changes) == 0 {
		return nil
	}
	// An erasure cannot be undone, and a restore point keeps its tenants.
	requests := m.wanted.Request != m.recorded.Request || !slices.Equal(m.wanted.Erasures, m.recorded.Erasures)
	if last := memory.rejection; last.epoch != snap.State.Epoch || api.Now.Sub(last.at) >= rejectionDelay {
		if requests || !maps.Equal(m.wanted.Tenants, m.recorded.Tenants) {
			if err := api.CheckCurrent(ctx); err != nil {
				return err
			}
		}
		err := snap.Admin.AlterBackupMarks(ctx, changes)
		if err == nil {
			if requests {
				log.FromContext(ctx).Info("recorded the backup's requests",
					"requestedAtMs", m.wanted.Request.AtMs, "erasures", m.wanted.Erasures)
				api.Notes.RecheckAfter(requestRecheck)
			}
			return nil
		}
		log.FromContext(ctx).V(1).Info("failed to record the state of the backup", "error", err.Error())
		if _, rejected := errors.AsType[*cluster.RefusedError](err); !rejected {
			api.Notes.RecheckAfter(findings.ActivePoll)
			return nil
		}
		memory.rejection = rejection{api.Now, snap.State.Epoch, findings.ErrorText(err)}
	}
	if requests && snap.RS.Status.Rollout == nil {
		api.Notes.Skip("requestedAt and erase in spec.tieredStorage.backup are not in force yet: %s",
			memory.rejection.text)
	}
	return nil
}

// orphans returns the removal of the requests whose Topic has lost its grant, or was deleted without its finalizer. They
// would keep their restore points for ever, or create a topic that no object wants.
func orphans(ctx context.Context, api *kube.API, requests []marks.TopicRestore) marks.BackupChanges {
	removals, topics := marks.BackupChanges{}, map[string][]*hwv1alpha1.Topic{}
	for _, r := range requests {
		namespace := r.Tenant
		if namespace == "" {
			namespace = api.Owner.Namespace
		}
		_, granted := tenancy.For(api.Owner, namespace)
		if _, read := topics[namespace]; granted && !read {
			found, err := caches.TopicsOf(ctx, caches.In(api.Live, namespace), api.Owner.Key(), "")
			if err != nil && !apierrors.IsNotFound(err) && !meta.IsNoMatchError(err) { // The Topic CRD is optional.
				log.FromContext(ctx).V(1).Info("failed to check a request to restore a topic", "topic", r.Name, "error", err.Error())
				continue
			}
			topics[namespace] = found
		}
		wanted := slices.ContainsFunc(topics[namespace], func(t *hwv1alpha1.Topic) bool {
			return string(t.UID) == r.Requester && t.EffectiveTopic() == r.Name // A rejected Topic can change spec.topic.
		})
		if !wanted && (granted || api.CheckCurrent(ctx) == nil) {
			maps.Copy(removals, r.Remove())
		}
	}
	return removals
}
