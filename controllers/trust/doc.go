// Package trust gives other controllers the CAs that the ReplicaSet controller maintains.
package trust
