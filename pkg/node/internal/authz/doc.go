// Package authz is a node's authorizer. It applies the ACLs of the metadata image to clients and fixed permissions to
// peers, and reports denials. internal/kafka/acl has the rules by which ACLs decide.
package authz
