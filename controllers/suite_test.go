package controllers_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/yaml"

	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/clustertest"
	"github.com/highwater-io/highwater/controllers/partition"
	"github.com/highwater-io/highwater/controllers/salvage"
	"github.com/highwater-io/highwater/controllers/setup"
	"github.com/highwater-io/highwater/internal/testkit/checkout"
	"github.com/highwater-io/highwater/internal/testkit/testenv"
	"github.com/highwater-io/highwater/internal/testkit/wait"
)

// api is the administrator's client; it reads from the API server.
var api client.Client

// watching is the same, for who wants to see every write.
var watching client.WithWatch

// operatorImage is what nodes run when the ReplicaSet names no image.
const operatorImage = "example.com/highwater:test"

// flappingRule counts as the product does. Its pause is short, and no stall of the machine can end an episode.
var flappingRule = partition.FlappingRule{Exits: partition.DefaultFlapping.Exits, Window: time.Hour, Pause: 2 * time.Second, Calm: time.Hour}

// pace is the product's, in a shorter time.
var pace = wait.Scaled(time.Second)

// core marks the main spec of each operation. make test runs only these, and make test-race runs all specs.
var core = Label("core")

const suiteName = "Controllers on a real API server"

func TestControllers(t *testing.T) {
	config, _ := GinkgoConfiguration()
	focused := len(config.FocusStrings)+len(config.FocusFiles) > 0 || config.ParallelTotal > 1
	switch {
	case *shard >= 0:
		config.FocusStrings, config.FailOnEmpty = focusOnShard(t, config), true
	case *shards > 1 && !focused:
		runShards(t)
		return
	}
	debug.SetGCPercent(200)
	RegisterFailHandler(Fail)
	// The operator retries a rejected write after up to 30 s.
	SetDefaultEventuallyTimeout(wait.Scaled(time.Minute))
	SetDefaultEventuallyPollingInterval(50 * time.Millisecond)
	if testing.Short() {
		config.RandomSeed = 1 // a fixed order of specs
	}
	RunSpecs(t, suiteName, config)
}

var _ = BeforeSuite(func() {
	ctrl.SetLogger(logr.FromSlogHandler(testLog()))
	stop, config, err := testenv.Start(context.Background())
	Expect(err).NotTo(HaveOccurred())
	DeferCleanup(func() { Expect(stop()).To(Succeed()) })
	scheme, err := setup.Scheme()
	Expect(err).NotTo(HaveOccurred())
	watching, err = client.NewWithWatch(config, client.Options{Scheme: scheme})
	api = watching
	Expect(err).NotTo(HaveOccurred())
	applyRBAC()

	// The operator acts with the rights of the ServiceAccount that is shipped, and no others.
	own := rest.CopyConfig(config)
	own.Impersonate = rest.ImpersonationConfig{
		UserName: "system:serviceaccount:highwater-system:highwater-operator",
		Groups:   []string{"system:serviceaccounts", "system:serviceaccounts:highwater-system", "system:authenticated"},
	}
	own.Wrap(salvage.Transport(ctrl.Log))
	cache := setup.CacheOptions(nil)
	transform := cache.DefaultTransform
	cache.DefaultTransform = func(object any) (any, error) {
		delayRandomly()
		return transform(object)
	}
	mgr, err := ctrl.NewManager(own, ctrl.Options{
		Scheme: scheme, Cache: cache, Metrics: metricsserver.Options{BindAddress: "0"},
		NewClient: func(config *rest.Config, options client.Options) (_ client.Client, err error) {
			operator.Client, err = client.New(config, options)
			return operator, err
		},
	})
	Expect(err).NotTo(HaveOccurred())
	ctx, cancel := context.WithCancel(context.Background())
	Expect(setup.Controllers(ctx, mgr, clusters.open, setup.Options{NodeImage: operatorImage, Flapping: flappingRule, Pace: pace})).To(Succeed())
	ended := make(chan error, 1)
	go func() { ended <- mgr.Start(ctx) }()
	DeferCleanup(func() {
		cancel()
		Eventually(ended).Should(Receive(BeNil()))
		Expect(clusters.openConnections()).To(BeZero(), "the end of the manager closes every connection")
	})
})

// applyRBAC makes what config/rbac ships.
func applyRBAC() {
	files, err := filepath.Glob(filepath.Join(checkout.Root(), "config", "rbac", "*.yaml"))
	Expect(err).NotTo(HaveOccurred())
	files = append(files, filepath.Join(checkout.Root(), "config", "prerequisites", "namespace.yaml"))
	var later []*unstructured.Unstructured
	for _, file := range files {
		text, err := os.ReadFile(file)
		Expect(err).NotTo(HaveOccurred())
		object := &unstructured.Unstructured{}
		Expect(yaml.Unmarshal(text, &object.Object)).To(Succeed())
		switch object.GetKind() {
		case "Kustomization":
		case "Namespace":
			Expect(api.Create(context.Background(), object)).To(Succeed())
		default:
			later = append(later, object)
		}
	}
	Expect(later).NotTo(BeEmpty())
	for _, object := range later {
		Expect(api.Create(context.Background(), object)).To(Succeed(), object.GetName())
	}
}

// clusters gives each namespace a cluster of its own.
var clusters = &farm{all: map[string]*clustertest.Cluster{}}

type farm struct {
	mu  sync.Mutex
	all map[string]*clustertest.Cluster
	// registry receives the changes of all clusters. It is known once the operator has opened a connection.
	registry func(cluster.Change)
}

func (f *farm) of(namespace string) *clustertest.Cluster {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.all[namespace] == nil {
		f.all[namespace] = clustertest.New()
		f.all[namespace].LoadCertificatesWith(mountedCertificates)
	}
	return f.all[namespace]
}

func (f *farm) open(target cluster.Target, notify func(cluster.Change)) cluster.Connection {
	connection := f.of(target.ReplicaSet.Namespace).Open(target, notify)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.registry = notify
	return connection
}

// notify announces a change to the operator, even if it has no connection to that cluster.
func (f *farm) notify(change cluster.Change) {
	GinkgoHelper()
	f.mu.Lock()
	defer f.mu.Unlock()
	Expect(f.registry).NotTo(BeNil(), "the operator has not connected to any cluster yet")
	f.registry(change)
}

// canNotify reports whether the operator has connected to a cluster, which provides the function that notify calls.
func (f *farm) canNotify() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.registry != nil
}

func (f *farm) openConnections() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	n := 0
	for _, c := range f.all {
		n += c.Connections()
	}
	return n
}

// forbidden are the log lines in which the API server refused the operator something.
var forbidden struct {
	sync.Mutex
	lines []string
}

func noteForbidden(line string) {
	if strings.Contains(line, "is forbidden") && !strings.Contains(line, "because it is being terminated") && !strings.Contains(line, policyMessage) {
		forbidden.Lock()
		defer forbidden.Unlock()
		forbidden.lines = append(forbidden.lines, line)
	}
}

// Ginkgo's summary names only the line of a failure. Its message may be far above, outside a truncated log.
var _ = ReportAfterSuite("failure messages", func(report Report) {
	for _, spec := range report.SpecReports {
		if spec.Failed() {
			fmt.Printf("\n%s: %.2000s\n", spec.Failure.Location, spec.Failure.Message)
		}
	}
})

var _ = AfterSuite(func() {
	forbidden.Lock()
	defer forbidden.Unlock()
	Expect(forbidden.lines).To(BeEmpty(), "the shipped rights are too narrow")
})
