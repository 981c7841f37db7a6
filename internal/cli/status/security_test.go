package status

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/clitest"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestListenersAndSecurityAreShownAndOnlyCertificatesDegrade(t *testing.T) {
	c := clitest.New(metadata.Empty(), 3)
	status := &c.ReplicaSet.Status
	status.Listeners = []hwv1alpha1.ListenerStatus{
		{Name: "plain", Port: 9092, Bootstrap: "logs-bootstrap.default.svc:9092", State: hwv1alpha1.ListenerReady},
		{Name: "tls", Port: 9096, State: hwv1alpha1.ListenerPending, Security: &hwv1alpha1.ListenerSecurity{TLS: true, Authentication: []hwv1alpha1.AuthenticationMethod{"Plain"}}},
	}
	status.TLS = &hwv1alpha1.TLSStatus{Certificates: []hwv1alpha1.CertificateStatus{
		{Name: "cluster-ca", NotAfter: metav1.NewTime(clitest.Now.Add(time.Hour))}, {Name: "node", NotAfter: metav1.NewTime(clitest.Now)},
	}}
	status.Conditions = append(status.Conditions,
		metav1.Condition{Type: hwv1alpha1.ReplicaSetSecured, Status: metav1.ConditionFalse, Reason: hwv1alpha1.ReasonPlaintextListener, Message: "listener plain"})
	o := &observed{now: clitest.Now, rs: c.ReplicaSet, pods: c.Pods, metadata: c.Metadata}
	if r := snapshotOf(o).Report; r.Health != Healthy {
		t.Errorf("an unsecured cluster is %s: %q", r.Health, r.Problems)
	}

	status.Conditions = append(status.Conditions,
		metav1.Condition{Type: hwv1alpha1.ReplicaSetCertificatesValid, Status: metav1.ConditionFalse, Reason: hwv1alpha1.ReasonCertificateExpiring, Message: "renew it"})
	r := snapshotOf(o).Report
	if r.Health != Degraded || !strings.Contains(r.Problems[0], "(CertificateExpiring): renew it") {
		t.Errorf("with an expiring certificate, the cluster is %s: %q", r.Health, r.Problems)
	}
	var text strings.Builder
	layout{}.access(&text, r)
	if diff := cmp.Diff(`Listener:    plain at logs-bootstrap.default.svc:9092 (plaintext, no authentication)
Listener:    tls at port 9096 (TLS, Plain): Pending
Secured:     no (PlaintextListener): listener plain
TLS:         certificates not valid (CertificateExpiring); first expiry 2026-01-02T03:04:05Z (node)
`, text.String()); diff != "" {
		t.Error(diff)
	}
}
