package kafkaspec

import (
	"fmt"
	"strings"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// Resource is a Kafka or a KafkaNodePool.
type Resource struct {
	// Subject identifies it in findings.
	Subject string
	Name    string
	// Version is that of Kafka, or "" if it is unknown.
	Version string
	// Labels and Spec are decoded from YAML or JSON.
	Labels map[string]any
	Spec   any
}

// Finding is something that was left out or behaves differently. Unless it is a warning, it needs no action.
type Finding struct {
	Subject, Message string
	Warning          bool
}

// Options describe the ReplicaSet.
type Options struct {
	ReplicaSet string
	// KeepCA references the Secrets of Strimzi's CAs, so that clients keep their trust stores and certificates.
	KeepCA bool
	// KeepAddresses keeps the node ports, IP addresses and DNS names that Strimzi's Services claim.
	KeepAddresses bool
}

// converter builds one spec.
type converter struct {
	Options
	// cluster is the name of the Kafka resource, from which Strimzi derives those of its Services and Secrets.
	cluster string
	version string
	// labels are those of the Kafka resource, and pools the names of its node pools.
	labels map[string]any
	pools  []string
	kafka  field
	spec   hwv1alpha1.ReplicaSetSpec
}

// Convert returns the spec for a Kafka resource and the node pools that belong to it, or an error if no safe spec exists.
// The findings may explain the error.
func Convert(kafka Resource, pools []Resource, o Options) (hwv1alpha1.ReplicaSetSpec, []Finding, error) {
	var findings []Finding
	root := newDocument(kafka, &findings)
	c := &converter{Options: o, cluster: kafka.Name, version: kafka.Version, labels: kafka.Labels, kafka: root.at("kafka")}
	documents := []field{root}
	var groups []nodeGroup
	for _, pool := range pools {
		documents, c.pools = append(documents, newDocument(pool, &findings)), append(c.pools, pool.Name)
		groups = append(groups, nodeGroup{name: pool.Name, own: documents[len(documents)-1], inherited: c.kafka})
	}
	brokers, err := c.convertNodes(groups, root.at("zookeeper"))
	if err == nil {
		err = c.convertAuthorization(c.kafka.at("authorization"))
	}
	if err == nil {
		err = c.convertListeners(brokers)
	}
	if err != nil {
		return hwv1alpha1.ReplicaSetSpec{}, findings, err
	}
	c.chooseClientAccess()
	c.convertConfig(c.kafka.at("config"))
	c.convertOperations(root)
	for _, document := range documents {
		document.dropRest()
	}
	return c.spec, findings, nil
}

func (c *converter) convertAuthorization(f field) error {
	if !f.isSet() {
		return nil
	}
	superUsers, err := parse[[]string](f.at("superUsers"))
	if err != nil {
		return err
	}
	c.spec.Authorization = &hwv1alpha1.AuthorizationSpec{}
	for _, name := range unique(superUsers) {
		c.spec.Authorization.SuperUsers = append(c.spec.Authorization.SuperUsers, "User:"+name)
	}
	if kind := take[string](f.at("type")); kind != "simple" {
		f.skip()
		f.warn("has the type %.64q, and Highwater has only ACLs: it denies everything except to the super users until you give Users ACLs", kind)
	}
	return nil
}

// chooseClientAccess opens a cluster whose source does not secure every client, because those clients would be locked out.
func (c *converter) chooseClientAccess() {
	var causes []string
	for _, l := range c.spec.DeclaredListeners() {
		if !l.TLS {
			causes = append(causes, "listener "+l.Name+" has no TLS")
		}
		if len(l.Authentication) == 0 {
			causes = append(causes, "listener "+l.Name+" admits anonymous clients")
		}
	}
	if c.spec.Authorization == nil {
		causes = append(causes, "no ACLs apply")
	}
	if len(causes) > 0 {
		c.spec.ClientAccess = hwv1alpha1.ClientAccessOpen
		c.kafka.report(true, "the ReplicaSet has clientAccess: Open, because in the source %s; docs/security.md describes how to close it", strings.Join(causes, ", "))
	}
}

// maxValidityDays is the limit of spec.tls.userCertificateLifetime.
const maxValidityDays = 3650

// convertOperations converts the settings outside of nodes, listeners and configs.
func (c *converter) convertOperations(root field) {
	if key := take[string](c.kafka.at("rack", "topologyKey")); key != "" {
		c.spec.Rack = &hwv1alpha1.RackSpec{TopologyKey: key}
		if kind := c.kafka.at("rack", "type"); kind.value == "topology-label" {
			kind.skip()
		}
		if !c.kafka.at("config", replicaSelector).isSet() {
			c.kafka.at("rack").warn("also enables follower reads here; remove client.rack from consumers that must use leaders")
		}
	}
	if days := take[int](root.at("clientsCa", "validityDays")); days > 0 {
		c.spec.TLS = &hwv1alpha1.TLSSpec{UserCertificateLifetime: new(hwv1alpha1.Duration(fmt.Sprint(min(days, maxValidityDays), "d")))}
		if days > maxValidityDays {
			root.at("clientsCa", "validityDays").warn("became %d, the maximum", maxValidityDays)
		}
	}
	for _, ca := range []string{"clusterCa", "clientsCa"} {
		if f := root.at(ca, "generateCertificateAuthority"); f.isSet() && !take[bool](f) && !c.KeepCA {
			f.warn("is false, but the ReplicaSet gets CAs of its own; pass --keep-ca to use yours")
		}
	}
	for _, rule := range root.at("cruiseControl", "autoRebalance").items() {
		if rule.at("mode").value == "add-brokers" {
			c.spec.Rebalance = &hwv1alpha1.RebalanceSpec{AfterScaleUp: true}
		}
	}
	for _, operator := range []string{"topicOperator", "userOperator"} {
		if f := root.at("entityOperator", operator, "watchedNamespace"); f.isSet() {
			f.warn("is not converted: pass --namespace to put the Topics and Users in the ReplicaSet's namespace, " +
				"or grant theirs in spec.tenants and add replicaSetRef.namespace to each")
		}
	}
}

// unique returns a list without repetitions, in its order.
func unique[T comparable](list []T) (kept []T) {
	seen := map[T]bool{}
	for _, member := range list {
		if !seen[member] {
			seen[member], kept = true, append(kept, member)
		}
	}
	return kept
}
