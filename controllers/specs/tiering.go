package specs

import (
	"cmp"
	"encoding/json"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// annotationTiering is, on a pod, the JSON of its PodTiering.
const annotationTiering = labelPrefix + "tiered-storage"

// PodTiering is what a pod was given of spec.tieredStorage. A node's report refers to it, and not to the current spec.
type PodTiering struct {
	Bucket hwv1alpha1.Bucket `json:"bucket"`
	// Source is that of a restore, which waits for Brokers brokers.
	Source  *hwv1alpha1.Bucket `json:"source,omitempty"`
	Brokers int32              `json:"brokers,omitempty"`
	// AtMs selects a restore point of Source.
	AtMs int64 `json:"atMs,omitempty"`
	// KeepMillis is 0 without restore points. Release 0.5.0 also recorded 0 for the default.
	KeepMillis int64 `json:"keepMillis,omitempty"`
}

// TieringOf returns false for a pod without a bucket, and for nil.
func TieringOf(pod *corev1.Pod) (t PodTiering, found bool) {
	if pod == nil || pod.Annotations[annotationTiering] == "" || json.Unmarshal([]byte(pod.Annotations[annotationTiering]), &t) != nil {
		return PodTiering{}, false
	}
	return t, true
}

// Bucket returns the bucket that new pods get, or nil. That in the status prevails over another location in the spec,
// which validation admits until the status is written.
func Bucket(rs *resolved.ReplicaSet) *hwv1alpha1.Bucket {
	spec, owned := rs.Spec.TieredStorage, rs.Status.Bucket
	if spec == nil || owned != nil && owned.Location() != spec.Location() {
		return owned
	}
	return &spec.Bucket
}

// RestoreSource returns the source that new pods get, or nil. Once its metadata is imported, the restore needs that same
// source until it is complete, whatever the spec has.
func RestoreSource(rs *resolved.ReplicaSet) *hwv1alpha1.Bucket {
	wanted, restore := rs.Spec.TieredStorage.Source(), rs.Status.Restore
	switch {
	case restore == nil || restore.BackupTime == nil:
		return wanted
	case restore.CompletedAt != nil:
		return nil
	case wanted == nil || wanted.Location() != restore.From.Location():
		return &restore.From
	}
	return wanted
}

// RestoreAtMs returns the time that new pods get with a RestoreSource, or 0 for its current backup. Once the import has
// begun, it is that of the imported restore point, whatever the spec has.
func RestoreAtMs(rs *resolved.ReplicaSet) int64 {
	var at *metav1.Time
	if restore := rs.Status.Restore; restore != nil && restore.BackupTime != nil {
		at = restore.RestorePoint
	} else if spec := rs.Spec.TieredStorage; spec != nil && spec.Restore != nil {
		at = spec.Restore.At
	}
	if at == nil {
		return 0
	}
	return max(at.UnixMilli(), 1) // A time up to 1970 must not select the current backup.
}

// tieringSettings is the part of a revision that concerns the bucket. It omits the restore, whose end restarts no node.
type tieringSettings struct {
	Bucket               hwv1alpha1.Bucket `json:"bucket"`
	BackupIntervalMillis int64             `json:"backupIntervalMillis,omitempty"`
	BackupKeepMillis     int64             `json:"backupKeepMillis,omitempty"`
	// NoRestorePoints is keep: None. BackupKeepMillis is 0 for that and for the default, which thus restarts no pod.
	NoRestorePoints     bool  `json:"noRestorePoints,omitempty"`
	DeletionDelayMillis int64 `json:"deletionDelayMillis,omitempty"`
}

func tieringSettingsOf(rs *resolved.ReplicaSet) *tieringSettings {
	bucket, spec := Bucket(rs), rs.Spec.TieredStorage
	if bucket == nil {
		return nil
	}
	s := &tieringSettings{
		Bucket:               *bucket,
		BackupIntervalMillis: spec.BackupInterval().Milliseconds(),
	}
	if s.BackupIntervalMillis > 0 && spec.Backup.Keep != nil {
		s.BackupKeepMillis = spec.BackupKeep().Milliseconds()
		s.NoRestorePoints = s.BackupKeepMillis == 0
	}
	if spec != nil && spec.DeletionDelay != nil {
		if delay, _ := spec.DeletionDelay.Parse(); delay != hwv1alpha1.DefaultDeletionDelay { // The schema admits only valid durations.
			s.DeletionDelayMillis = delay.Milliseconds()
		}
	}
	return s
}

// restoreSettings is what the nodes must have for a restore to advance. brokers and atMs are 0 once the
// import has begun.
type restoreSettings struct {
	source  *hwv1alpha1.Bucket
	brokers int32
	atMs    int64
}

func restoreSettingsOf(rs *resolved.ReplicaSet) restoreSettings {
	s := restoreSettings{source: RestoreSource(rs)}
	if s.source != nil && (rs.Status.Restore == nil || rs.Status.Restore.BackupTime == nil) {
		s.brokers, s.atMs = rs.Spec.Replicas, RestoreAtMs(rs)
	}
	return s
}

// restoreUpToDate reports whether a pod has what the restore still needs, and no restore that was cancelled.
func restoreUpToDate(rs *resolved.ReplicaSet, pod *corev1.Pod) bool {
	if restore := rs.Status.Restore; restore != nil && restore.CompletedAt != nil {
		return true
	}
	has, _ := TieringOf(pod)
	wanted := restoreSettingsOf(rs)
	return equality.Semantic.DeepEqual(has.Source, wanted.source) &&
		(wanted.brokers == 0 || has.Brokers == wanted.brokers && has.AtMs == wanted.atMs)
}

// addTiering applies to voters too: the active controller admits tiered topics and imports the metadata of a restore.
func addTiering(rs *resolved.ReplicaSet, pod *corev1.Pod) error {
	s := tieringSettingsOf(rs)
	if s == nil {
		return nil
	}
	record := PodTiering{Bucket: s.Bucket, Source: RestoreSource(rs), KeepMillis: rs.Spec.TieredStorage.BackupKeep().Milliseconds()}
	flag := nodeapi.Tiering{
		Bucket:               mountBucket(&pod.Spec, s.Bucket, "bucket", false),
		BackupIntervalMillis: s.BackupIntervalMillis, BackupKeepMillis: record.KeepMillis,
		DeletionDelayMillis: s.DeletionDelayMillis,
	}
	if from := record.Source; from != nil {
		record.Brokers, record.AtMs = rs.Spec.Replicas, RestoreAtMs(rs)
		flag.Restore = &nodeapi.Restore{From: flag.Bucket, AtMs: record.AtMs, Brokers: int(rs.Spec.Replicas)}
		if from.Provider == hwv1alpha1.ProviderDirectory && s.Bucket.Provider == from.Provider && s.Bucket.Bucket == from.Bucket {
			flag.Restore.From.Prefix = string(from.Prefix) // A kubelet cannot mount one PVC as 2 volumes.
		} else {
			flag.Restore.From = mountBucket(&pod.Spec, *from, "source", true)
		}
	}
	value, flagErr := json.Marshal(flag)
	annotation, recordErr := json.Marshal(record)
	if err := cmp.Or(flagErr, recordErr); err != nil {
		return fmt.Errorf("encode the bucket of pod %s: %w", pod.Name, err)
	}
	c := &pod.Spec.Containers[0]
	c.Command = append(c.Command, "--tiered-storage="+string(value))
	pod.Annotations[annotationTiering] = string(annotation)
	return nil
}

// mountBucket adds the volume that a bucket needs, if any, and returns the node's view of the bucket.
func mountBucket(spec *corev1.PodSpec, b hwv1alpha1.Bucket, volume string, readOnly bool) nodeapi.Bucket {
	view := nodeapi.Bucket{
		Provider: string(b.Provider), Bucket: string(b.Bucket), Prefix: string(b.Prefix),
		Endpoint: string(b.Endpoint), Region: string(b.Region), Account: string(b.Account), PathStyle: b.PathStyle,
	}
	mount := func(path string, readOnly bool, source corev1.VolumeSource) string {
		c := &spec.Containers[0]
		spec.Volumes = append(spec.Volumes, corev1.Volume{Name: volume, VolumeSource: source})
		c.VolumeMounts = append(c.VolumeMounts, corev1.VolumeMount{Name: volume, MountPath: path, ReadOnly: readOnly})
		return path
	}
	switch {
	case b.Provider == hwv1alpha1.ProviderDirectory:
		view.Bucket = mount(volumeDir+"-"+volume, readOnly, corev1.VolumeSource{
			PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: string(b.Bucket), ReadOnly: readOnly},
		})
	case b.CredentialsSecretRef != nil:
		// Optional, so that a broker without its Secret still starts and serves its local records.
		view.CredentialsDir = mount(configDir+"-"+volume, true, corev1.VolumeSource{
			Secret: &corev1.SecretVolumeSource{SecretName: string(b.CredentialsSecretRef.Name), Optional: new(true), DefaultMode: secretMode(spec)},
		})
	}
	return view
}
