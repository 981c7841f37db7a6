package release

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/share"
)

// Format is a kind of stored data.
type Format struct {
	// Name is the format's row in docs/reference/formats.md.
	Name string
	// Since is the release that introduced it.
	Since Version
	// Feature must be at Level before nodes write the format. It is empty if that needs no permission, because the release
	// before Since ignores the format without losing or exposing records, or can no longer be rolled back to.
	Feature string
	Level   int16
	// Field is the field of a ReplicaSet that enables this format alone.
	Field string
	// Lowerable means that Field also disables the feature, and the data stays for when it is enabled again.
	Lowerable bool
	// Note is for the reference: what happens while the format is not enabled, or else on the release before Since.
	Note string
}

// Enabled reports whether nodes may write the format.
func (f Format) Enabled(image *metadata.Image) bool { return image.Feature(f.Feature) >= f.Level }

// The formats that a field of the spec enables.
var (
	Transactions = Format{
		Name: "Transactions", Since: 3, Feature: metadata.FeatureTransaction, Level: 2, Field: "spec.transactions.version",
		Note: "Enabled in a new cluster.",
	}
	ACLHostRanges = Format{
		Name: "ACLs for host ranges", Since: 4, Feature: metadata.FeatureACL, Level: 1, Field: "spec.authorization.hostRanges",
	}
	Queues = Format{
		Name: "Queues", Since: 4, Feature: share.Feature, Level: share.Level, Field: "spec.queues.enabled", Lowerable: true,
		Note: "Enabled in a new cluster.",
	}
)

// The formats that Apache Kafka would misread. Its nodes can only join a cluster that stays Unversioned.
var (
	// DeletedTopics waits because Kafka deletes the kept replicas and their groups' offsets.
	DeletedTopics = afterFinalizing("Deleted topics in their grace period", 5,
		"Until then, a deletion cannot be undone from the brokers' replicas.")
	// PasswordOverlaps waits because Kafka accepts only the new password.
	PasswordOverlaps = afterFinalizing("Previous passwords during a rotation", 5,
		"Until then, a rotation with an overlap waits.")
	// VersionMarks keep a release that is older than the format version from starting on a volume.
	VersionMarks = afterFinalizing("Version 2 of `metadata/meta.properties`", 5,
		"Apache Kafka does not start on such a volume.")
)

// Formats lists every stored format, in the order of the releases.
var Formats = []Format{
	{Name: "Partition logs and the metadata log", Since: 1},
	{Name: "Groups, credentials, ACLs and quotas", Since: 2},
	{Name: "Buckets, Mirrors and the flush journal", Since: 3},
	Transactions,
	{Name: "Restore points", Since: 4},
	ACLHostRanges,
	Queues,
	{Name: "Tenants' limits, and marks of retained topics and of Users' group configs", Since: 5},
	{Name: "Typed losses of a restore, and retention across a chain of restores", Since: 5},
	{Name: "Reports of corrupt objects, relayed records, and version 2 of metadata backups", Since: 5},
	{Name: "Restored credentials that wait for their User, and groups in OIDC tokens", Since: 5},
	{Name: "Zones of clients' addresses", Since: 5},
	{Name: "Incremental updates of a queue's state", Since: 5},
	DeletedTopics,
	PasswordOverlaps,
	VersionMarks,
	{Name: "Archived records of queues", Since: 6, Note: "0.5.0 keeps them, but neither lists them nor adds to them."},
	{Name: "Topic ids in file names, and checksums of kept replicas", Since: 6, Note: "0.5.0 ignores them, and counts a kept replica that is reported as corrupt as absent."},
}

func afterFinalizing(name string, since Version, note string) Format {
	return Format{Name: name, Since: since, Feature: metadata.FeatureFormat, Level: int16(since), Note: note}
}

// Optional returns the formats that have a Field.
func Optional() []Format {
	return slices.DeleteFunc(slices.Clone(Formats), func(f Format) bool { return f.Field == "" })
}
