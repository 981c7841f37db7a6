// Package security tests mutual TLS, certificate rotation, Users, ACLs and external listeners with real nodes.
package security
