package v1alpha1

import (
	"cmp"
	"path"
	"time"
)

// Defaults of spec.tieredStorage.
const (
	DefaultBackupInterval = 5 * time.Minute
	DefaultDeletionDelay  = time.Hour
)

// Location identifies the objects, as in S3:acme/kafka/prod. It omits how they are reached.
func (b Bucket) Location() string {
	return string(b.Provider) + ":" + path.Join(string(b.Account), string(b.Bucket), string(b.Prefix))
}

// BackupInterval returns 0 if there is no backup. s may be nil.
func (s *TieredStorageSpec) BackupInterval() time.Duration {
	switch {
	case s == nil || s.Backup == nil:
		return 0
	case s.Backup.Interval == nil:
		return DefaultBackupInterval
	}
	interval, _ := s.Backup.Interval.Parse() // The schema admits only valid durations.
	return interval
}

// Source returns restore.from with its defaults, or nil if there is no restore. s may be nil.
func (s *TieredStorageSpec) Source() *Bucket {
	if s == nil || s.Restore == nil {
		return nil
	}
	from, own := s.Restore.From, s.Bucket
	if from.Provider != "" && from.Provider != own.Provider {
		own = Bucket{Provider: from.Provider, Prefix: own.Prefix}
	}
	return &Bucket{
		Provider: own.Provider, Bucket: cmp.Or(from.Bucket, own.Bucket), Prefix: cmp.Or(from.Prefix, own.Prefix),
		Account: cmp.Or(from.Account, own.Account), Region: cmp.Or(from.Region, own.Region),
		Endpoint: *cmp.Or(from.Endpoint, &own.Endpoint), PathStyle: *cmp.Or(from.PathStyle, &own.PathStyle),
		CredentialsSecretRef: cmp.Or(from.CredentialsSecretRef, own.CredentialsSecretRef),
	}
}

// DefaultBackupKeep is how long restore points are kept unless backup.keep is set.
const DefaultBackupKeep = 7 * 24 * time.Hour

// KeepNone is the value of backup.keep that creates no restore points.
const KeepNone Duration = "None"

// BackupKeep returns 0 if the backup creates no restore points. s may be nil.
func (s *TieredStorageSpec) BackupKeep() time.Duration {
	if s == nil || s.Backup == nil {
		return 0
	}
	if s.Backup.Keep == nil {
		return DefaultBackupKeep
	}
	keep, _ := s.Backup.Keep.Parse() // The schema admits only valid durations, and KeepNone, which yields 0.
	return keep
}

// Erasures returns the entries of backup.erase. s may be nil.
func (s *TieredStorageSpec) Erasures() []Erasure {
	if s == nil || s.Backup == nil || s.Backup.Erase == nil {
		return nil
	}
	return *s.Backup.Erase
}
