package controllers_test

import (
	"context"
	"fmt"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// externalServices returns the Services of external listeners by name.
func (f *fixture) externalServices(ctx context.Context) map[string]corev1.Service {
	GinkgoHelper()
	var list corev1.ServiceList
	Expect(api.List(ctx, &list, client.InNamespace(f.namespace), client.HasLabels{specs.LabelListener})).To(Succeed())
	services := map[string]corev1.Service{}
	for _, service := range list.Items {
		services[service.Name] = service
	}
	return services
}

// assignLoadBalancer plays the load balancer controller.
func (f *fixture) assignLoadBalancer(ctx context.Context, name, host string) {
	GinkgoHelper()
	Eventually(func() error {
		service := f.externalServices(ctx)[name]
		service.Status.LoadBalancer.Ingress = []corev1.LoadBalancerIngress{{Hostname: host}}
		return api.Status().Update(ctx, &service)
	}).Should(Succeed())
}

var _ = Describe("An external listener", func() {
	const plain = "{name: plain, port: 9092, tls: false}"
	var f *fixture
	BeforeEach(func(ctx SpecContext) { f = newFixture(ctx) })
	advertised := func(ctx context.Context) (all []string) {
		pods := f.pods(ctx)
		for id := range int32(3) {
			all = append(all, pods[podName(id)].Annotations[specs.AdvertisedAnnotation(9097)])
		}
		return all
	}
	listeners := func(ctx context.Context) []hwv1alpha1.ListenerStatus { return f.getSet(ctx).Status.Listeners }

	It("gets its addresses from load balancers, which may be pending or change, without a restart", core, func(ctx SpecContext) {
		rs := f.set(withFields("listeners: [" + plain + ", {name: outside, port: 9097, type: LoadBalancer, tls: false, " +
			"service: {externalTrafficPolicy: Local, loadBalancerSourceRanges: [192.0.2.0/24]}}]"))
		Expect(api.Create(ctx, rs)).To(Succeed())
		f.eventuallyPods(ctx, specs.Nodes(omission.InForce(rs)))
		f.ready(ctx)
		f.register(ctx, rs)
		replaced := f.replacedSince(ctx)
		f.assignLoadBalancer(ctx, "logs-9097-0", "zero.example")
		Eventually(advertised).WithArguments(ctx).Should(HaveExactElements("zero.example:9097", nodeapi.AddressPending, nodeapi.AddressPending))
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetReady, metav1.ConditionTrue, hwv1alpha1.ReasonAllServing)
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonAddressPending, "Services logs-9097, logs-9097-1, logs-9097-2;")
		Expect(listeners(ctx)[1]).To(And(HaveField("State", hwv1alpha1.ListenerPending), HaveField("Bootstrap", "")))

		for name, host := range map[string]string{"logs-9097": "all", "logs-9097-0": "new", "logs-9097-1": "one", "logs-9097-2": "two"} {
			f.assignLoadBalancer(ctx, name, host+".example")
		}
		Eventually(advertised).WithArguments(ctx).Should(HaveExactElements("new.example:9097", "one.example:9097", "two.example:9097"))
		Eventually(listeners).WithArguments(ctx).Should(ContainElement(hwv1alpha1.ListenerStatus{
			Name: "outside", Bootstrap: "all.example:9097", Port: 9097, Type: hwv1alpha1.ListenerLoadBalancer, State: hwv1alpha1.ListenerReady,
			Applied: `{"name":"outside","port":9097,"type":"LoadBalancer","tls":false,` +
				`"service":{"externalTrafficPolicy":"Local","loadBalancerSourceRanges":["192.0.2.0/24"]}}`,
		}))

		By("changing the type")
		nodePort := f.externalServices(ctx)["logs-9097-1"].Spec.Ports[0].NodePort
		f.edit(ctx, func(spec *hwv1alpha1.ReplicaSetSpec) {
			l := &spec.DeclaredListeners()[1]
			l.Type, l.Service, l.Advertised = hwv1alpha1.ListenerNodePort, nil, &hwv1alpha1.AdvertisedAddress{Host: "nodes.example"}
		})
		Eventually(advertised).WithArguments(ctx).Should(ContainElement(fmt.Sprint("nodes.example:", nodePort)))
		f.edit(ctx, func(spec *hwv1alpha1.ReplicaSetSpec) {
			spec.DeclaredListeners()[1].Type = hwv1alpha1.ListenerClusterIP
			spec.DeclaredListeners()[1].Advertised = nil
		})
		Eventually(advertised).WithArguments(ctx).Should(ContainElement("logs-9097-1." + f.namespace + ".svc:9097"))
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetProgressing, metav1.ConditionFalse, hwv1alpha1.ReasonSettled)
		Expect(replaced()).To(BeEmpty())
	})

	It("keeps its Services and policy rule until the last broker has stopped serving it", func(ctx SpecContext) {
		f.start(ctx, withFields("networkPolicy: {}, listeners: ["+plain+", {name: outside, port: 9097, type: ClusterIP, tls: false}]"))
		policy := &networkingv1.NetworkPolicy{}
		readPolicy := func() error {
			return api.Get(ctx, client.ObjectKey{Namespace: f.namespace, Name: "logs-nodes"}, policy)
		}
		rules := func() ([]networkingv1.NetworkPolicyIngressRule, error) {
			policy = &networkingv1.NetworkPolicy{}
			err := readPolicy()
			return policy.Spec.Ingress, err
		}
		f.edit(ctx, func(spec *hwv1alpha1.ReplicaSetSpec) {
			spec.Paused, spec.Listeners = true, new(spec.DeclaredListeners()[:1])
		})
		Eventually(listeners).WithArguments(ctx).Should(ContainElement(And(HaveField("Name", "outside"), HaveField("State", hwv1alpha1.ListenerRemoving))))
		Expect(f.externalServices(ctx)).To(HaveLen(4))
		Expect(rules()).To(HaveLen(3))

		f.edit(ctx, func(spec *hwv1alpha1.ReplicaSetSpec) { spec.Paused = false })
		Expect(f.finishRoll(ctx)).To(ConsistOf(int32(0), int32(1), int32(2)))
		Eventually(f.externalServices).WithArguments(ctx).Should(BeEmpty())
		Eventually(listeners).WithArguments(ctx).Should(HaveLen(1))
		Eventually(rules).Should(HaveLen(2))

		f.edit(ctx, func(spec *hwv1alpha1.ReplicaSetSpec) { spec.NetworkPolicy.Enabled = new(false) })
		Eventually(readPolicy).Should(MatchError(apierrors.IsNotFound, "IsNotFound"))
	})

	It("has a Service for each broker as the ReplicaSet scales", func(ctx SpecContext) {
		f.start(ctx, withFields("listeners: [{name: outside, port: 9097, type: ClusterIP, tls: false}]"))
		f.edit(ctx, func(spec *hwv1alpha1.ReplicaSetSpec) { spec.Replicas = 4 })
		Eventually(f.externalServices).WithArguments(ctx).Should(And(HaveLen(5), HaveKey("logs-9097-3")))
		f.startPod(ctx, 3)
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetProgressing, metav1.ConditionFalse, hwv1alpha1.ReasonSettled)
		f.edit(ctx, func(spec *hwv1alpha1.ReplicaSetSpec) { spec.Replicas = 3 })
		f.reassignUntil(ctx, "", hwv1alpha1.ReasonSettled)
		Eventually(f.externalServices).WithArguments(ctx).Should(And(HaveLen(4), Not(HaveKey("logs-9097-3"))))
	})
})

var _ = Describe("A listener's bootstrapAlias", func() {
	It("keeps the listener's previous port until no pod serves it", func(ctx SpecContext) {
		f := newFixture(ctx)
		f.start(ctx, withFields("listeners: [{name: a, port: 9293, tls: false, bootstrapAlias: old}]"))
		ports := func() ([]corev1.ServicePort, error) {
			var s corev1.Service
			err := api.Get(ctx, client.ObjectKey{Namespace: f.namespace, Name: "old"}, &s)
			return s.Spec.Ports, err
		}
		previous, next := HaveField("Name", "client-9293"), HaveField("Name", "client-9093")
		f.edit(ctx, func(s *spec) { s.DeclaredListeners()[0].Port, s.Paused = 9093, true })
		// The headless Service would be rejected if it listed the pods' port 9293 for both.
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonRollPaused, "the restart of nodes 0, 1, 2")
		Expect(ports()).To(ConsistOf(previous, next))

		f.edit(ctx, func(s *spec) { s.Paused = false })
		f.finishRoll(ctx)
		Eventually(ports).Should(ConsistOf(next))
	})

	It("waits for another Service to give up the name, and is deleted with the field", func(ctx SpecContext) {
		f := newFixture(ctx)
		key := client.ObjectKey{Namespace: f.namespace, Name: "old-kafka-bootstrap"}
		service := func() (*corev1.Service, error) {
			s := &corev1.Service{}
			return s, api.Get(ctx, key, s)
		}
		other := &corev1.Service{
			ObjectMeta: metav1.ObjectMeta{Namespace: key.Namespace, Name: key.Name}, Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{Port: 9093}}},
		}
		Expect(api.Create(ctx, other)).To(Succeed())
		f.start(ctx, withFields("listeners: [{name: a, port: 9092, tls: false}, {name: b, port: 9093, tls: false}, {name: c, port: 9094, tls: false}]"))
		replaced := f.replacedSince(ctx)
		alias := func(names ...string) {
			f.edit(ctx, func(spec *hwv1alpha1.ReplicaSetSpec) {
				for i, name := range names {
					spec.DeclaredListeners()[i].BootstrapAlias = name
				}
			})
		}
		alias(key.Name, key.Name)
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonSpecNotApplied, "delete it to move its clients")
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetReady, metav1.ConditionTrue, hwv1alpha1.ReasonAllServing)
		Expect(service()).To(HaveField("ResourceVersion", other.ResourceVersion))

		Expect(api.Delete(ctx, other)).To(Succeed())
		Eventually(service).Should(HaveField("Spec.Ports", HaveExactElements(HaveField("TargetPort.StrVal", "external"), HaveField("TargetPort.StrVal", "client-9093"))))
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetProgressing, metav1.ConditionFalse, hwv1alpha1.ReasonSettled)

		alias("", "logs-nodes")
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonSpecNotApplied, "needs the name logs-nodes")
		Eventually(func() error { return api.Get(ctx, key, &corev1.Service{}) }).Should(Satisfy(apierrors.IsNotFound))
		Expect(replaced()).To(BeEmpty())
	})
})
