// Package authn authenticates clients: SCRAM and PLAIN against the credentials in the metadata log, OAUTHBEARER with
// Kubernetes ServiceAccount tokens or those of an OIDC provider, and TLS client certificates.
//
// Each method produces a wire.Session whose Check reads the current metadata and keys, so that a connection ends with
// its credential. Errors never quote a client's message, which could hold a password or a token.
//
// PLAIN checks the SCRAM-SHA-512 credential, or else the SCRAM-SHA-256 one. As in Kafka, names and passwords are UTF-8
// without SASLprep. A token's remaining life is its session lifetime (KIP-368). On a listener with both kinds of token,
// any issuer but the OIDC provider is verified as Kubernetes. A login that needs a key that cannot be fetched is closed
// rather than rejected, so that the client retries.
//
// A SASL rejection is delayed by 100 ms, and the connection stays open for another 100 ms so that the client reads the
// error. Each listener logs a burst of 10 rejections and then 1 per second.
package authn
