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

// The formats that finalizing an upgrade enables.
var (
	// DeletedTopics waits because 0.4.0 deletes the kept replicas and their groups' offsets.
	DeletedTopics = afterFinalizing("Deleted topics in their grace period", 5,
		"Until then, a deletion cannot be undone from the brokers' replicas.")
	// InheritedPauses waits because 0.4.0 extends a topic's retention only by its last restore.
	InheritedPauses = afterFinalizing("Retention across a chain of restores", 5,
		"Until then, restoring a recently restored topic reports `TopicMismatch`.")
	// ShareUpdates waits because 0.4.0 loads only the snapshots.
	ShareUpdates = afterFinalizing("Incremental updates of a queue's state", 5,
		"Until then, each acknowledgement stores the whole window.")
	// OIDCGroups waits because 0.4.0 rejects a provider's settings that have them, and then every token.
	OIDCGroups = afterFinalizing("Groups in OIDC tokens", 5,
		"Until then, `oidc.groups` has no effect, and a group's User reports `Refused`.")
	// PasswordOverlaps waits because 0.4.0 accepts only the new password.
	PasswordOverlaps = afterFinalizing("Previous passwords during a rotation", 5,
		"Until then, a rotation with an overlap waits.")
	// RelayedObjects wait because 0.4.0 would never delete them.
	RelayedObjects = afterFinalizing("Relayed records in the bucket", 5,
		"Until then, topics with `highwater.relay.enable` replicate directly. Remove that config before a rollback: 0.4.0's operator rejects a spec with it.")
	// VersionMarks exist because 0.4.0 does not check the format version, but rejects a file with a later header.
	VersionMarks = afterFinalizing("Version 2 of `metadata/meta.properties` and of metadata backups", 5,
		"0.4.0 does not start on such a volume, and does not read such a backup.")
)

// ClientZones needs no permission. Leaders redirect by it only while every unfenced broker runs its release.
var ClientZones = Format{Name: "Zones of clients' addresses", Since: 5, Note: "0.4.0 keeps them, and serves consumers without a rack from the leaders."}

// Formats lists every stored format, in the order of the releases.
var Formats = []Format{
	{Name: "Partition logs and the metadata log", Since: 1},
	{Name: "Groups, credentials, ACLs and quotas", Since: 2},
	{Name: "Buckets, Mirrors and the flush journal", Since: 3},
	Transactions,
	{Name: "Restore points", Since: 4},
	ACLHostRanges,
	Queues,
	{Name: "Tenants' limits, and marks of retained topics and of Users' group configs", Since: 5, Note: "0.4.0 keeps them, and does not enforce them."},
	{Name: "Typed losses of a restore", Since: 5, Note: "They include the text that 0.4.0 reads."},
	{Name: "Reports of corrupt objects", Since: 5, Note: "0.4.0 ignores them."},
	{Name: "Restored credentials that wait for their User", Since: 5, Note: "The operator revokes them on either release."},
	ClientZones,
	DeletedTopics,
	InheritedPauses,
	ShareUpdates,
	OIDCGroups,
	PasswordOverlaps,
	RelayedObjects,
	VersionMarks,
}

func afterFinalizing(name string, since Version, note string) Format {
	return Format{Name: name, Since: since, Feature: metadata.FeatureFormat, Level: int16(since), Note: note}
}

// Optional returns the formats that have a Field.
func Optional() []Format {
	return slices.DeleteFunc(slices.Clone(Formats), func(f Format) bool { return f.Field == "" })
}

// ByFeature returns the format among Optional that has a feature, or the zero value.
func ByFeature(name string) Format {
	if i := slices.IndexFunc(Formats, func(f Format) bool { return f.Field != "" && f.Feature == name }); i >= 0 {
		return Formats[i]
	}
	return Format{}
}
