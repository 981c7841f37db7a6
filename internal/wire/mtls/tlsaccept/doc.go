// Package tlsaccept starts TLS on accepted connections: it tells TLS from plaintext on a port that serves both, and
// limits what a client can send before it has authenticated.
package tlsaccept
