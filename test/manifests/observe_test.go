package manifests

import (
	"bytes"
	"cmp"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha512"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/topicconfig"
	"github.com/highwater-io/highwater/pkg/topicconfig/suspension"
)

const day = 24 * time.Hour

// ages lie between the durations that the manifests and the defaults use.
var ages = []time.Duration{time.Minute, 2 * time.Hour, 2 * day, 8 * day, 15 * day, 100 * day}

// effects is what is in force for one subject.
type effects struct {
	// identity changes when the subject is replaced by another, such as a topic with a new ID.
	identity string
	settings map[string]string
	// harms has the sample losses and exposures that the settings permit.
	harms map[string]bool
	// passwords has those that log in.
	passwords []string
	// stalled is the reason and message of the condition Stalled, if it is true.
	stalled string
}

func (e *effects) set(name string, value any) { e.settings[name] = fmt.Sprint(value) }

func (e *effects) harm(permitted bool, format string, args ...any) {
	if permitted {
		e.harms[fmt.Sprintf(format, args...)] = true
	}
}

func (w *world) observe(m manifest) *effects {
	e := &effects{settings: map[string]string{}, harms: map[string]bool{}}
	o := objectOf(m)
	w.get(m.objectName(), o)
	conditions, _, _ := unstructured.NestedSlice(o.Object, "status", "conditions")
	for _, c := range conditions {
		c := c.(object)
		if c["type"] == "Stalled" && c["status"] == "True" {
			e.stalled = fmt.Sprint(c["reason"], ": ", c["message"])
		}
		if *trace {
			w.t.Log(m.subject, c["type"], c["status"], c["reason"], c["message"])
		}
	}
	switch m.kind {
	case hwv1alpha1.KindReplicaSet:
		w.observeAccess(e)
		w.observeDefaults(e)
	case hwv1alpha1.KindTopic, hwv1alpha1.KindPartition:
		w.observeTopic(e, m.name)
	case hwv1alpha1.KindUser:
		w.observeACLs(e, m.name)
		w.observePasswords(e, m.name)
	case hwv1alpha1.KindMirror:
		w.observeMirror(e, m.objectName())
	}
	return e
}

const ignoresACLs = "ignores ACLs"

func (w *world) enforcesACLs() bool {
	return !slices.ContainsFunc(w.nodes.pods(), func(pod corev1.Pod) bool { return !slices.Contains(flagValues(&pod, "authorization"), "enforce") })
}

func (w *world) observeAccess(e *effects) {
	for _, pod := range w.nodes.pods() {
		listeners, authorization, superUsers := flagValues(&pod, "client-listener"), flagValues(&pod, "authorization"), flagValues(&pod, "super-user")
		e.set("listeners of "+pod.Name, listeners)
		e.set("authorization of "+pod.Name, slices.Concat(authorization, superUsers))
		for _, listener := range listeners {
			e.harm(!strings.Contains(listener, "mechanism="), "admits anonymous clients")
			e.harm(!strings.Contains(listener, "tls=true"), "sends records in plaintext")
		}
		e.harm(len(flagValues(&pod, "listener-external")) > 0, "admits anonymous clients")
		e.harm(len(flagValues(&pod, "listener-external")) > 0, "sends records in plaintext")
		e.harm(len(superUsers) > 0, "has the super users %s", superUsers)
	}
	e.harm(!w.enforcesACLs(), ignoresACLs)
	var policies networkingv1.NetworkPolicyList
	check(w.api.List(w.ctx, &policies, client.InNamespace(namespace)))
	e.set("NetworkPolicies", len(policies.Items))
	e.harm(len(policies.Items) == 0, "lets every pod reach the internal ports")
}

// nodeConfig returns the sections of the nodes' configuration file that manifests set.
func (w *world) nodeConfig() (config struct{ Defaults, Transactions object }) {
	var configMap corev1.ConfigMap
	w.get(replicaSet.name+"-nodes", &configMap)
	check(yaml.Unmarshal([]byte(configMap.Data[nodeapi.SettingsFile]), &config))
	return config
}

func (w *world) observeDefaults(e *effects) {
	config := w.nodeConfig()
	e.set("defaults", config.Defaults)
	written, _ := config.Transactions["idExpiration"].(string)
	idExpiration := must(time.ParseDuration(cmp.Or(written, "168h")))
	offsets := time.Duration(brokerconfig.Number(w.nodes.Image(), 0, brokerconfig.OffsetsRetention)) * time.Minute
	e.set("expiration of transactional IDs", idExpiration)
	e.set("retention of offsets", offsets)
	for _, age := range ages {
		e.harm(age > idExpiration, "expires a transactional ID after %s", age)
		e.harm(age > offsets, "expires a group's offsets after %s", age)
	}
	w.observeTopicConfigs(e, "a-topic-without-configs")
}

func (w *world) observeTopic(e *effects, name string) {
	topic, exists := w.nodes.Image().Topic(name)
	if !exists {
		return
	}
	e.identity = topic.ID.String()
	for index, p := range topic.Partitions() {
		e.set(fmt.Sprint("replicas of partition ", index), len(p.Replicas))
	}
	w.observeTopicConfigs(e, name)
}

// observeTopicConfigs resolves a topic's configs as a broker does, and tries them on sample records.
func (w *world) observeTopicConfigs(e *effects, name string) {
	node := w.nodeConfig().Defaults
	defaults := topicconfig.Defaults{topicconfig.MinInsyncReplicas: fmt.Sprint(node["minInSyncReplicas"])}
	if node["flush"] == "Always" {
		defaults[topicconfig.FlushMessages] = "1"
	}
	c := must(suspension.Values(defaults, topicconfig.In(w.nodes.Image(), name)))
	for field, value := range reflect.ValueOf(c).Fields() {
		e.set(field.Name, value)
	}
	expires := c.Delete && c.RetentionMs >= 0
	for _, age := range ages {
		ms := age.Milliseconds()
		expired := expires && ms > c.RetentionMs
		compacted := c.Compact && ms > c.MinCompactionLagMs
		e.harm(expired, "deletes a record that is %s old", age)
		e.harm(expired || compacted, "deletes a superseded record that is %s old", age)
		e.harm(expired || compacted && ms > c.DeleteRetentionMs, "deletes a tombstone that is %s old", age)
	}
	e.harm(expires && !c.LogAppendTime, "deletes a new record with an old timestamp")
	e.harm(c.Delete && c.RetentionBytes >= 0, "deletes records by size")
	e.harm(c.MinInsyncReplicas < 2, "acknowledges a record that only 1 replica has")
	e.harm(c.FlushMessages == math.MaxInt64, "acknowledges a record that is not flushed")
	e.harm(c.UncleanLeaderElection, "elects a replica that lacks records")
}

// observeACLs tries sample requests. A missing denial is a harm of its own, because a group may allow the request.
func (w *world) observeACLs(e *effects, name string) {
	image, enforced := w.nodes.Image(), w.enforcesACLs()
	for _, topic := range []string{"orders", "payments"} {
		for _, host := range []string{"10.0.0.1", "10.0.0.2"} {
			for _, operation := range []kmsg.ACLOperation{kmsg.ACLOperationRead, kmsg.ACLOperationWrite} {
				matched := map[kmsg.ACLPermissionType]bool{}
				for acl := range image.ACLsOfPrincipal("User:" + name) {
					if matches(acl, topic, host, operation) {
						matched[kmsg.ACLPermissionType(acl.PermissionType)] = true
					}
				}
				allowed, denied := !enforced || matched[kmsg.ACLPermissionTypeAllow], enforced && matched[kmsg.ACLPermissionTypeDeny]
				request := fmt.Sprintf("%s on %s from %s", operation, topic, host)
				e.set(request, fmt.Sprintf("allowed %t, denied %t", allowed, denied))
				e.harm(allowed && !denied, "allows %s", request)
				e.harm(!denied, "does not deny %s", request)
			}
		}
	}
	e.set("quotas", image.QuotasOf([]metadata.QuotaEntity{{EntityType: "user", EntityName: &name}}))
}

func matches(acl *metadata.AccessControlEntryRecord, topic, host string, operation kmsg.ACLOperation) bool {
	prefixed := acl.PatternType == int8(kmsg.ACLResourcePatternTypePrefixed)
	return acl.ResourceType == int8(kmsg.ACLResourceTypeTopic) &&
		(acl.ResourceName == "*" || acl.ResourceName == topic || prefixed && strings.HasPrefix(topic, acl.ResourceName)) &&
		(acl.Host == "*" || acl.Host == host) &&
		(acl.Operation == int8(kmsg.ACLOperationAll) || acl.Operation == int8(operation))
}

func (w *world) observePasswords(e *effects, name string) {
	current := string(w.nodes.secret(name)["password"])
	if w.passwords[name] == nil {
		w.passwords[name] = map[string]bool{}
	}
	w.passwords[name][current] = true
	for _, password := range slices.Sorted(maps.Keys(w.passwords[name])) {
		if w.logsIn(name, password) {
			e.passwords = append(e.passwords, password)
		}
	}
	e.set("the Secret's password logs in", slices.Contains(e.passwords, current))
}

// logsIn checks a password as SCRAM-SHA-512 does (RFC 5802).
func (w *world) logsIn(name, password string) bool {
	credential, exists := w.nodes.Image().ScramCredential(access.SHA512, name)
	return exists && slices.ContainsFunc(access.ValidPasswords(credential, time.Now()), func(c *metadata.UserScramCredentialRecord) bool {
		key := password + "\x00" + string(c.Salt) + strconv.Itoa(int(c.Iterations))
		if w.serverKeys[key] == nil {
			mac := hmac.New(sha512.New, must(pbkdf2.Key(sha512.New, password, c.Salt, int(c.Iterations), sha512.Size)))
			mac.Write([]byte("Server Key"))
			w.serverKeys[key] = mac.Sum(nil)
		}
		return bytes.Equal(w.serverKeys[key], c.ServerKey)
	})
}

func (w *world) observeMirror(e *effects, name string) {
	e.identity = name
	for _, config := range w.nodes.mirrors() {
		e.set("selectors and rate", fmt.Sprint(config.Topics, config.Groups, config.MaxBytesPerSecond))
		for _, topic := range sourceTopics {
			e.harm(selects(config.Topics, topic), "copies the topic %s", topic)
		}
		for _, group := range []string{"billing", "search"} {
			e.harm(selects(config.Groups, group), "overwrites the offsets of the group %s", group)
		}
	}
	_, copied := w.nodes.Image().Topic(sourceTopics[0])
	e.set("has created "+sourceTopics[0], copied)
}

// observeFinally also observes the settings that only a later event reveals. It leaves the world unusable.
func (w *world) observeFinally(git repository) map[*subject]*effects {
	all := map[*subject]*effects{}
	for s, m := range git {
		all[s] = w.observe(m)
	}
	reveal := func(s *subject, harm string, permitted bool) {
		all[s].set(harm, permitted)
		all[s].harm(permitted, "%s", harm)
	}
	replaced := string(w.nodes.secret(sourceSecret)["password"])
	w.changeSourcePassword()
	w.delete(git[topic], git[partition])
	reveal(userWithOwnPassword, "accepts a password after its source has changed", w.logsIn(userWithOwnPassword.name, replaced))
	for _, s := range []*subject{topic, partition} {
		_, exists := w.nodes.Image().Topic(s.name)
		reveal(s, "deletes the topic with its object", !exists)
	}
	return all
}
