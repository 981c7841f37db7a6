package v1alpha1

// PasswordSourceLabel must be "true" on a Secret that a User's passwordSecretRef references. It keeps the permission to
// create Users from becoming a permission to read every Secret in the namespace.
const PasswordSourceLabel = "replication.highwater.dev/password-source"

// UserTypeLabel is on the Secret of a User. Its value is the authentication type.
const UserTypeLabel = "replication.highwater.dev/user-type"

// DefaultTokenPath is the default of a User's spec.secret.tokenPath.
const DefaultTokenPath = "/var/run/secrets/highwater/token"

// The keys of a User's Secret. The Secret has those that apply to the User's type and listener.
const (
	// UserKeyBootstrapServers is the listener's bootstrap address.
	UserKeyBootstrapServers = "bootstrap.servers"
	// UserKeySecurityProtocol is SSL, SASL_SSL or SASL_PLAINTEXT.
	UserKeySecurityProtocol = "security.protocol"
	// UserKeySASLMechanism is SCRAM-SHA-512, SCRAM-SHA-256, PLAIN or OAUTHBEARER.
	UserKeySASLMechanism = "sasl.mechanism"
	// UserKeySASLJAASConfig is the value of the Java client's sasl.jaas.config.
	UserKeySASLJAASConfig = "sasl.jaas.config"
	// UserKeyUsername is the SASL user name.
	UserKeyUsername = "username"
	// UserKeyPassword is the SASL password.
	UserKeyPassword = "password"
	// UserKeyCertificate is the client certificate in PEM form.
	UserKeyCertificate = "tls.crt"
	// UserKeyPrivateKey is the certificate's PKCS #8 key in PEM form.
	UserKeyPrivateKey = "tls.key"
	// UserKeyCA has the CAs of the brokers' certificates in PEM form. Without it, a client uses its system's CAs.
	UserKeyCA = "ca.crt"
	// UserKeyAudience is the audience that a ServiceAccount token must have.
	UserKeyAudience = "audience"
	// UserKeyJavaConfig is a self-contained configuration for the Java client and Kafka's tools.
	UserKeyJavaConfig = "client.properties"
	// UserKeyLibrdkafkaConfig is a self-contained configuration for clients based on librdkafka, as a JSON object.
	UserKeyLibrdkafkaConfig = "librdkafka.json"
	// UserKeyKcatConfig is a configuration for kcat -F. It names the Secret's PEM files by relative paths.
	UserKeyKcatConfig = "kcat.conf"
)
