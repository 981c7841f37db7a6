package tls

import (
	"testing"

	. "github.com/onsi/gomega"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/highwater-io/highwater/controllers/replicaset/internal/fixture"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/listeners"
	"github.com/highwater-io/highwater/controllers/specs"
)

func TestCASecretsAreProtectedFromPruningWhileTLSIsOff(t *testing.T) {
	const options = "argocd.argoproj.io/sync-options"
	g, snap := NewWithT(t), fixture.Healthy()
	current, old := specs.CASecret(snap.RS, "logs-cluster-ca", nil), specs.CASecret(snap.RS, "logs-clients-ca", nil)
	old.Annotations = map[string]string{options: "Delete=confirm"}
	server := fake.NewClientBuilder().WithObjects(current, old).Build()
	_, err := Reconcile(t.Context(), fixture.API(snap.RS, server, server), &Keyrings{}, snap, State{}, listeners.Addresses{}, nil)
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(listSecrets(t.Context(), server, snap.RS)).To(And(
		HaveKeyWithValue(current.Name, And(
			HaveField("Annotations", HaveKeyWithValue(options, "Prune=false,Delete=false")), HaveField("ResourceVersion", current.ResourceVersion))),
		HaveKeyWithValue(old.Name, HaveField("Annotations", HaveKeyWithValue(options, "Delete=confirm,Prune=false")))))
}
