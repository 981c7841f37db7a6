// Package facts buffers the node events (see nodeapi.Fact) that the operator reads from /facts.
package facts
