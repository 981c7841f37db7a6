package v1alpha1

// Event reasons that concern TLS.
const (
	// EventOIDCProviderUnavailable (ReplicaSet, Warning): a broker cannot fetch the keys of a listener's OIDC provider.
	EventOIDCProviderUnavailable = "OIDCProviderUnavailable"
	// EventTLSStageChanged (ReplicaSet, Normal): the migration to mutual TLS began its next rolling update.
	EventTLSStageChanged = "TLSStageChanged"
	// EventCertificatesRenewed (ReplicaSet, Normal): the operator replaced certificates of the nodes, the operator or the
	// viewer.
	EventCertificatesRenewed = "CertificatesRenewed"
	// EventCARotated (ReplicaSet, Normal): the cluster CA or the clients CA was replaced. It is a Warning if the cause is
	// a deleted Secret.
	EventCARotated = "CARotated"
	// EventCARetired (ReplicaSet, Normal): a previous CA was removed from those that the nodes trust.
	EventCARetired = "CARetired"
	// EventCertificateProblem (ReplicaSet, Warning): CertificatesValid is False, or a listener's certificate lacks a name
	// that clients use.
	EventCertificateProblem = "CertificateProblem"
)
