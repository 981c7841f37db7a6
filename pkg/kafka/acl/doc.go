// Package acl implements Kafka's rules for access control entries: which are valid, which a filter matches, and what they
// allow. It is pure. The entries and their index are part of the metadata image.
package acl
