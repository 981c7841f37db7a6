package forecast

import (
	"slices"

	"k8s.io/apimachinery/pkg/api/equality"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// failingProviders returns the listeners whose OIDC provider some broker cannot reach, and whose oidc the change keeps.
func (s *simulation) failingProviders() (failing []hwv1alpha1.ListenerStatus) {
	wanted, applied := s.inForce().EffectiveListeners(), s.current.Status.AppliedListeners()
	for _, l := range s.current.Status.Listeners {
		i := slices.IndexFunc(wanted, func(w hwv1alpha1.Listener) bool { return w.Port == l.Port && w.OIDC != nil })
		edited := func(a hwv1alpha1.Listener) bool {
			return a.Port == l.Port && !equality.Semantic.DeepEqual(a.OIDC, wanted[i].OIDC)
		}
		switch {
		case i < 0 || l.OIDCBrokers == nil:
		case slices.ContainsFunc(applied, edited):
			s.rec.assume("the new oidc of listener %s lets the brokers fetch the provider's keys, which fails now", wanted[i].Name)
		default:
			s.rec.assume("the brokers that cannot fetch the OIDC keys of listener %s remain unable to", wanted[i].Name)
			failing = append(failing, l)
		}
	}
	return failing
}

// reportOIDCKeys has the brokers report their problems with OIDC providers, on which the operator's gate depends.
func (s *simulation) reportOIDCKeys() {
	failing := s.failingProviders()
	if len(failing) == 0 || s.kafka.controller == nil {
		return
	}
	for broker := range s.kafka.controller.Image().Brokers() {
		var before hwv1alpha1.NodeStatus
		if i := slices.IndexFunc(s.current.Status.Nodes, func(n hwv1alpha1.NodeStatus) bool { return n.ID == int32(broker.ID) }); i >= 0 {
			before = s.current.Status.Nodes[i]
		}
		// The gate trusts only the reports of the registered process.
		report := nodeapi.Fact{Kind: nodeapi.MetadataCurrent}
		if before.Metadata == hwv1alpha1.MetadataBehind && !s.kafka.started[broker.ID] {
			report.Kind = nodeapi.MetadataBehind
		}
		s.kafka.book.Add(broker.ID, broker.Incarnation, report)
		state := s.kafka.book.Report(broker.ID)
		state.OIDC = oidcProblems(failing, broker, before, s.current.Status.Replicas)
		s.kafka.book.SetReport(broker.ID, state)
	}
}

// oidcProblems returns what a broker reports. Its keys are on its volume, and a broker that the change adds fails only
// if all existing ones do. before is zero for such a broker.
func oidcProblems(failing []hwv1alpha1.ListenerStatus, broker *metadata.Broker, before hwv1alpha1.NodeStatus,
	existing int32,
) (problems []nodeapi.OIDCProblem) {
	sameVolume := len(broker.LogDirs) > 0 && broker.LogDirs[0].String() == before.DirectoryID
	for _, l := range failing {
		listed := slices.Concat(l.OIDCBrokers.WithStaleKeys, l.OIDCBrokers.WithoutKeys)
		if slices.Contains(listed, int32(broker.ID)) || before.Pod == "" && len(listed) >= int(existing) {
			problems = append(problems, nodeapi.OIDCProblem{
				Listener: specs.KafkaListenerName(l.Port), HasKeys: sameVolume && slices.Contains(l.OIDCBrokers.WithStaleKeys, int32(broker.ID)),
				Message: "see oidcProblem in status.listeners",
			})
		}
	}
	return problems
}
