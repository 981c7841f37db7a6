// Package nodefact defines the JSON that nodes serve to the operator at /facts. A fact is a node event that the
// metadata log does not carry, such as the cause of an ISR shrink or the progress of a snapshot install.
package nodefact
