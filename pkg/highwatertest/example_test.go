package highwatertest_test

import (
	"context"
	"fmt"
	"time"

	"github.com/go-logr/logr"
	"github.com/twmb/franz-go/pkg/kgo"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/envtest"
	"sigs.k8s.io/controller-runtime/pkg/log"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/highwatertest"
)

// A producer continues while a follower is isolated. The caller starts the environment first and stops it last.
// KUBEBUILDER_ASSETS must name the API server's directory, which "highwater dev assets" prints.
func ExampleStart() {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	log.SetLogger(logr.Discard())

	env := &envtest.Environment{ControlPlaneStartTimeout: 2 * time.Minute, ControlPlaneStopTimeout: 2 * time.Minute}
	env.ControlPlane.GetAPIServer().Configure().Set("enable-admission-plugins", "OwnerReferencesPermissionEnforcement") // As on OpenShift.
	_, err := env.Start()
	check(err)
	defer func() { check(env.Stop()) }()
	cluster, err := highwatertest.Start(ctx, env, highwatertest.Options{})
	check(err)
	defer cluster.Stop()

	// The Create methods wait until the object is ready, and fill in its status.
	logs := highwatertest.NewReplicaSet("default", "logs", 3)
	orders := highwatertest.NewPartition(logs, "orders", 3)
	check(cluster.CreateReplicaSet(ctx, logs))
	check(cluster.CreatePartition(ctx, orders))
	fmt.Println("in-sync replicas:", len(orders.Status.ISR))

	// A fault takes time to reach the status, so wait for a condition.
	follower := (*orders.Status.Leader + 1) % 3
	check(cluster.Isolate(logs, follower))
	check(cluster.WaitFor(ctx, orders, highwatertest.HaveCondition(hwv1alpha1.PartitionInSync, metav1.ConditionFalse)))
	fmt.Println("in-sync replicas:", len(orders.Status.ISR))

	// The addresses in the status need cluster DNS, which envtest lacks.
	seeds, err := cluster.Bootstrap(ctx, logs)
	check(err)
	producer, err := kgo.NewClient(kgo.SeedBrokers(seeds...), kgo.DefaultProduceTopic("orders"))
	check(err)
	defer producer.Close()
	record, err := producer.ProduceSync(ctx, kgo.StringRecord("paid")).First()
	check(err)
	fmt.Println("produced at offset", record.Offset)
	// Output:
	// in-sync replicas: 3
	// in-sync replicas: 2
	// produced at offset 0
}

// A condition matches only once the operator has observed the latest spec, so a wait after an edit cannot end on the
// status from before it.
func ExampleHaveCondition() {
	orders := highwatertest.NewPartition(highwatertest.NewReplicaSet("default", "logs", 3), "orders", 3)
	orders.Generation = 1
	orders.Status.Conditions = []metav1.Condition{{Type: hwv1alpha1.PartitionInSync, Status: metav1.ConditionTrue, ObservedGeneration: 1}}
	inSync := highwatertest.HaveCondition(hwv1alpha1.PartitionInSync, metav1.ConditionTrue)
	fmt.Println(inSync.Match(orders))

	orders.Generation++ // The API server does this when the spec changes.
	fmt.Println(inSync.Match(orders))
	// Output:
	// true <nil>
	// false <nil>
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
