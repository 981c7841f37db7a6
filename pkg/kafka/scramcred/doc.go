// Package scramcred validates, derives and describes the SCRAM credentials in the cluster's metadata (KIP-554).
package scramcred
