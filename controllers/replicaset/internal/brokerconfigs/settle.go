package brokerconfigs

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/clusterconfig"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// Settle reports what is wrong with spec.config, or applies it in one atomic request. Only errors from the API server are
// returned.
func Settle(ctx context.Context, api *kube.API, snap observed.Snapshot) error {
	notes, stored, image := api.Notes, storedStatus(snap), snap.State.Image
	resolved, err := clusterconfig.Resolve(snap.RS)
	if err != nil {
		notes.Report(hwv1alpha1.ReasonInvalidSpec, "", "spec.config: %s. Until it is corrected, no broker config changes and no pod restarts", err)
		return nil
	}
	announceWithoutEffect(notes, snap, withoutEffect(snap, resolved))
	if image == nil {
		return nil
	}
	reportOverrides(notes, image, resolved.Cluster)
	c := changeOf(resolved.Cluster, stored.ManagedKeys, snap.SuspendsCompaction, clusterDefault(image))
	names := c.names()
	if len(names) == 0 {
		return nil
	}
	// A key is recorded before it is set, so that a crash in between cannot leave it unmanaged.
	recorded := !slices.ContainsFunc(names, func(name string) bool {
		_, specified := resolved.Cluster[name]
		return specified && !slices.Contains(stored.ManagedKeys, name)
	})
	if recorded && snap.Confirmed() {
		if err := api.CheckCurrent(ctx); err != nil { // An outdated spec could shorten retention.
			return err
		}
		if err := snap.Admin.AlterBrokerConfigs(ctx, c.set, c.remove); err != nil {
			listed := strings.Replace(strings.Join(names, ", "), brokerconfig.ClientZones, brokerconfig.ClientZonesField, 1)
			notes.Skip("spec.config is not in force for %s: %s", listed, explain(err))
			notes.RecheckAfter(findings.BlockedPoll)
			return nil
		}
		notes.Emit(changeEvent(snap, c))
	}
	notes.Report(hwv1alpha1.ReasonSpecNotApplied, "", "applying spec.config")
	notes.RecheckAfter(findings.ActivePoll)
	return nil
}

// explain adds the remedy for a controller that does not know a config which this release has validated.
func explain(err error) string {
	if refused, ok := errors.AsType[*cluster.RefusedError](err); ok && refused.Code == kerr.InvalidRequest {
		return "the quorum leader may run an earlier release; upgrade spec.image, or remove the config that it rejects: " + findings.ErrorText(err)
	}
	return findings.ErrorText(err)
}

func changeEvent(snap observed.Snapshot, c change) report.Event {
	offset, _ := snap.State.Image.Position()
	changes := c.describe(clusterDefault(snap.State.Image))
	event := report.Event{Reason: hwv1alpha1.EventConfigChanged, Key: fmt.Sprintf("config/%d", offset), Message: "changed " + changes}
	if storedStatus(snap).AppliedGeneration == snap.RS.Generation {
		event.Reason, event.Warning = hwv1alpha1.EventDriftReverted, true
		event.Message = "reverted broker configs that another client changed: " + changes + "; change spec.config instead"
	}
	return event
}

// reportOverrides names the configs of single brokers that take precedence over the spec. The operator leaves them in place,
// because deleting one can shorten retention.
func reportOverrides(notes *findings.Log, image *metadata.Image, wanted map[string]string) {
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		var ids []int32
		for broker := range image.Brokers() {
			if value, set := image.Config(metadata.ResourceBroker, brokerconfig.ResourceName(broker.ID)).Get(name); set && value != wanted[name] {
				ids = append(ids, int32(broker.ID))
			}
		}
		if len(ids) > 0 {
			notes.Skip("brokers %s have their own %s, which overrides spec.config; delete it with kafka-configs", findings.ListIDs(ids), name)
		}
	}
}

// announceWithoutEffect emits an event for the configs that the status does not list yet.
func announceWithoutEffect(notes *findings.Log, snap observed.Snapshot, reasons map[string]string) {
	byReason := map[string][]string{}
	for _, name := range slices.Sorted(maps.Keys(reasons)) {
		if !slices.Contains(storedStatus(snap).WithoutEffect, name) {
			byReason[reasons[name]] = append(byReason[reasons[name]], name)
		}
	}
	for _, reason := range slices.Sorted(maps.Keys(byReason)) {
		names := strings.Join(byReason[reason], ", ")
		notes.Emit(report.Event{
			Reason: hwv1alpha1.EventConfigWithoutEffect, Key: fmt.Sprintf("%d/%s", snap.RS.Generation, names),
			Message: fmt.Sprintf("ignoring %s: %s", names, reason),
		})
	}
}
