// Package testaddr allocates listen addresses for test servers.
package testaddr
