package controller

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/kafka/coordinatortopic"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/kafka/tenantlimit"
	"github.com/highwater-io/highwater/pkg/kafka/topicname"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/release"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// A Backup is the validated metadata of another cluster, ready for Restore. It is immutable.
type Backup struct {
	source marks.RestoreSource
	// items are in the order of the import. marks.RestoreProgress counts them, so an entry that is dropped keeps its place, and
	// the order must be the same in every release.
	items []restoreItem
	// hostRanges is set if the source enforced ACLs for CIDR ranges.
	hostRanges bool
	// format is the source's format version, which applies to its records too.
	format release.Version
}

// A restoreItem adds the records for one entry of a backup, unless the cluster has its own. A topic continues at the partition
// from, and returns where to continue if it did not fit. Every other result is 0.
type restoreItem func(t *tx, from int32) (next int32)

// NewBackup validates an untrusted image. It takes time in proportion to the image, so call it outside the controller's loop.
//
// It drops the configs, quotas, credentials and allowing ACLs that this controller would not accept, as a log that Kafka wrote can
// have. It fails if dropping an entry would lose a topic or widen access.
func NewBackup(image *metadata.Image, clusterID string, atMs int64) (*Backup, error) {
	if err := checkSourceFormat(image); err != nil {
		return nil, err
	}
	offset, _ := image.Position()
	b := &Backup{source: marks.RestoreSource{ClusterID: clusterID, AtMs: atMs, Offset: offset}, format: release.Finalized(image)}
	// The source may have allocated its first ids after the upload.
	nextID := max(image.NextProducerID(), ident.FirstProducerID(clusterID))
	if nextID > math.MaxInt64-2*restoreIDRanges*ident.ProducerIDSpan {
		return nil, errors.New("the source's producer ids are exhausted")
	}
	b.add(true, func(t *tx) { t.skipProducerIDs(nextID) })
	// Access control comes first, so that no record is ever readable under fewer rules than in the source.
	if err := b.addACLs(image); err != nil {
		return nil, err
	}
	b.addUsers(image)
	b.addConfigs(image)
	for topic := range image.Topics() {
		if err := b.addTopic(image, topic); err != nil {
			return nil, fmt.Errorf("topic %.255q: %w", topic.Name, err)
		}
	}
	return b, nil
}

// Source identifies the backup.
func (b *Backup) Source() marks.RestoreSource { return b.source }

// WithSource returns the same backup with a fuller description, which the import records.
func (b *Backup) WithSource(source marks.RestoreSource) *Backup {
	described := *b
	described.source = source
	return &described
}

func (b *Backup) add(valid bool, restore func(t *tx)) {
	b.items = append(b.items, func(t *tx, _ int32) int32 {
		if valid {
			restore(t)
		}
		return 0
	})
}

func (b *Backup) addACLs(image *metadata.Image) error {
	b.hostRanges = image.ACLHostRanges() && hasRangeACLs(image)
	denyFirst := func(x, y *access.ACLEntry) int { return cmp.Compare(x.PermissionType, y.PermissionType) }
	for _, e := range slices.SortedStableFunc(image.ACLs(), denyFirst) {
		err := access.ValidateACL(e)
		if err != nil && e.PermissionType != int8(kmsg.ACLPermissionTypeAllow) {
			return fmt.Errorf("ACL %s: %w", e.ID, err)
		}
		b.add(err == nil, func(t *tx) { t.restoreACL(*e) })
	}
	return nil
}

func (b *Backup) addUsers(image *metadata.Image) {
	for credential := range image.ScramCredentials() {
		b.add(access.AcceptableCredential(credential), func(t *tx) { t.restoreCredential(*credential) })
	}
	for entity, quota := range image.Quotas() {
		valid := access.CheckQuotaEntity(entity) == nil && access.CheckQuota(entity, quota.Key, quota.Value) == nil
		b.add(valid, func(t *tx) { t.restoreQuota(entity, quota) })
	}
}

func (b *Backup) addConfigs(image *metadata.Image) {
	cluster := keptConfigs(image.Config(metadata.ResourceBroker, metadata.ClusterDefault), func(name, value string) bool {
		// The throttles and the zones of addresses describe the source's reassignments and network.
		ofSource := name == brokerconfig.LeaderRate || name == brokerconfig.FollowerRate || name == brokerconfig.ClientZones
		return !ofSource && brokerconfig.Validate(name, value) == nil
	})
	b.add(true, func(t *tx) { t.restoreClusterConfigs(cluster) })
	for resource, config := range image.Configs() {
		if resource.Type != metadata.ResourceGroup {
			continue
		}
		group := keptConfigs(config, func(name, value string) bool {
			// A dead-letter topic stays in use after the prefix for new ones has changed.
			return brokerconfig.GroupsIn(image).ValidateGroupConfig(name, value) == nil ||
				name == brokerconfig.DeadLetterTopic && topicname.Check(strings.TrimSpace(value)) == nil
		})
		b.add(resource.Name != "" && len(resource.Name) <= brokerconfig.MaxGroupNameBytes, func(t *tx) { t.restoreConfigs(resource, group) })
	}
}

func (b *Backup) addTopic(image *metadata.Image, topic *metadata.Topic) error {
	if coordinatortopic.Of(topic.Name).Backup == coordinatortopic.BackupNothing {
		b.add(false, nil)
		return nil
	}
	if err := topicname.Check(topic.Name); err != nil {
		return err
	}
	if topic.Name == ident.MetadataTopic || topic.ID.IsReserved() || topic.NumPartitions() == 0 {
		return errors.New("its name or id is reserved, or it has no partitions")
	}
	config := image.Config(metadata.ResourceTopic, topic.Name)
	if link, set := config.Get(mirrorlink.ConfigName); set {
		if _, err := mirrorlink.Parse(link); err != nil {
			return err
		}
	}
	restored := &restoredTopic{name: topic.Name, id: topic.ID, configs: keptConfigs(config, func(name, value string) bool {
		if topicconfig.IsThrottle(name) || name == topicconfig.RemoteStorageEnable && topicname.IsInternal(topic.Name) {
			return false
		}
		return name == mirrorlink.ConfigName || topicconfig.Validate(name, value) == nil
	})}
	restored.pauses = marks.PausesOf(image, topic.Name, b.source.AtMs)
	restored.quota = tenantlimit.CopyMark(image, topic.ID)
	var err error
	if restored.mark, err = markFor(topic); err != nil {
		return err
	}
	for _, p := range topic.Partitions() {
		restored.factors = append(restored.factors, max(1, len(p.Replicas)-len(p.Removing)))
	}
	b.items = append(b.items, restored.restore)
	return nil
}

// markFor returns the mark with which a topic of a backup is restored.
func markFor(topic *metadata.Topic) (mark marks.Restore, err error) {
	for index, p := range topic.Partitions() {
		if index != mark.Partitions {
			return mark, fmt.Errorf("partition %d is missing", mark.Partitions)
		}
		mark.Epoch = max(mark.Epoch, p.LeaderEpoch)
		mark.Partitions++
	}
	if mark.Epoch > math.MaxInt32-2*marks.EpochGap {
		return mark, errors.New("its leader epochs are exhausted")
	}
	mark.Epoch += marks.EpochGap
	return mark, nil
}

type configValue struct{ name, value string }

func keptConfigs(config metadata.Config, keep func(name, value string) bool) (kept []configValue) {
	for name, value := range config.All() {
		if keep(name, value) {
			kept = append(kept, configValue{name, value})
		}
	}
	return kept
}
