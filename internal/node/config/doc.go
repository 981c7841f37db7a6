// Package config holds the resolved configuration that a node's components read. Package node parses, validates and
// reloads the public form, and converts it to these types.
package config
