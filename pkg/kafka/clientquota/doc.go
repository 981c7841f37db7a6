// Package clientquota validates and describes the client quotas in the cluster's metadata (KIP-546).
package clientquota
