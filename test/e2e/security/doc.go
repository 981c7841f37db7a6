// Package security tests mutual TLS, certificate rotation, Users, ACLs and external listeners with real nodes.
//
// The matrix tries every Kafka API, in its lowest and highest version, on every kind of listener, and every HTTP route,
// as each kind of principal. Each API is also tried with Kafka's minimal ACLs, and with each of them removed. Rejected
// requests must change nothing, and no password, token or key may appear in logs, metrics, events or objects. The rows
// come from the product and the results from matrix_expected.go, so a unit test fails if one is missing. Only the mode
// Enforce and the stage Require are covered.
//
// No write may fail during a CA rotation, the migration to TLS, or the renewal of supplied Secrets.
package security
