// Package mtls implements mutual TLS among the nodes, the operator and the kubectl plugin, and defines the files in
// which a node receives its certificates.
//
// A Store holds one version of those files. Each handshake uses the version that is current when it starts, so
// certificates and CAs change without a restart. Sessions are never resumed. A Credential, the result of verifying the
// other side's certificate, lets the owner of a connection find out later that the certificate is no longer valid.
package mtls
