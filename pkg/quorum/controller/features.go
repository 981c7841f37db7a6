package controller

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/coordinatortopic"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/release"
	"github.com/highwater-io/highwater/pkg/share"
)

// SupportedFeatures are the levels that this build's controllers can lead at, and its brokers work at, sorted by name.
// kraft.version is not among them: it stands with the voters.
func SupportedFeatures() []metadata.SupportedFeature {
	return []metadata.SupportedFeature{
		{Name: metadata.FeatureELR, MinSupportedVersion: 0, MaxSupportedVersion: metadata.LatestELRVersion},
		// Brokers serve both group protocols at either level. Apache Kafka's brokers and tools go by it.
		{Name: metadata.FeatureGroup, MinSupportedVersion: 0, MaxSupportedVersion: groupVersion},
		// Even a new cluster starts at 0, because Apache Kafka cannot join at a higher level of these. The operator raises them.
		{Name: metadata.FeatureACL, MinSupportedVersion: 0, MaxSupportedVersion: aclVersion},
		{Name: metadata.FeatureFormat, MinSupportedVersion: 0, MaxSupportedVersion: int16(release.Current)},
		{Name: share.Feature, MinSupportedVersion: 0, MaxSupportedVersion: share.Level},
		{Name: metadata.FeatureMetadataVersion, MinSupportedVersion: int16(minimumLevel), MaxSupportedVersion: int16(metadata.Pinned)},
		{Name: metadata.FeatureTransaction, MinSupportedVersion: 0, MaxSupportedVersion: transactionVersion},
	}
}

// groupVersion is the level of group.version that has the consumer protocol (KIP-848).
const groupVersion int16 = 1

// aclVersion is the level of highwater.acl.version that has host ranges.
const aclVersion int16 = 1

// transactionVersion is the level of transaction.version at which each transaction has its own epoch (KIP-890).
const transactionVersion int16 = 2

// kraftVersion is the level of kraft.version under any active controller: the first leader writes the voters to the log.
const kraftVersion int16 = 1

// knownFeature reports whether Highwater or Kafka has a feature. Kafka's tools set level 0 for those that a release lacks.
func knownFeature(name string) bool {
	return name == "share.version" || name == "streams.version" ||
		slices.ContainsFunc(SupportedFeatures(), func(f metadata.SupportedFeature) bool { return f.Name == name })
}

// The upgrade types of UpdateFeatures (KIP-778).
const (
	upgrade         int8 = 1
	safeDowngrade   int8 = 2
	unsafeDowngrade int8 = 3
)

// elrMetadataVersion is 4.0-IV1, the first metadata.version whose records have eligible leader replicas.
const elrMetadataVersion metadata.Level = 23

// UpdateFeatures (57) sets the finalized levels of features (KIP-584, KIP-778): all that are asked for, or none. A
// refusal is INVALID_UPDATE_VERSION with the reason of the first feature that can't have its level; POLICY_VIOLATION
// when one batch can't hold what follows. As in Kafka, the last update of a feature counts.
//
// Turning eligible leader replicas on writes the min ISR that holds for topics without one of their own into metadata,
// since from then on it decides who is eligible. Turning them off clears them, and is refused while a partition has
// nobody in sync: such a partition could be led by nobody.
func (c *Controller) UpdateFeatures(now ident.Instant, request *kmsg.UpdateFeaturesRequest) Decision {
	response := request.ResponseKind().(*kmsg.UpdateFeaturesResponse)
	if !c.active {
		response.ErrorCode = kerr.NotController.Code
		return notController(response)
	}
	c.enter(now)
	defer c.plan()
	t := c.begin()
	var changes []string
	last := map[string]int{}
	for i := range request.FeatureUpdates {
		last[request.FeatureUpdates[i].Feature] = i
	}
	for i := range request.FeatureUpdates {
		update := &request.FeatureUpdates[i]
		response.Results = append(response.Results, kmsg.UpdateFeaturesResponseResult{Feature: update.Feature}) // not sent from version 2 on
		if last[update.Feature] != i {
			continue
		}
		from := c.appended.image.Feature(update.Feature)
		why := t.updateFeature(update, request.Version)
		if code, reason := t.refused(); why == nil && code != nil {
			why = refuse(code, reason)
		}
		if why != nil {
			why.message = "The update failed for all features since the following feature had an error: " + why.message
			why.put(&response.ErrorCode, &response.ErrorMessage)
			response.Results = nil
			return c.answer(response)
		}
		changes = append(changes, fmt.Sprintf("%s from %d to %d", update.Feature, from, update.MaxVersionLevel))
	}
	if request.Version >= 1 && request.ValidateOnly {
		return c.answer(response)
	}
	d := t.commit(response)
	if len(d.Records) > 0 {
		d.Reason = "features change: " + strings.Join(changes, ", ")
		c.unsettled = true // what the rules make of partitions may be another
	}
	return d
}

// updateFeature adds what one feature's new level takes, or says why it can't have it.
func (t *tx) updateFeature(update *kmsg.UpdateFeaturesRequestFeatureUpdate, version int16) *refusal {
	name, level := update.Feature, update.MaxVersionLevel
	invalid := func(format string, args ...any) *refusal {
		return refuse(kerr.InvalidUpdateVersion, fmt.Sprintf("Invalid update version %d for feature %s. ", level, name)+fmt.Sprintf(format, args...))
	}
	kind := update.UpgradeType
	if version == 0 {
		if kind = upgrade; update.AllowDowngrade {
			kind = safeDowngrade
		}
	}
	current := t.state().image.Feature(name)
	switch why := t.state().unsupported(name, level); {
	case kind != upgrade && kind != safeDowngrade && kind != unsafeDowngrade:
		return invalid("The controller does not support the given upgrade type.")
	case level < 0:
		return invalid("A feature version cannot be less than 0.")
	case name == metadata.FeatureKRaft && level == kraftVersion:
		return nil
	case name == metadata.FeatureKRaft:
		return invalid("It is stored with the voter set and is fixed when the quorum is created.")
	case name == "share.version" && level > 0:
		return invalid("Highwater does not support Kafka's storage of share groups. Set %s to %d instead.", share.Feature, share.Level)
	case why != "":
		return invalid("%s", why)
	case current == 0 && !knownFeature(name):
		return invalid("The feature is unknown.")
	case level == current:
		return nil
	case level < current && kind == upgrade:
		return invalid("Can't downgrade the version of this feature without setting the upgrade type to either safe or unsafe downgrade.")
	case level > current && kind != upgrade:
		return invalid("Can't downgrade to a newer version.")
	case name == metadata.FeatureMetadataVersion && level < current:
		return invalid("Downgrades of metadata.version are not supported.")
	case name == metadata.FeatureFormat && level < current && kind != unsafeDowngrade:
		return invalid("An earlier release or Apache Kafka could misread what the nodes have stored. Use an unsafe downgrade to accept that.")
	case name == metadata.FeatureACL && level == 0 && hasRangeACLs(t.state().image):
		return invalid("ACLs whose host is a CIDR range would lose their effect. Delete them first.")
	case name == metadata.FeatureTransaction && level == 0 && kind != unsafeDowngrade && t.state().hasTransactions():
		return invalid("Clients have used transactions, and level 0 admits earlier releases, which would expose aborted records. Use an unsafe downgrade to accept that.")
	}
	t.add(&metadata.FeatureLevelRecord{Name: name, FeatureLevel: level})
	if name != metadata.FeatureELR {
		return nil
	}
	s := t.state()
	if level > 0 {
		if s.image.Level() < elrMetadataVersion {
			return invalid("It depends on metadata.version level %d.", elrMetadataVersion)
		}
		t.add(t.c.elrConfigs(s.image)...)
		return nil
	}
	for topic := range s.image.Topics() {
		for index, p := range topic.Partitions() {
			if len(p.ISR) == 0 {
				return invalid("Partition %s-%d has an empty ISR; restore one of brokers %v first.", topic.Name, index, slices.Concat(p.ELR, p.LastKnownELR))
			}
		}
	}
	t.add(&metadata.ClearELRRecord{})
	return nil
}

func (s *state) hasTransactions() bool {
	_, exists := s.image.Topic(coordinatortopic.Transactions)
	return exists
}

// unsupported says who can't work at a level of a feature, "" when all can.
func (s *state) unsupported(name string, level int16) string {
	within := func(features []metadata.SupportedFeature) string {
		i := slices.IndexFunc(features, func(f metadata.SupportedFeature) bool { return f.Name == name })
		switch {
		case i < 0 && level == 0:
			return ""
		case i < 0:
			return "does not support this feature."
		case level < features[i].MinSupportedVersion || level > features[i].MaxSupportedVersion:
			return fmt.Sprintf("only supports versions %d-%d.", features[i].MinSupportedVersion, features[i].MaxSupportedVersion)
		}
		return ""
	}
	if why := within(SupportedFeatures()); why != "" {
		return "This controller " + why
	}
	for b := range s.image.Brokers() {
		if why := within(b.Features); why != "" {
			return fmt.Sprintf("Broker %d %s", b.ID, why)
		}
	}
	for k := range s.image.Controllers() {
		if why := within(k.Features); why != "" {
			return fmt.Sprintf("Controller %d %s", k.ID, why)
		}
	}
	return ""
}
