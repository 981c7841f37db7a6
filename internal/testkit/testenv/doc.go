// Package testenv starts a real API server with Highwater's CRDs for tests.
package testenv
