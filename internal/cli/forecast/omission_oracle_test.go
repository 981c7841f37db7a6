package forecast

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"sigs.k8s.io/yaml"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// protections is what the nodes and Kubernetes enforce.
type protections struct {
	Topics map[string]topicconfig.Values
	// AtLeast has the numbers that must not fall.
	AtLeast          map[string]int64
	BackupIntervalMs int64
	// Logins has a port with an accepted proof of identity, and each super user.
	Logins []string
	// Sources has the restrictions of a port or a load balancer. One without an entry admits every source.
	Sources map[string][]string
	// Reachable has the ports and load balancers.
	Reachable []string
}

func protectionsOf(f *fixture) protections {
	p := protections{Topics: map[string]topicconfig.Values{}, AtLeast: map[string]int64{}, Sources: map[string][]string{}}
	p.readConfigs(f)
	p.readPod(f, get[*corev1.Pod](f.last.api.store, "logs-0"))
	p.readNetwork(f)
	return p
}

func (p *protections) readConfigs(f *fixture) {
	var node struct {
		Defaults struct {
			MinInSyncReplicas, ReplicationFactor int64
			Flush                                string
		}
		Transactions struct{ IDExpiration string }
	}
	if err := yaml.Unmarshal([]byte(get[*corev1.ConfigMap](f.last.api.store, "logs-nodes").Data[nodeapi.SettingsFile]), &node); err != nil {
		f.Fatal(err)
	}
	defaults := topicconfig.Defaults{topicconfig.MinInsyncReplicas: fmt.Sprint(node.Defaults.MinInSyncReplicas)}
	if node.Defaults.Flush == "Always" {
		defaults[topicconfig.FlushMessages] = "1"
	}
	image := f.last.kafka.controller.Image()
	for topic := range image.Topics() {
		p.Topics[topic.Name], _ = defaults.Values(topicconfig.In(image, topic.Name))
	}
	idExpiration, _ := time.ParseDuration(cmp.Or(node.Transactions.IDExpiration, "168h"))
	p.AtLeast["the expiration of transactional ids"] = idExpiration.Milliseconds()
	p.AtLeast["the retention of offsets"] = brokerconfig.Number(image, 0, brokerconfig.OffsetsRetention)
	p.AtLeast["the default replication factor"] = node.Defaults.ReplicationFactor
}

func (p *protections) readPod(f *fixture, pod *corev1.Pod) {
	for _, l := range specs.ServedListeners(pod) {
		if l.Port != hwv1alpha1.DefaultPort {
			p.Reachable = append(p.Reachable, fmt.Sprint("port ", l.Port))
		}
		// The default login is the closed one, to which any listener may return.
		if !l.TLS || !slices.Equal(l.Authentication, []hwv1alpha1.AuthenticationMethod{hwv1alpha1.AuthenticationScramSHA512}) {
			p.Logins = append(p.Logins, fmt.Sprint(l.Port, " ", l.Authentication, " TLS ", l.TLS))
		}
	}
	p.Logins = append(p.Logins, specs.SuperUsersOf(pod)...)
	if specs.AuthorizationOf(pod) != hwv1alpha1.AuthorizationEnforce {
		p.Logins = append(p.Logins, "anyone without an ACL")
	}
	for _, l := range f.last.replicaSet().Status.AppliedListeners() {
		if o := l.OIDC; o != nil {
			p.Logins = append(p.Logins, fmt.Sprint("tokens ", o.Issuer, o.Audiences, *o.Principal))
		}
	}
	if pod.Annotations[specs.AnnotationRackKey] != "" {
		p.AtLeast["the use of racks"] = 1
	}
	p.readBucket(f, pod)
}

func (p *protections) readBucket(f *fixture, pod *corev1.Pod) {
	var tiering nodeapi.Tiering
	for _, argument := range pod.Spec.Containers[0].Command {
		if value, found := strings.CutPrefix(argument, "--tiered-storage="); found {
			if err := yaml.Unmarshal([]byte(value), &tiering); err != nil {
				f.Fatal(err)
			}
		}
	}
	p.BackupIntervalMs = tiering.BackupIntervalMillis
	p.AtLeast["the life of restore points"] = tiering.BackupKeepMillis
	p.AtLeast["the deletion delay"] = tiering.DeletionDelayMillis
}

func (p *protections) readNetwork(f *fixture) {
	for _, policy := range all[*networkingv1.NetworkPolicy](f.last.api.store) {
		for _, rule := range policy.Spec.Ingress {
			for _, port := range rule.Ports {
				for _, peer := range rule.From {
					p.Sources["port "+port.Port.String()] = append(p.Sources["port "+port.Port.String()], peer.String())
				}
			}
		}
	}
	p.Reachable = append(p.Reachable, fmt.Sprint("port ", specs.PortInternal), fmt.Sprint("port ", specs.PortHTTP))
	for _, service := range all[*corev1.Service](f.last.api.store) {
		if service.Spec.Type != corev1.ServiceTypeLoadBalancer {
			continue
		}
		p.Reachable = append(p.Reachable, service.Name, service.Name+"'s scheme")
		p.Sources[service.Name] = service.Spec.LoadBalancerSourceRanges
		p.Sources[service.Name+"'s scheme"] = strings.Fields(service.Annotations["service.beta.kubernetes.io/aws-load-balancer-scheme"])
	}
}

// lostIn describes what p has and next lacks.
func (p protections) lostIn(next protections) (harms []string) {
	check := func(holds bool, format string, args ...any) {
		if !holds {
			harms = append(harms, fmt.Sprintf(format, args...))
		}
	}
	for name, was := range p.Topics {
		is := next.Topics[name]
		for _, r := range sampleRecords() {
			if r.survives(was) && !r.survives(is) {
				check(false, "topic %s loses %+v", name, r)
				break
			}
		}
		check(is.MinInsyncReplicas >= was.MinInsyncReplicas && is.FlushMessages <= was.FlushMessages && (was.UncleanLeaderElection || !is.UncleanLeaderElection),
			"topic %s is less durable: %+v", name, is)
	}
	for name, was := range p.AtLeast {
		check(next.AtLeast[name] >= was, "%s falls from %d to %d", name, was, next.AtLeast[name])
	}
	check(next.BackupIntervalMs > 0 && next.BackupIntervalMs <= p.BackupIntervalMs, "the backup interval is %d ms", next.BackupIntervalMs)
	for _, login := range next.Logins {
		check(slices.Contains(p.Logins, login), "the cluster admits %s", login)
	}
	for _, target := range next.Reachable {
		was, is := p.Sources[target], next.Sources[target]
		added := slices.ContainsFunc(is, func(source string) bool { return !slices.Contains(was, source) })
		check(slices.Contains(p.Reachable, target) && (len(was) == 0 || len(is) > 0 && !added), "%s admits %q instead of %q", target, is, was)
	}
	return harms
}

// record is one that a topic may have.
type record struct {
	Age                                               time.Duration
	BytesAfter                                        int64
	Superseded, Tombstone, OnlyInBucket, OldTimestamp bool
}

func sampleRecords() (all []record) {
	const day = 24 * time.Hour
	for _, age := range []time.Duration{time.Minute, 2 * time.Hour, 2 * day, 10 * day, 100 * day} {
		all = append(all, record{Age: age}, record{Age: age, BytesAfter: 1 << 35}, record{Age: age, Superseded: true},
			record{Age: age, Tombstone: true}, record{Age: age, OnlyInBucket: true}, record{Age: age, OldTimestamp: true})
	}
	return all
}

func (r record) survives(c topicconfig.Values) bool {
	age := r.Age.Milliseconds()
	if r.OldTimestamp && !c.LogAppendTime && c.Delete {
		age = math.MaxInt64
	}
	expired := c.Delete && (c.RetentionMs >= 0 && age > c.RetentionMs || c.RetentionBytes >= 0 && r.BytesAfter > c.RetentionBytes)
	compacted := c.Compact && age > c.MinCompactionLagMs && (r.Superseded || r.Tombstone && age > c.DeleteRetentionMs)
	return !expired && !compacted && (c.RemoteStorage || !r.OnlyInBucket)
}
