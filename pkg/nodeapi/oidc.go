package nodeapi

import "strings"

// OIDCFile is the name of the file in a broker's Secret that holds the OIDCProvider of a listener, as JSON.
func OIDCFile(listener string) string { return strings.ToLower(listener) + "-oidc.json" }

// OIDCKeysFile is the name of the file on a broker's volume in which it keeps the keys of that provider.
func OIDCKeysFile(listener string) string { return strings.ToLower(listener) + "-oidc-keys.json" }

// OIDCProvider describes the access tokens that a listener accepts.
type OIDCProvider struct {
	// Issuer must equal a token's iss claim.
	Issuer string `json:"issuer"`
	// KeysURL serves the JSON Web Key Set. If it is empty, the issuer's discovery document names it.
	KeysURL string `json:"keysURL,omitempty"`
	// CAs has the PEM certificates that verify the provider. If it is empty, the system's apply.
	CAs string `json:"cas,omitempty"`
	// A token must have one of Audiences, unless AllowAnyAudience is set.
	Audiences        []string `json:"audiences,omitempty"`
	AllowAnyAudience bool     `json:"allowAnyAudience,omitempty"`
	// AudienceClaim has the audiences of a token. It defaults to aud.
	AudienceClaim string `json:"audienceClaim,omitempty"`
	// The first of Principals whose claim a token has determines its principal.
	Principals []OIDCPrincipal `json:"principals"`
	// Groups derives the names of a token's groups, unless it is zero.
	Groups OIDCPrincipal `json:"groups,omitzero"`
}

// OIDCPrincipal derives the name of a principal from a claim.
type OIDCPrincipal struct {
	Claim  string `json:"claim"`
	Prefix string `json:"prefix,omitempty"`
}
