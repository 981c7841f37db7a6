package v1alpha1

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// PasswordRotation configures the replacement of a User's password.
type PasswordRotation struct {
	// requestedAt makes the operator generate a password whenever it increases: set it to the current time. With
	// passwordSecretRef, change that Secret instead.
	// +optional
	RequestedAt *metav1.Time `json:"requestedAt,omitempty"`

	// overlap is how long the old password stays valid after requestedAt or the Secret in passwordSecretRef has changed, up
	// to 30d. A change also applies to the overlap in progress, so 0s revokes the old password. So do the next rotation
	// and, for a generated password, deleting the User's Secret. If rotation is removed, the overlap in progress runs out.
	// +required
	// +kubebuilder:validation:XValidation:rule="self.matches('^([0-9]{1,2}d)?([0-9]{1,7}(s|m|h))*$') && duration(self.replace('d', 'h')).getSeconds() + (self.contains('d') ? int(self.split('d')[0]) : 0) * 23 * 3600 <= 30 * 86400",message="overlap must be between 0s and 30d: write a duration like 90m, 7d or 1d12h (whole numbers with the units s, m, h and d)"
	Overlap Duration `json:"overlap"`
}

// RotationAnnotation on a User has a RotationCommand as JSON. kubectl highwater rotate sets it.
const RotationAnnotation = "replication.highwater.dev/rotate"

// RotationCommandValidity is how long a RotationCommand waits for a change of the Secret in passwordSecretRef.
const RotationCommandValidity = 24 * time.Hour

// RotationCommand requests one rotation without a change of the spec. Its overlap applies to no other.
// +kubebuilder:object:generate=false
type RotationCommand struct {
	// RequestedAt identifies the command.
	RequestedAt metav1.Time `json:"requestedAt"`
	// Overlap replaces the spec's. 0s also ends the overlap in progress.
	Overlap Duration `json:"overlap"`
	// Finish only ends the overlap in progress.
	Finish bool `json:"finish,omitempty"`
}

// OldPasswordStatus describes the use of a replaced password.
type OldPasswordStatus struct {
	// replacedAt is the time of the rotation.
	// +required
	ReplacedAt metav1.Time `json:"replacedAt"`

	// validUntil is when the brokers reject the password and close its connections, even if the operator is down.
	// +required
	ValidUntil metav1.Time `json:"validUntil"`

	// connections is the number of open connections that have logged in with it.
	// +required
	Connections int32 `json:"connections"`

	// clients has the first 10 clients of those connections. kubectl highwater clients --old-password lists all.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=10
	Clients []OldPasswordClient `json:"clients,omitempty"`

	// lastLoginAt is the last login with it since it was replaced. It reveals jobs that connect only briefly. A broker
	// forgets its logins when it restarts.
	// +optional
	LastLoginAt *metav1.Time `json:"lastLoginAt,omitempty"`

	// unreportedBrokers are the active brokers that have not reported its use yet. Their clients are missing above.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=1000
	UnreportedBrokers []int32 `json:"unreportedBrokers,omitempty"`
}

// OldPasswordClient is a client that uses a replaced password.
type OldPasswordClient struct {
	// id is the start of its client.id.
	// +optional
	// +kubebuilder:validation:MaxLength=100
	ID string `json:"id,omitempty"`

	// host is its IP address.
	// +required
	// +kubebuilder:validation:MaxLength=64
	Host string `json:"host"`
}
