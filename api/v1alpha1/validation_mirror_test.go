package v1alpha1_test

import (
	"fmt"
	"strings"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client"
)

func TestAMirrorSendsPlainOnlyWithTLS(t *testing.T) {
	const spec = partition + "topics: {include: [orders]}, source: {bootstrapServers: ['kafka:9092'], %s" +
		"sasl: {mechanism: %s, username: mirror, passwordSecretRef: {name: mirror}}}"
	for _, c := range []struct {
		tls, mechanism string
		rejected       bool
	}{{"", "Plain", true}, {"tls: {}, ", "Plain", false}, {"", "ScramSHA512", false}} {
		err := api.Create(t.Context(), object(t, "Mirror", "kafka", fmt.Sprintf(spec, c.tls, c.mechanism)), client.DryRunAll)
		if (err != nil) != c.rejected || err != nil && !strings.Contains(err.Error(), "requires encryption") {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
