// Package hibernation stops all pods while spec.hibernate is true.
package hibernation
