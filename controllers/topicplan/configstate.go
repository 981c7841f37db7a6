package topicplan

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// ConfigState is what a status reports about a topic's configs.
type ConfigState struct {
	// Committed and ManagedKeys are the values of status.config and status.managedConfigKeys.
	Committed   map[string]string
	ManagedKeys []string
	// Pending means that the committed configs differ from the spec.
	Pending bool
	// Held describes the omitted configs that stay in force, or is empty.
	Held string

	// copied are the omitted configs that a promoted topic keeps from its source.
	copied []string
}

// ConfigState returns the state of an existing topic's configs.
func (d Desired) ConfigState(image *metadata.Image) ConfigState {
	d.Owner.ManagedKeys = d.nextManagedKeys(image)
	omitted := d.omittedConfigs(image)
	state := ConfigState{
		Committed: CommittedConfigs(image, d.Name), ManagedKeys: d.Owner.ManagedKeys,
		Pending: d.configChange(image, omitted) != nil, Held: omission.Message(omitted.Held), copied: omitted.copied,
	}
	if len(omitted.undecided) > 0 {
		state.Held = Sentences(state.Held, "the topic has kept "+strings.Join(omitted.undecided, ", ")+
			" since its adoption; add the configs that it needs to the spec, whose next change resets the others")
	}
	return state
}

// nextManagedKeys adds the keys that d is about to set, and drops those that have returned to their other writer.
func (d Desired) nextManagedKeys(image *metadata.Image) []string {
	link, committed := mirrorlink.Of(image, d.Name), CommittedConfigs(image, d.Name)
	keys := slices.Clone(d.Owner.ManagedKeys)
	for _, set := range []map[string]string{d.Configs, d.omittedConfigs(image).Set, d.undoneOverrides(image)} {
		for key := range set {
			if !d.Owner.manages(link, key) {
				keys = append(keys, key)
			}
		}
	}
	slices.Sort(keys)
	// A throttle that has left both the spec and the topic is kafka-reassign-partitions' again. A config that has left
	// the spec is the Mirror's once that has changed it, so only the source's value outlasts the promotion.
	return slices.DeleteFunc(slices.Compact(keys), func(key string) bool {
		_, specified := d.Configs[key]
		value, set := committed[key]
		copied := followsSource(link, key) && value != d.Owner.Config[key] || d.hasSourceValue(image, key, value)
		return !specified && (topicconfig.IsThrottle(key) && !set || copied)
	})
}

// Warnings lists the configs that a promoted topic keeps from its source, if the configs or the spec have changed since
// the stored status.
func (d Desired) Warnings(state ConfigState, generation int64, edited bool) []report.Event {
	if len(state.copied) == 0 || !edited && maps.Equal(d.Owner.Config, state.Committed) {
		return nil
	}
	configs := strings.Join(state.copied, ", ")
	return []report.Event{{
		Reason: hwv1alpha1.EventUnmanagedConfig, Warning: true, Key: fmt.Sprintf("%d/%s", generation, configs),
		Message: fmt.Sprintf("topic %s keeps configs that the spec does not set: %s; add them to spec.config to manage them", d.Name, configs),
	}}
}

// ConfigDrift describes the configs of a change that were modified since they were last seen, or returns "".
func ConfigDrift(seen, committed map[string]string, change *ConfigChange) string {
	keys := slices.AppendSeq(slices.Clone(change.Remove), maps.Keys(change.Set))
	slices.Sort(keys)
	var reverted []string
	for _, key := range keys {
		if found := shownConfig(committed, key); committed[key] != seen[key] || found != shownConfig(seen, key) {
			reverted = append(reverted, fmt.Sprintf("%s from %s to %s", key, found, shownConfig(change.Set, key)))
		}
	}
	if len(reverted) == 0 {
		return ""
	}
	return "reverting topic configs that another client changed: " + strings.Join(reverted, ", ") + "; change the spec instead"
}

func shownConfig(configs map[string]string, key string) string {
	if value, set := configs[key]; set {
		return fmt.Sprintf("%.64q", value)
	}
	return "the default"
}

// DriftEvent reports the revert of another client's change. asOf is the position of the stored status.
func DriftEvent(topicID string, asOf *hwv1alpha1.MetadataPosition, message string) report.Event {
	return report.Event{Reason: hwv1alpha1.EventDriftReverted, Warning: true, Key: fmt.Sprintf("%s/%d/%s", topicID, asOf.Offset, message), Message: message}
}
