// Package tokenkeys reads the issuer and the public keys of ServiceAccount tokens from the API server. The operator passes
// them to the brokers, which have no Kubernetes credentials.
package tokenkeys
