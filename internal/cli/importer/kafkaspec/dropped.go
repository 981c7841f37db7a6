package kafkaspec

import (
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
	{false, "it applies to Kafka's images and JVM", "version metadataVersion image brokerRackInitImage jvmOptions logging tlsSidecar " +
		"template.initContainer template.tlsSidecarContainer tmpDirSizeLimit zookeeper.config"},
	{false, "the operator sets the probes", "livenessProbe readinessProbe"},
	{false, "the operator creates the pods itself, and sizes their PodDisruptionBudget by the ISRs", "template.podSet template.statefulset " +
		"template.podDisruptionBudget template.clusterRoleBinding"},
	{false, "the containers always meet the restricted Pod Security Standard", "kafkaContainer.securityContext zookeeperContainer.securityContext enableServiceLinks"},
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

// explain returns nil for a field without a particular reason.
func explain(path string) *explanation {
	for i, e := range explanations {
		if slices.ContainsFunc(strings.Fields(e.suffixes), func(suffix string) bool { return strings.HasSuffix("."+path, "."+suffix) }) {
			return &explanations[i]
		}
	}
	return nil
}

// isContainer reports whether a field only groups others, which are then reported one by one.
func isContainer(path string) bool {
	return slices.Contains([]string{"spec", "zookeeper", "template", "pod", "kafkaContainer", "zookeeperContainer", "configuration"},
		path[strings.LastIndex(path, ".")+1:])
}
