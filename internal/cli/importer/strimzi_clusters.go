package importer

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/importer/kafkaspec"
)

// nodePoolsKey is the annotation with which a Kafka resource of v1beta2 ignores its KafkaNodePools.
const nodePoolsKey = "strimzi.io/node-pools"

// strimziCluster is a Kafka resource.
type strimziCluster struct {
	object
	// replicaSet is nil unless it was converted.
	replicaSet *hwv1alpha1.ReplicaSet
}

// hosts reports whether an object with a cluster label and a namespace belongs to the cluster. A manifest without a
// namespace is applied to one that the input does not name.
func (c strimziCluster) hosts(cluster, namespace string) bool {
	own := c.text("metadata", "namespace")
	return c.text("metadata", "name") == cluster && (own == namespace || own == "" || namespace == "")
}

func (c strimziCluster) hasPool(pool object) bool {
	return c.hosts(pool.text("metadata", "labels", clusterLabel), pool.text("metadata", "namespace")) && c.text("metadata", "annotations", nodePoolsKey) != "disabled"
}

// version returns the version of Kafka, the nearest one that the resource allows, or "".
func (c strimziCluster) version() string {
	specified, _ := valueText(c.get("spec", "kafka", "version"))
	switch version := cmp.Or(specified, c.text("status", "kafkaVersion")); {
	case version != "":
		return version
	case c.get("spec", "zookeeper") != nil:
		return "3.9"
	case c.text("apiVersion") == strimziGroup+"/v1":
		return "4.0"
	}
	return ""
}

// brokerConfig returns the configs of the Kafka resource, with the results of kafkaspec.ImpliedConfig.
func (c strimziCluster) brokerConfig() (config map[string]string, caveat string) {
	config = configTexts(c.mapping("spec", "kafka", "config"))
	implied, caveat := kafkaspec.ImpliedConfig(c.version(), config)
	maps.Copy(config, implied)
	return config, caveat
}

// secretOf returns the name of the Secret that Strimzi generates for a KafkaUser.
func (clusters strimziClusters) secretOf(user object) string {
	prefix, namespace := "", user.text("metadata", "namespace")
	for _, c := range clusters {
		operator := object{fields: c.mapping("spec", "entityOperator", "userOperator")}
		cluster := user.text("metadata", "labels", clusterLabel)
		if c.hosts(cluster, namespace) || c.hosts(cluster, "") && operator.text("watchedNamespace") == namespace {
			prefix = operator.text("secretPrefix")
		}
	}
	return cmp.Or(user.text("status", "secret"), prefix+user.text("metadata", "name"))
}

// convert gives each cluster its ReplicaSet, or reports what a ReplicaSet that is written by hand needs.
func (clusters strimziClusters) convert(pools []object, to target, r *report) {
	for i := range clusters {
		c := &clusters[i]
		var err error
		if to.skipClusters {
			r.add(note, c.String(), "read only for its topic defaults, because of --clusters=false")
		} else if c.replicaSet, err = clusters.convertOne(i, pools, to, r); err != nil {
			r.add(warning, c.String(), "skipped: %v", err)
		} else {
			continue
		}
		config, caveat := c.brokerConfig()
		if caveat != "" {
			r.add(warning, c.String(), "%s", caveat)
		}
		reportBrokerSettings(c.String(), config, r)
		if superUsers := c.get("spec", "kafka", "authorization", "superUsers"); superUsers != nil && !to.skipUsers {
			names, _ := valueText(superUsers)
			r.add(warning, c.String(), "add its super users (%.200s) to the ReplicaSet's spec.authorization.superUsers, each as User:NAME", names)
		}
	}
	for _, pool := range pools {
		if to.skipClusters {
			r.add(note, pool.String(), "skipped because of --clusters=false")
		} else if !slices.ContainsFunc(clusters, func(c strimziCluster) bool { return c.hasPool(pool) }) {
			r.add(warning, pool.String(), "skipped: no Kafka resource in the input uses it; check its label %s", clusterLabel)
		}
	}
}

func (clusters strimziClusters) convertOne(i int, allPools []object, to target, r *report) (*hwv1alpha1.ReplicaSet, error) {
	c := clusters[i]
	source := c.text("metadata", "name")
	if source == "" {
		return nil, errors.New("metadata.name is not set")
	}
	name, namespace, err := to.locate(source, c.text("metadata", "namespace"))
	if err != nil {
		return nil, err
	}
	for j, other := range clusters {
		if otherName, otherNamespace, _ := to.locate(other.text("metadata", "name"), other.text("metadata", "namespace")); j != i && otherName == name && otherNamespace == namespace {
			return nil, fmt.Errorf("several Kafka resources would become ReplicaSet %s; import each by itself", name)
		}
	}
	if to.keepCA && name == source {
		return nil, errors.New("with --keep-ca, the ReplicaSet's CA Secrets cannot have the names of Strimzi's; pass --replicaset with another name")
	}
	var pools []kafkaspec.Resource
	for _, pool := range allPools {
		if !c.hasPool(pool) {
			continue
		}
		if slices.ContainsFunc(pools, func(p kafkaspec.Resource) bool { return p.Name == pool.text("metadata", "name") }) {
			return nil, fmt.Errorf("KafkaNodePool %s is defined more than once; pass only one", pool.text("metadata", "name"))
		}
		reportUnknownFields(pool, "", pool.fields, r, "apiVersion", "kind", "metadata", "spec", "status")
		reportPodLabels(pool, r)
		pools = append(pools, resourceOf(pool))
	}
	kafka := resourceOf(c.object)
	kafka.Version = c.version()
	options := kafkaspec.Options{ReplicaSet: name, KeepCA: to.keepCA, KeepAddresses: to.keepAddresses}
	spec, findings, err := kafkaspec.Convert(kafka, pools, options)
	for _, f := range findings {
		level := note
		if f.Warning {
			level = warning
		}
		r.add(level, f.Subject, "%s", f.Message)
	}
	if err != nil {
		return nil, err
	}
	if name == source {
		r.add(note, c.String(), "to run beside Strimzi in one namespace, pass --replicaset with another name, because the names of their CA Secrets would collide")
	}
	if from := c.text("metadata", "namespace"); from != "" && from != namespace {
		r.add(warning, c.String(), "the ReplicaSet is in another namespace: copy the Secrets that it references to %s, "+
			"and give clients its bootstrap address there; networkPolicyPeers without a namespaceSelector also refer to that namespace", namespace)
	}
	reportUnknownFields(c.object, "", c.fields, r, "apiVersion", "kind", "metadata", "spec", "status")
	reportDivergence(c.object, "cluster", r)
	reportPodLabels(c.object, r)
	labels, annotations := portableMetadata(c.object, r)
	return &hwv1alpha1.ReplicaSet{
		TypeMeta:   metav1.TypeMeta{APIVersion: hwv1alpha1.GroupVersion.String(), Kind: hwv1alpha1.KindReplicaSet},
		ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: namespace, Labels: labels, Annotations: annotations},
		Spec:       spec,
	}, nil
}

// reportPodLabels names the labels that Strimzi copies from a resource to its pods, where policies may select them.
func reportPodLabels(o object, r *report) {
	keys := slices.DeleteFunc(slices.Sorted(maps.Keys(o.mapping("metadata", "labels"))), func(key string) bool {
		return isOwnershipKey(key) || strings.HasPrefix(key, "app.kubernetes.io/")
	})
	if len(keys) > 0 {
		r.add(warning, o.String(), "its labels (%.200s) are not copied to the pods; add those that you need to spec.pods.labels",
			strings.Join(keys, ", "))
	}
}

func resourceOf(o object) kafkaspec.Resource {
	return kafkaspec.Resource{Subject: o.String(), Name: o.text("metadata", "name"), Labels: o.mapping("metadata", "labels"), Spec: o.get("spec")}
}
