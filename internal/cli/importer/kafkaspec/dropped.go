package kafkaspec

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// explanation is the reason for dropping fields. Without a warning, their loss needs no action.
type explanation struct {
	warning bool
	reason  string
	// suffixes are the last parts of the fields' paths.
	suffixes string
}

var explanations = []explanation{
	{false, "it applies to Kafka's images and JVM", "metadataVersion image brokerRackInitImage jvmOptions logging tlsSidecar " +
		"template.initContainer template.tlsSidecarContainer tmpDirSizeLimit zookeeper.config"},
	{false, "the operator sets the probes", "livenessProbe readinessProbe"},
	{false, "the operator creates the pods itself, and sizes their PodDisruptionBudget by the ISRs", "template.podSet template.statefulset " +
		"template.podDisruptionBudget template.clusterRoleBinding"},
	{false, "the containers always meet the restricted Pod Security Standard", "kafkaContainer.securityContext zookeeperContainer.securityContext " +
		"enableServiceLinks runAsNonRoot seccompProfile"},
	{false, "the operator reconciles Topics and Users itself", "entityOperator spec.topicOperator"},
	{false, "the operator rebalances by itself; see spec.rebalance", "cruiseControl"},
	{false, "renewing a certificate restarts no pod; to limit other restarts, set spec.updateStrategy.maintenance", "maintenanceTimeWindows"},
	{false, "the operator renews its CAs and certificates by itself; see spec.tls", "clusterCa clientsCa renewalDays clusterCa.validityDays " +
		"certificateExpirationPolicy generateSecretOwnerReference template.clusterCaCert"},
	{false, "a node has one volume", "kraftMetadata"},
	{false, "brokers advertise names that end in .svc", "useServiceDnsDomain"},
	{false, "brokers fetch a provider's keys every 5 minutes and for a new key, and end a session with its token", "jwksRefreshSeconds " +
		"jwksExpirySeconds jwksMinRefreshPauseSeconds maxSecondsWithoutReauthentication connectTimeoutSeconds readTimeoutSeconds httpRetries " +
		"httpRetryPauseMs failFast enableMetrics includeAcceptHeader"},
	{false, "brokers verify the signatures of access tokens from OAUTHBEARER themselves", "enableECDSA checkAccessTokenType accessTokenIsJwt " +
		"clientSecret enableOauthBearer"},
	{true, "nodes export their own Prometheus metrics, including consumer lag, on port 9095; update scraping, dashboards and alerts",
		"metrics metricsConfig jmxOptions kafkaExporter jmxTrans"},
	{true, "it is usually for the JVM; if a variable still applies, add it to spec.pods.env", "kafkaContainer.env zookeeperContainer.env"},
	{true, "nodes load no storage plugin and cannot read its objects; set spec.tieredStorage with a new bucket or prefix", "tieredStorage"},
	{true, "set quotas on Users, or default quotas with kafka-configs", "kafka.quotas"},
	{true, "PLAIN does not accept tokens or client secrets; move those clients to OAUTHBEARER", "enablePlain tokenEndpointUri"},
	{true, "brokers always verify the provider's host name", "disableTlsHostnameVerification"},
}

// exceptions are the fields, at or below one that needs no action, whose loss does change the behaviour.
var exceptions = []struct {
	suffixes string
	// value is "" if every value matters.
	value, reason string
}{
	{"podDisruptionBudget.maxUnavailable", "0", "the operator allows an eviction whenever the ISRs can spare the node"},
	{"useServiceDnsDomain", "true", "brokers advertise names that end in .svc; check that clients resolve them"},
	{"runAsUser runAsGroup", "", "set it in spec.pods.securityContext"},
	{"seLinuxOptions appArmorProfile localhostProfile", "", "nodes run with the container runtime's default profiles"},
	{"cruiseControl.config brokerCapacity apiUsers", "", "the operator rebalances without Cruise Control's goals, " +
		"throttles and API; see spec.rebalance and spec.reassignment"},
	{"log4j.logger.kafka.authorizer.logger logger.authorizer.level", "DEBUG", "brokers log only denied requests"},
	{"accessTokenIsJwt", "false", "tokens must be signed JWTs"},
	{"checkAccessTokenType", "false", "brokers reject a token whose typ claim is not that of an access token"},
	{"enableOauthBearer", "false", "the listener accepts tokens through OAUTHBEARER"},
}

// components matches the settings of pods that a ReplicaSet has no counterpart of.
var components = regexp.MustCompile(`\.(entityOperator|cruiseControl\.template|initContainer|tlsSidecarContainer)$`)

// warnOfExceptions reports the exceptions at or below f, and returns whether f itself is one.
func (f field) warnOfExceptions() bool {
	for _, e := range exceptions {
		if endsIn(f.path, e.suffixes) && (e.value == "" || e.value == fmt.Sprint(f.value)) {
			f.drop(true, "%s", e.reason)
			return true
		}
	}
	if !components.MatchString(f.path) {
		for _, name := range f.names() {
			f.at(name).warnOfExceptions()
		}
	}
	return false
}

func endsIn(path, suffixes string) bool {
	return slices.ContainsFunc(strings.Fields(suffixes), func(s string) bool { return strings.HasSuffix("."+path, "."+s) })
}

// explain returns nil for a field without a particular reason.
func explain(path string) *explanation {
	for i, e := range explanations {
		if endsIn(path, e.suffixes) {
			return &explanations[i]
		}
	}
	return nil
}

// isContainer reports whether a field only groups others, which are then reported one by one.
func isContainer(path string) bool {
	return slices.Contains([]string{"spec", "zookeeper", "template", "pod", "kafkaContainer", "zookeeperContainer", "configuration",
		"securityContext"}, path[strings.LastIndex(path, ".")+1:])
}
