package omission

import (
	"cmp"
	"encoding/json"
	"slices"

	corev1 "k8s.io/api/core/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// AnnotationMirrors has the MirrorRecords on each PVC of a ReplicaSet, so they last as long as the mirrored topics.
const AnnotationMirrors = "replication.highwater.dev/guarded-mirrors"

const (
	// maxMirrorRecords leaves room for as many deleted Mirrors as a ReplicaSet can have.
	maxMirrorRecords = 2 * hwv1alpha1.MaxMirrors
	// maxMirrorRecordBytes is a quarter of what an object's annotations may have.
	maxMirrorRecordBytes = 64 << 10
)

// MirrorRecords are copies of the Mirrors' status.guarded.settings. A new Mirror continues the topics of a deleted one
// with its name, so it inherits that record too.
type MirrorRecords []namedRecord

// namedRecord is stored as JSON, so its names must not change.
type namedRecord struct {
	Mirror   string `json:"mirror"`
	Settings string `json:"settings"`
}

// MirrorRecordsOn returns the records of the oldest PVC that has the annotation, which is updated first. It sorts the
// PVCs in that order.
func MirrorRecordsOn(claims []corev1.PersistentVolumeClaim) (records MirrorRecords) {
	slices.SortFunc(claims, func(a, b corev1.PersistentVolumeClaim) int {
		return cmp.Or(a.CreationTimestamp.Compare(b.CreationTimestamp.Time), cmp.Compare(a.Name, b.Name))
	})
	for i := range claims {
		if text := claims[i].Annotations[AnnotationMirrors]; text != "" {
			_ = json.Unmarshal([]byte(text), &records) // An unreadable record holds nothing.
			break
		}
	}
	return records
}

// Annotation returns the value of AnnotationMirrors, which is empty without records.
func (records MirrorRecords) Annotation() string {
	if len(records) == 0 {
		return ""
	}
	text, _ := json.Marshal(records) // Strings always encode.
	return string(text)
}

func (records MirrorRecords) index(mirror string) int {
	return slices.IndexFunc(records, func(r namedRecord) bool { return r.Mirror == mirror })
}

// Inherit returns a shallow copy of m. If m has no status.guarded yet, the copy has that of its predecessor.
func (records MirrorRecords) Inherit(m *hwv1alpha1.Mirror) *hwv1alpha1.Mirror {
	heir := *m
	if i := records.index(m.Name); i >= 0 && m.Status.Guarded == nil {
		heir.Status.Guarded = &hwv1alpha1.GuardedStatus{Settings: records[i].Settings}
	}
	return &heir
}

// Next returns the records of the Mirrors that limit anything, and then of the deleted ones, the most recent first, as
// far as they fit. Mirror must have returned each of inForce. A Mirror that has never had a topic leaves nothing to
// continue, and may have been deleted because its selectors were wrong. starting names those that are about to get one.
func (records MirrorRecords) Next(inForce []*hwv1alpha1.Mirror, starting ...string) (next MirrorRecords) {
	add := func(r namedRecord) {
		if next = append(next, r); len(next) > maxMirrorRecords || len(next.Annotation()) > maxMirrorRecordBytes {
			next = next[:len(next)-1]
		}
	}
	for _, m := range inForce {
		hadTopics := m.Status.Topics+m.Status.PromotedTopics > 0 || records.index(m.Name) >= 0 || slices.Contains(starting, m.Name)
		if settings := m.Status.Guarded.Settings; hadTopics && settings != "{}" {
			add(namedRecord{m.Name, settings})
		}
	}
	for _, r := range records {
		if !slices.ContainsFunc(inForce, func(m *hwv1alpha1.Mirror) bool { return m.Name == r.Mirror }) {
			add(r)
		}
	}
	return next
}
