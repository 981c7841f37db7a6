package listeners

import (
	"testing"

	. "github.com/onsi/gomega"

	"github.com/highwater-io/highwater/controllers/replicaset/internal/fixture"
	"github.com/highwater-io/highwater/controllers/specs"
)

func TestAnExistingServiceGetsTheAppProtocolAndKeepsOthers(t *testing.T) {
	g, wanted := NewWithT(t), specs.NodesService(fixture.Healthy().RS)
	existing := wanted.DeepCopy()
	first, http := &existing.Spec.Ports[0], &existing.Spec.Ports[len(existing.Spec.Ports)-1]
	first.AppProtocol, http.AppProtocol = new("tls"), nil
	g.Expect(changePorts(existing, wanted)).To(BeTrue())
	g.Expect(existing.Spec.Ports).To(ContainElements(
		And(HaveField("Name", "http"), HaveField("AppProtocol", new("tcp"))), HaveField("AppProtocol", new("tls"))))
	g.Expect(changePorts(existing, wanted)).To(BeFalse())
}
