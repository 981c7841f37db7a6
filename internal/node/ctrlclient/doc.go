// Package ctrlclient sends requests to the active controller, following the leader of the metadata quorum.
package ctrlclient
