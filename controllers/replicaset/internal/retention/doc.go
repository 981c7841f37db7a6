// Package retention applies storage.retention. It is the only package that deletes PVCs.
package retention
