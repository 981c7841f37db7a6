package v1alpha1

// Event reasons that concern Users.
const (
	// EventCredentialsIssued (User, Normal): the operator wrote a new password or certificate to the User's Secret.
	EventCredentialsIssued = "CredentialsIssued"
	// EventAccessChanged (User, Normal): the operator changed the principal's credentials, ACLs or quotas in the cluster, or
	// the configs of one of the User's groups.
	EventAccessChanged = "AccessChanged"
	// EventPrincipalAdopted (User, Warning): the principal already had credentials, ACLs or quotas, which now follow the
	// User's spec.
	EventPrincipalAdopted = "PrincipalAdopted"
	// EventAccessRevoked (User or ReplicaSet, Normal): the operator removed the credentials, ACLs and quotas of a deleted
	// User, or those beyond a tenant's grant. It is on the ReplicaSet in the latter case, or if the User was already gone.
	EventAccessRevoked = "AccessRevoked"
	// EventRevocationDeferred (User, Warning): the User was deleted while the cluster was unavailable. The operator ends
	// its access when the cluster is back.
	EventRevocationDeferred = "RevocationDeferred"
	// EventACLHostRangesChanged (ReplicaSet, Normal): ACLs whose host is a CIDR range were enabled or disabled.
	EventACLHostRangesChanged = "ACLHostRangesChanged"
)
