// Package authn authenticates clients: SCRAM and PLAIN against the credentials in the metadata log, OAUTHBEARER with
// Kubernetes ServiceAccount tokens or those of an OIDC provider, and TLS client certificates.
//
// Each method produces a wire.Session whose Check reads the current metadata and keys, so that a connection ends with
// its credential. Errors never quote a client's message, which could hold a password or a token.
package authn
