// Package manifestfile reads the YAML and JSON files that commands take with -f, and explains what is wrong with them.
package manifestfile
