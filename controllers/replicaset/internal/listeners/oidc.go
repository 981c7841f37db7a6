package listeners

import (
	"errors"
	"fmt"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/specs"
)

// oidcProblem describes the first broker that cannot fetch the keys of a listener's provider, preferring one that has no
// keys at all. It is empty if there is none.
func oidcProblem(snap observed.Snapshot, l hwv1alpha1.Listener) (message string, withoutKeys bool) {
	for _, id := range snap.BrokerIDs() {
		for _, p := range snap.Reports[id].OIDC {
			if l.OIDC == nil || p.Pending || p.Listener != specs.KafkaListenerName(l.Port) || !observed.IsLive(snap.Pods[id]) {
				continue
			}
			cause := findings.ErrorText(errors.New(p.Message))
			if !p.HasKeys {
				return fmt.Sprintf("broker %d accepts no OIDC token on listener %s, because it has never fetched the provider's keys; "+
					"check the provider and the listener's oidc: %.600s", id, l.Name, cause), true
			}
			if message == "" {
				message = fmt.Sprintf("broker %d cannot fetch the keys of the OIDC provider of listener %s, and uses those that it has: %.600s", id, l.Name, cause)
			}
		}
	}
	return message, false
}

// failingBrokers returns the brokers that cannot fetch the keys of the provider of a port, by whether they have earlier ones.
func failingBrokers(snap observed.Snapshot, port int32) (stale, without []int32) {
	for _, id := range snap.BrokerIDs() {
		for _, p := range snap.Reports[id].OIDC {
			switch {
			case p.Pending || p.Listener != specs.KafkaListenerName(port) || !observed.IsLive(snap.Pods[id]):
			case p.HasKeys:
				stale = append(stale, id)
			default:
				without = append(without, id)
			}
		}
	}
	return stale, without
}

// Warnings returns an event for each listener whose OIDC provider has become unavailable.
func Warnings(snap observed.Snapshot) (events []report.Event) {
	for _, l := range snap.RS.EffectiveListeners() {
		if message, _ := oidcProblem(snap, l); message != "" && previousListener(snap.RS, l.Port).OIDCProblem == "" {
			events = append(events, report.Event{
				Reason: hwv1alpha1.EventOIDCProviderUnavailable, Warning: true, Key: l.Name + "/" + snap.RS.ResourceVersion, Message: message,
			})
		}
	}
	return events
}
