// Package clusterconfig reads a ReplicaSet's spec.config together with the fields that spell some of the same settings.
package clusterconfig
