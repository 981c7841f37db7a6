package v1alpha1

// OIDCProvider describes an OpenID Connect provider and the access tokens that a listener accepts from it. Each broker
// fetches the provider's public keys, and keeps using them while the provider is unavailable.
//
// +kubebuilder:validation:XValidation:rule="has(self.keysURL) || self.issuer.startsWith('https://')",message="the keys cannot be discovered from an issuer that is not an https:// URL: set keysURL"
// +kubebuilder:validation:XValidation:rule="has(self.audiences) != (has(self.allowAnyAudience) && self.allowAnyAudience)",message="set audiences to the aud claim of tokens for this cluster, or allowAnyAudience to accept those for any application, but not both"
// +kubebuilder:validation:XValidation:rule="!has(self.audienceClaim) || has(self.audiences)",message="audienceClaim restricts nothing without audiences: set them in place of allowAnyAudience"
// +kubebuilder:validation:XValidation:rule="self.?principal.?prefix.hasValue() && (!has(self.fallbackPrincipal) || has(self.fallbackPrincipal.prefix))",message="principal and any fallbackPrincipal need a prefix, or a token could name another User or a super user: write principal: {claim: sub, prefix: oidc/}, or an empty prefix if the names are meant to be shared"
type OIDCProvider struct {
	// issuer must equal the iss claim of a token, such as https://sso.example.com/realms/main.
	// +required
	// +kubebuilder:validation:MaxLength=512
	// +kubebuilder:validation:Pattern=`^[!-~]+$`
	Issuer string `json:"issuer"`

	// keysURL is the https:// URL of the provider's JSON Web Key Set. Defaults to the jwks_uri in the issuer's discovery
	// document.
	// +optional
	// +kubebuilder:validation:MaxLength=512
	// +kubebuilder:validation:Pattern=`^https://[!-~]+$`
	KeysURL string `json:"keysURL,omitempty"`

	// ca names the CAs with which the brokers verify the provider's certificate. Defaults to the public CAs in the image.
	// +optional
	CA *OIDCProviderCA `json:"ca,omitempty"`

	// audiences lists the values of which a token's audience claim must have at least 1.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:items:MinLength=1
	// +kubebuilder:validation:items:MaxLength=256
	Audiences []string `json:"audiences,omitempty"`

	// audienceClaim names the top-level claim that is compared with audiences. Its value is a string or a list of
	// strings. Defaults to aud. Set it to client_id for the access tokens of Amazon Cognito.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	AudienceClaim string `json:"audienceClaim,omitempty"`

	// allowAnyAudience accepts tokens that the provider issued for any application. Each of those applications can then
	// connect as its users.
	// +optional
	AllowAnyAudience bool `json:"allowAnyAudience,omitempty"`

	// principal selects the claim with the name of the principal, and its prefix. It must be set.
	// +optional
	Principal *OIDCPrincipal `json:"principal,omitempty"`

	// fallbackPrincipal applies to a token that lacks the claim of principal. By default such a token is rejected.
	// +optional
	FallbackPrincipal *OIDCPrincipal `json:"fallbackPrincipal,omitempty"`

	// groups gives a client the ACLs of Group:PREFIX+VALUE for each group in its token. Such an ACL comes from an
	// External User with that username.
	// +optional
	Groups *OIDCGroups `json:"groups,omitempty"`
}

// OIDCGroups derives the groups of a client from its token.
type OIDCGroups struct {
	// claim is the top-level claim with the groups.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	Claim string `json:"claim"`

	// prefix keeps providers apart, such as sso/.
	// +required
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:Pattern=`^[!-~]*$`
	Prefix string `json:"prefix"`
}

// OIDCPrincipal derives the principal User:PREFIX+VALUE from a token.
type OIDCPrincipal struct {
	// claim is the name of a top-level claim whose value is a string. Choose one that the provider's users cannot edit.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	Claim string `json:"claim"`

	// prefix keeps the provider's names apart from those of other authentication methods, such as oidc/. It must be
	// set. With an empty one, a token can name any User or super user.
	// +optional
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:Pattern=`^[!-~]*$`
	Prefix string `json:"prefix"`
}

// DefaultOIDCClaim names the principal if a provider that release 0.4.0 or earlier stored has no principal field.
const DefaultOIDCClaim = "sub"

// OIDCProviderCA selects PEM certificates in a Secret.
type OIDCProviderCA struct {
	SecretReference `json:",inline"`

	// key is the key in the Secret. Defaults to ca.crt.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	// +kubebuilder:validation:Pattern=`^[-._a-zA-Z0-9]+$`
	Key string `json:"key,omitempty"`
}

// OIDCBrokers lists the brokers that cannot fetch an OIDC provider's keys.
// +structType=atomic
type OIDCBrokers struct {
	// withStaleKeys lists those that use the keys on their volumes.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=1024
	WithStaleKeys []int32 `json:"withStaleKeys,omitempty"`

	// withoutKeys lists those that have never been able to fetch the keys.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=1024
	WithoutKeys []int32 `json:"withoutKeys,omitempty"`
}
