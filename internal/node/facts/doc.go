// Package facts buffers the node events (see package nodefact) that the operator reads from /facts.
package facts
