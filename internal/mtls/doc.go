// Package mtls implements mutual TLS among the nodes, the operator and the kubectl plugin, and defines the files in
// which a node receives its certificates.
package mtls
