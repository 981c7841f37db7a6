// Package tls chooses the TLS stage of new pods and stores the certificates that package certificates plans.
package tls
