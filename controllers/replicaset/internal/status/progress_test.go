package status

import (
	"strings"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
)

func TestALongItemDoesNotHideWhatElseWaits(t *testing.T) {
	g := NewWithT(t)
	all := []findings.Progress{{Message: strings.Repeat("é", 900) + "; waiting for a"}, {Message: "waiting for a"}, {Message: "b waits"}}
	message := progressMessage(all, []string{"c waits"})
	g.Expect(message).To(HaveSuffix("é.... Also: b waits. Also: c waits"))
	g.Expect(len(message)).To(BeNumerically("<=", 1024))
}
