package v1alpha1

import (
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// UserAuthenticationType selects the credentials of a User.
// +kubebuilder:validation:Enum=Password;Certificate;ServiceAccount;External
type UserAuthenticationType string

const (
	// UserPassword is a password for SCRAM-SHA-512, SCRAM-SHA-256 and PLAIN.
	UserPassword UserAuthenticationType = "Password"
	// UserCertificate is a TLS client certificate from the ReplicaSet's clients CA.
	UserCertificate UserAuthenticationType = "Certificate"
	// UserServiceAccount is a token of a Kubernetes ServiceAccount.
	UserServiceAccount UserAuthenticationType = "ServiceAccount"
	// UserExternal has credentials that the operator does not manage.
	UserExternal UserAuthenticationType = "External"
)

// UserSpec is the desired state of a Kafka principal.
//
// +kubebuilder:validation:XValidation:rule="has(self.username) == has(oldSelf.username) && (!has(self.username) || self.username == oldSelf.username)",message="username is immutable: create another User, move the clients to it and delete this one"
// +kubebuilder:validation:XValidation:rule="!has(self.username) || self.authentication.type != 'ServiceAccount'",fieldPath=".username",message="the ServiceAccount determines the principal: remove username"
// +kubebuilder:validation:XValidation:rule="!has(self.username) || self.authentication.type == 'External' || self.username.matches('^[a-zA-Z0-9_][a-zA-Z0-9_.@/-]*$')",fieldPath=".username",message="username must consist of letters, digits and _ . @ / -, and start with a letter, a digit or _; for a group or the subject of a certificate from another CA, use the authentication type External"
// +kubebuilder:validation:XValidation:rule="!has(self.username) || self.authentication.type != 'Password' || size(self.username) <= 255",fieldPath=".username",message="a SCRAM user name has at most 255 characters"
// +kubebuilder:validation:XValidation:rule="!has(self.secret) || self.authentication.type != 'External'",fieldPath=".secret",message="a User of type External has no Secret: remove secret"
// +kubebuilder:validation:XValidation:rule="!has(self.secret) || !has(self.secret.tokenPath) || self.authentication.type == 'ServiceAccount'",fieldPath=".secret.tokenPath",message="tokenPath requires the authentication type ServiceAccount"
// +kubebuilder:validation:XValidation:rule="!has(self.username) || !self.username.startsWith('Group:') || !has(self.quotas)",fieldPath=".quotas",message="quotas apply to a user, not to its groups: remove quotas"
// +kubebuilder:validation:XValidation:rule="!has(self.username) || !self.username.startsWith('Group:') || !has(self.acls) || self.acls.all(r, !has(r.permission) || r.permission != 'Deny')",fieldPath=".acls",message="a group cannot be denied anything, because a client can request a token without its groups: remove the Deny"
type UserSpec struct {
	// replicaSetRef references the ReplicaSet that the User connects to. Immutable, except while that ReplicaSet is not
	// found: a namespace can then be added, and a User without a Secret can change it freely.
	// +required
	ReplicaSetRef ReplicaSetReference `json:"replicaSetRef"`

	// username is the name in Kafka. Defaults to the name of the User object. Set it for names that Kubernetes does not
	// allow, such as those with capitals or underscores. For the type External, it is a SCRAM user name, a
	// certificate's subject in RFC 2253 form, the name from an OIDC token, or Group:NAME for all clients whose tokens have a
	// group. Immutable.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=500
	// +kubebuilder:validation:Pattern=`^[^\x00-\x20\x7f]([^\x00-\x1f\x7f]*[^\x00-\x20\x7f])?$`
	// +kubebuilder:validation:XValidation:rule="self != 'ANONYMOUS' && self != '*'",message="username must not be ANONYMOUS or *, which stand for many clients; set their ACLs with kafka-acls"
	// +kubebuilder:validation:XValidation:rule="!self.startsWith('system:serviceaccount:')",message="username must not name a ServiceAccount: use the authentication type ServiceAccount"
	// +kubebuilder:validation:XValidation:rule="!self.matches('^(User|Node|Operator|Viewer):')",message="username must not start with a principal type such as User: remove the prefix"
	// +kubebuilder:validation:XValidation:rule="self != 'Group:' && self != 'Group:*'",message="username must name 1 group, such as Group:sso/analysts"
	Username string `json:"username,omitempty"`

	// authentication selects the credentials. Defaults to a generated password.
	// +optional
	// +kubebuilder:default={type: Password}
	Authentication UserAuthentication `json:"authentication,omitzero"`

	// acls is the complete list of the principal's ACLs; the operator removes any others. A principal without any may
	// do nothing. If the field is omitted, its denials stay in force until it is set to [].
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=256
	ACLs []ACLRule `json:"acls,omitzero"`

	// quotas limits all of the principal's clients together.
	// +optional
	Quotas *UserQuotas `json:"quotas,omitempty"`

	// groups sets the configs of consumer groups and queues, before a new User can log in. It allows nothing: acls does.
	// Users that list the same group must agree. Deleting the User keeps the configs.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MaxItems=32
	Groups []UserGroup `json:"groups,omitempty"`

	// secret configures the Secret with the credentials and the client configuration.
	// +optional
	Secret *UserSecret `json:"secret,omitempty"`
}

// UserAuthentication selects the credentials of a User.
//
// +kubebuilder:validation:XValidation:rule="!has(self.passwordSecretRef) || self.type == 'Password'",message="passwordSecretRef requires the type Password"
// +kubebuilder:validation:XValidation:rule="!has(self.rotation) || self.type == 'Password'",message="rotation requires the type Password"
// +kubebuilder:validation:XValidation:rule="!has(self.rotation) || !has(self.rotation.requestedAt) || !has(self.passwordSecretRef)",message="the operator generates no password for a User with passwordSecretRef: remove rotation.requestedAt, and change that Secret to rotate"
// +kubebuilder:validation:XValidation:rule="has(self.serviceAccountRef) == (self.type == 'ServiceAccount')",message="set serviceAccountRef and the type ServiceAccount together"
type UserAuthentication struct {
	// type is Password (SCRAM-SHA-512, SCRAM-SHA-256 and PLAIN), Certificate (issued by the operator), ServiceAccount
	// (OAUTHBEARER with a Kubernetes token), or External to manage only ACLs and quotas. Immutable.
	// +optional
	// +kubebuilder:default=Password
	// +kubebuilder:validation:XValidation:rule="self == oldSelf",message="type is immutable: create another User, move the clients to it and delete this one"
	Type UserAuthenticationType `json:"type,omitempty"`

	// passwordSecretRef references the password. The Secret must be in the same namespace and have the label
	// replication.highwater.dev/password-source=true. Without it, the operator generates a password.
	// +optional
	PasswordSecretRef *PasswordSecretReference `json:"passwordSecretRef,omitempty"`

	// rotation replaces the password without an outage. Without it, a new password revokes the old one immediately.
	// +optional
	Rotation *PasswordRotation `json:"rotation,omitempty"`

	// serviceAccountRef references the ServiceAccount whose tokens are accepted. Immutable.
	// +optional
	// +kubebuilder:validation:XValidation:rule="self == oldSelf",message="serviceAccountRef is immutable: create another User, move the clients to it and delete this one"
	ServiceAccountRef *ServiceAccountReference `json:"serviceAccountRef,omitempty"`
}

// PasswordSecretReference references a key of a Secret.
type PasswordSecretReference struct {
	// name of the Secret.
	// +required
	// +kubebuilder:validation:MinLength=1
	Name ObjectName `json:"name"`

	// key that holds the password. Defaults to password.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	// +kubebuilder:validation:Pattern=`^[-._a-zA-Z0-9]+$`
	Key string `json:"key,omitempty"`
}

// ServiceAccountReference references a ServiceAccount. It does not have to exist yet.
type ServiceAccountReference struct {
	// name of the ServiceAccount.
	// +required
	// +kubebuilder:validation:MinLength=1
	Name ObjectName `json:"name"`

	// namespace of the ServiceAccount. Defaults to that of the User.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`
	Namespace string `json:"namespace,omitempty"`
}

// UserQuotas are the quotas of a principal. Where one is absent, the cluster's default quota applies, if it has one.
type UserQuotas struct {
	// producerByteRate is the maximum of bytes per second that the principal produces to each broker
	// (producer_byte_rate).
	// +optional
	// +kubebuilder:validation:Schemaless
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:XValidation:rule="(type(self) == int || self.matches('^[+0-9.]+([kMGTPE]|[KMGTPE]i|[eE][+]?[0-9]{1,2}|[0-9]{9}m)?$')) && isQuantity(string(self)) && !quantity(string(self)).isLessThan(quantity('1Ki')) && !quantity(string(self)).isGreaterThan(quantity('1Ti'))",message="producerByteRate must be between 1Ki and 1Ti: write a size like 20Mi or 20M (no trailing B; m means thousandths of a byte)"
	ProducerByteRate *resource.Quantity `json:"producerByteRate,omitempty"`

	// consumerByteRate is the maximum of bytes per second that the principal fetches from each broker
	// (consumer_byte_rate).
	// +optional
	// +kubebuilder:validation:Schemaless
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:XValidation:rule="(type(self) == int || self.matches('^[+0-9.]+([kMGTPE]|[KMGTPE]i|[eE][+]?[0-9]{1,2}|[0-9]{9}m)?$')) && isQuantity(string(self)) && !quantity(string(self)).isLessThan(quantity('1Ki')) && !quantity(string(self)).isGreaterThan(quantity('1Ti'))",message="consumerByteRate must be between 1Ki and 1Ti: write a size like 20Mi or 20M (no trailing B; m means thousandths of a byte)"
	ConsumerByteRate *resource.Quantity `json:"consumerByteRate,omitempty"`

	// requestPercentage is the CPU time that the principal's requests may use on each broker, in percent of one core
	// (request_percentage).
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=100000
	RequestPercentage *int32 `json:"requestPercentage,omitempty"`

	// controllerMutationRate is the maximum of partitions per second that the principal creates or deletes in the cluster
	// (controller_mutation_rate). Write a fraction in quotes, such as "0.5".
	// +optional
	// +kubebuilder:validation:Schemaless
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:MaxLength=16
	// +kubebuilder:validation:XValidation:rule="(type(self) == int || self.matches('^[0-9]{1,9}([.][0-9]{1,3}|m|k)?$')) && quantity(string(self)).isGreaterThan(quantity('0')) && !quantity(string(self)).isGreaterThan(quantity('100k'))",message="controllerMutationRate must be between 0.001 and 100000: write a whole number, or a fraction in quotes with at most 3 decimal places"
	ControllerMutationRate *resource.Quantity `json:"controllerMutationRate,omitempty"`
}

// UserSecret configures the Secret of a User.
type UserSecret struct {
	// name of the Secret. Defaults to the name of the User object. A change moves the credentials to the new Secret and
	// deletes the old one.
	// +optional
	Name ObjectName `json:"name,omitempty"`

	// listener is the name of the ReplicaSet's listener that the Secret describes. Defaults to the first one that accepts
	// the User's credentials. The credentials are valid on every such listener.
	// +optional
	// +kubebuilder:validation:MaxLength=11
	// +kubebuilder:validation:Pattern=`^[a-z]([a-z0-9]*)$`
	Listener string `json:"listener,omitempty"`

	// tokenPath is the file in which client.properties expects the ServiceAccount token. Defaults to
	// /var/run/secrets/highwater/token.
	// +optional
	// +kubebuilder:validation:MaxLength=256
	// +kubebuilder:validation:Pattern=`^(/[-._a-zA-Z0-9]+)+$`
	TokenPath string `json:"tokenPath,omitempty"`

	// labels to add to the Secret.
	// +optional
	// +kubebuilder:validation:MaxProperties=32
	// +kubebuilder:validation:XValidation:rule="self.all(k, size(k) <= 317 && k != 'app.kubernetes.io/managed-by' && !k.startsWith('replication.highwater.dev/'))",message="labels app.kubernetes.io/managed-by and replication.highwater.dev/* are reserved, and keys are limited to 317 characters"
	Labels map[string]LabelText `json:"labels,omitempty"`

	// annotations to add to the Secret, for example for a tool that copies it to other namespaces.
	// +optional
	// +kubebuilder:validation:MaxProperties=32
	// +kubebuilder:validation:XValidation:rule="self.all(k, size(k) <= 317 && !k.startsWith('replication.highwater.dev/'))",message="annotations replication.highwater.dev/* are reserved, and keys are limited to 317 characters"
	Annotations map[string]AnnotationText `json:"annotations,omitempty"`
}

// UserStatus is the observed state of a User.
type UserStatus struct {
	// observedGeneration is the metadata.generation that this status reflects.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`

	// conditions has the types Accepted, Ready, Reconciling and Stalled.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +kubebuilder:validation:MaxItems=16
	Conditions []metav1.Condition `json:"conditions,omitempty"`

	// principal is the name that ACLs, superUsers and the brokers' logs use, such as User:CN=orders.
	// +optional
	// +kubebuilder:validation:MaxLength=512
	Principal string `json:"principal,omitempty"`

	// secretName is the name of the Secret, once the operator has written it.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	SecretName string `json:"secretName,omitempty"`

	// listener is the name of the listener that the Secret describes.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	Listener string `json:"listener,omitempty"`

	// relayImage is set for a tenant's User. The kubectl plugin runs it in this namespace to reach an internal listener
	// from outside Kubernetes.
	// +optional
	// +kubebuilder:validation:MaxLength=1024
	RelayImage string `json:"relayImage,omitempty"`

	// certificateNotAfter is the time at which the certificate in the Secret expires. The operator renews it earlier.
	// +optional
	CertificateNotAfter *metav1.Time `json:"certificateNotAfter,omitempty"`

	// groups lists the groups whose configs this User manages. One that is removed from the spec stays here until its configs
	// have returned to their defaults.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	// +kubebuilder:validation:items:MaxLength=255
	Groups []string `json:"groups,omitempty"`

	// oldPassword is set while the brokers also accept the password that a rotation has replaced.
	// +optional
	OldPassword *OldPasswordStatus `json:"oldPassword,omitempty"`

	// observedRotation is the time of the last kubectl highwater rotate that the operator has applied.
	// +optional
	ObservedRotation *metav1.Time `json:"observedRotation,omitempty"`

	// accessDigest identifies the credentials and ACLs that the operator last applied, and reveals nothing of them. Brokers
	// that start on volumes or a backup with other ones admit the principal only after the operator has replaced those.
	// +optional
	// +kubebuilder:validation:MaxLength=64
	AccessDigest string `json:"accessDigest,omitempty"`
}

// User is a Kafka principal of a ReplicaSet, with its credentials, ACLs and quotas. Deleting it ends its access.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:path=hwusers,singular=hwuser,shortName=hwu,categories=highwater
// +kubebuilder:subresource:status
// +kubebuilder:printcolumn:name="Cluster",type=string,JSONPath=`.spec.replicaSetRef.name`
// +kubebuilder:printcolumn:name="Type",type=string,JSONPath=`.spec.authentication.type`
// +kubebuilder:printcolumn:name="Principal",type=string,JSONPath=`.status.principal`
// +kubebuilder:printcolumn:name="Secret",type=string,JSONPath=`.status.secretName`
// +kubebuilder:printcolumn:name="Old password until",type=string,JSONPath=`.status.oldPassword.validUntil`
// +kubebuilder:printcolumn:name="Listener",type=string,JSONPath=`.status.listener`,priority=1
// +kubebuilder:printcolumn:name="Expires",type=string,JSONPath=`.status.certificateNotAfter`,priority=1
// +kubebuilder:printcolumn:name="Ready",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].status`
// +kubebuilder:printcolumn:name="Accepted",type=string,JSONPath=`.status.conditions[?(@.type=="Accepted")].reason`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
// +kubebuilder:validation:XValidation:rule="self.spec.authentication.type != 'Certificate' || size(has(self.spec.username) ? self.spec.username : self.metadata.name) <= 64",message="a certificate's common name has at most 64 characters: set a shorter spec.username"
// +kubebuilder:validation:XValidation:rule="self.spec.replicaSetRef.name == oldSelf.spec.replicaSetRef.name || (oldSelf.?status.conditions.hasValue() && !has(oldSelf.status.secretName) && oldSelf.status.conditions.exists(c, c.type == 'Accepted' && c.reason == 'ReplicaSetNotFound'))",fieldPath=".spec.replicaSetRef.name",message="replicaSetRef.name is immutable: create another User, move the clients to it and delete this one"
// +kubebuilder:validation:XValidation:rule="(has(self.spec.replicaSetRef.__namespace__) ? has(oldSelf.spec.replicaSetRef.__namespace__) && self.spec.replicaSetRef.__namespace__ == oldSelf.spec.replicaSetRef.__namespace__ : !has(oldSelf.spec.replicaSetRef.__namespace__)) || (oldSelf.?status.conditions.hasValue() && !(has(oldSelf.status.secretName) && has(oldSelf.spec.replicaSetRef.__namespace__)) && oldSelf.status.conditions.exists(c, c.type == 'Accepted' && c.reason == 'ReplicaSetNotFound'))",fieldPath=".spec.replicaSetRef.namespace",message="replicaSetRef.namespace is immutable: create another User, move the clients to it and delete this one"
type User struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the desired state of the User.
	// +required
	Spec UserSpec `json:"spec"`

	// status is the observed state of the User.
	// +optional
	// +kubebuilder:default={observedGeneration: 0}
	Status UserStatus `json:"status,omitempty"`
}

// UserList is a list of Users.
//
// +kubebuilder:object:root=true
type UserList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []User `json:"items"`
}
