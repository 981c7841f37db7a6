// Package mtlstest issues certificates for tests, including ones that the operator would never issue, and writes them
// to a directory as the kubelet does.
package mtlstest
