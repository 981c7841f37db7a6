package tls

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/certificates"
	"github.com/highwater-io/highwater/controllers/pki"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
)

func TestPodsWithoutSecretsReportTheCauseOnce(t *testing.T) {
	var notes findings.Log
	state := State{Stage: hwv1alpha1.TLSRequire, Certificates: &certificates.Report{
		Versions: map[int32]string{1: "7"}, Problems: []string{"Secret own does not exist"},
	}}
	for id, want := range []bool{true, false, true} {
		if got := state.AwaitsCertificate(&notes, int32(id)); got != want {
			t.Errorf("node %d waits: got %t, want %t", id, got, want)
		}
	}
	if _, message, _ := notes.FirstProblem(); message != "new pods wait for their certificates: Secret own does not exist" {
		t.Errorf("got %q", message)
	}
}

func TestAnExternalListenersIssuerNamesOnlyThatListenersHosts(t *testing.T) {
	g := NewWithT(t)
	snap := observed.Snapshot{RS: &resolved.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "logs", UID: "uid"}}}
	g.Expect(yaml.UnmarshalStrict([]byte(`{replicas: 1, quorum: {voters: 1}, tls: {}, listeners: [
		{name: a, port: 9096, type: LoadBalancer, tls: true, bootstrap: {alternativeNames: [kafka.corp.example]}, issuer: {secret: {name: ca}}},
		{name: b, port: 9097, type: LoadBalancer, tls: true, bootstrap: {alternativeNames: [kafka.partner.example]}}]}`), &snap.RS.Spec)).To(Succeed())
	snap.Nodes, snap.Now = specs.Nodes(snap.RS), time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	ca, err := pki.NewAuthority(snap.Now, "corp", 1000*24*time.Hour)
	g.Expect(err).NotTo(HaveOccurred())
	in := certificates.Input{
		ReplicaSet: snap.RS, Now: snap.Now, Holders: certificates.Holders(snap.RS, certificateNodes(snap, nil, nil)),
		Secrets: map[string]*corev1.Secret{}, Supplied: map[string]*corev1.Secret{"ca": {Data: ca.Data()}},
	}
	for range 3 { // The CAs are written first.
		for _, w := range certificates.Next(in).Writes {
			w.Secret.ResourceVersion, in.Secrets[w.Secret.Name] = "1", w.Secret
		}
	}
	names := func(file string) []string {
		chain, err := pki.ParseBundle(in.Secrets["logs-0-tls"].Data[file])
		g.Expect(err).NotTo(HaveOccurred())
		return chain[0].DNSNames
	}
	g.Expect(names("client_9096.crt")).To(ConsistOf("kafka.corp.example"))
	g.Expect(names("tls.crt")).To(ContainElement("kafka.partner.example"))
}
