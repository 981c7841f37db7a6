package mirror

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// maxGuardRecords leaves room for as many deleted Mirrors as a ReplicaSet can have.
const maxGuardRecords = 2 * hwv1alpha1.MaxMirrors

// A guardRecord is the copy of a Mirror's status.guarded.settings. A new Mirror continues the topics of a deleted one
// with its name, so it inherits that record too. It is stored as JSON, so its names must not change.
type guardRecord struct {
	Mirror   string `json:"mirror"`
	Settings string `json:"settings"`
}

func (s *subject) owns(r guardRecord) bool { return r.Mirror == s.Name }

// holdOmissions puts the omitted selectors that stay in force into the spec.
func (s *subject) holdOmissions(records []guardRecord) {
	m := *s.Mirror
	if i := slices.IndexFunc(records, s.owns); i >= 0 && m.Status.Guarded == nil {
		m.Status.Guarded = &hwv1alpha1.GuardedStatus{Settings: records[i].Settings}
	}
	inForce, held := omission.Mirror(&m)
	s.Spec, s.held, s.guarded = inForce.Spec, held, inForce.Status.Guarded
}

// nextRecords has the Mirrors that limit anything, and then the deleted ones, the most recent first. A Mirror that
// has never had a topic leaves nothing to continue, and may have been deleted because its selectors were wrong.
func nextRecords(stored []guardRecord, subjects []*subject) (next []guardRecord) {
	for _, s := range subjects {
		hadTopics := s.Status.Topics+s.Status.PromotedTopics > 0 || slices.ContainsFunc(stored, s.owns)
		if hadTopics && omission.LimitsMirror(s.guarded) {
			next = append(next, guardRecord{s.Name, s.guarded.Settings})
		}
	}
	for _, r := range stored {
		if !slices.ContainsFunc(subjects, func(s *subject) bool { return s.owns(r) }) {
			next = append(next, r)
		}
	}
	return next[:min(len(next), maxGuardRecords)]
}

// guard holds the Mirrors' omissions, and records their selectors in a ConfigMap of the ReplicaSet. A ConfigMap that
// cannot be written does not stop the copy.
func (r *Reconciler) guard(ctx context.Context, set *hwv1alpha1.ReplicaSet, subjects []*subject) error {
	var reader client.Reader = r.Client
	if slices.ContainsFunc(subjects, func(s *subject) bool { return s.Status.Guarded == nil }) {
		reader = r.Live // A new Mirror inherits only once.
	}
	key, existing := client.ObjectKeyFromObject(specs.MirrorsConfigMap(set, nil)), &corev1.ConfigMap{}
	err := reader.Get(ctx, key, existing)
	if client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("read ConfigMap %s: %w", key.Name, err)
	}
	// A restored backup and an orphaning deletion leave it without an owner.
	orphaned := metav1.GetControllerOf(existing) == nil && specs.CreatedFor(set, existing)
	own := orphaned || specs.IsOwner(set, existing)
	taken := err == nil && !own
	var stored []guardRecord
	if own {
		_ = json.Unmarshal([]byte(existing.Data[specs.GuardedKey]), &stored) // An unreadable record holds nothing.
	}
	for _, s := range subjects {
		s.holdOmissions(stored)
	}
	next := nextRecords(stored, subjects)
	if !orphaned && slices.Equal(next, stored) {
		return nil
	}
	file, _ := json.Marshal(next) // Strings always encode.
	wanted := specs.MirrorsConfigMap(set, file)
	if existing.Data = wanted.Data; orphaned {
		existing.OwnerReferences = append(existing.OwnerReferences, wanted.OwnerReferences...)
	}
	var problem *nodeapi.MirrorProblem
	switch {
	case own:
		problem, err = classify(r.Client.Update(ctx, existing), "update ConfigMap "+key.Name)
	case taken:
		problem = nodeapi.Problemf(hwv1alpha1.ReasonNameTaken, "another application has a ConfigMap named %s: rename it", key.Name)
	default:
		problem, err = classify(r.Client.Create(ctx, wanted), "create ConfigMap "+key.Name)
	}
	for _, s := range subjects {
		if problem != nil && omission.LimitsMirror(s.guarded) {
			s.remark = "a recreated Mirror would not hold omitted selectors: " + problem.Message
		}
	}
	return err
}
