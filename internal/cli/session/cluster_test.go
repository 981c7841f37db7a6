package session

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/wire"
)

// runningPods is a local cluster with the addresses of the pods that run.
type runningPods map[string]string

func (r runningPods) PodAddress(_ context.Context, _, pod, _ string) (string, error) {
	if address, runs := r[pod]; runs {
		return address, nil
	}
	return "", errors.New("the pod is down")
}

// startServer returns the address of a server that runs until the test ends.
func startServer(t *testing.T, config wire.ServerConfig) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server, err := wire.NewServer(config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Close() })
	go func() { _ = server.Serve(listener) }()
	return listener.Addr().String()
}

func TestOnlyABrokerThatRespondsIsASeed(t *testing.T) {
	address := startServer(t, wire.ServerConfig{Listener: wire.External, Handler: wire.HandlerFunc(func(*wire.Request) {})})
	rs := replicaSet("logs")
	rs.Spec.Replicas = 3
	c := &Cluster{ReplicaSet: rs, names: rs, local: runningPods{"logs-1": address}}
	c.Dialer = &wire.Dialer{DialContext: c.DialContext, Timeout: time.Hour}
	client, err := c.Kafka(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	seeds, _ := client.OptValue(kgo.SeedBrokers).([]string)
	if want := []string{c.Address(1, specs.PortExternal)}; !slices.Equal(seeds, want) {
		t.Errorf("seeds are %q, want %q", seeds, want)
	}
}

func TestAHibernatedClusterIsNotContacted(t *testing.T) {
	c := &Cluster{ReplicaSet: &resolved.ReplicaSet{
		Spec:   hwv1alpha1.ReplicaSetSpec{Hibernate: true},
		Status: hwv1alpha1.ReplicaSetStatus{Conditions: []metav1.Condition{{Type: hwv1alpha1.ReplicaSetReady, Reason: hwv1alpha1.ReasonHibernated}}},
	}}
	_, kafkaErr := c.Kafka(t.Context())
	_, metadataErr := c.Metadata(t.Context())
	for _, err := range []error{kafkaErr, metadataErr} {
		if err == nil || !strings.Contains(err.Error(), "set spec.hibernate to false") {
			t.Errorf("got %v", err)
		}
	}
}

func (runningPods) ServiceAddresses(context.Context, string, string, string) ([]string, error) {
	return nil, errors.ErrUnsupported
}
