// Package imagetest derives metadata images for tests. Its functions panic if a record is malformed.
package imagetest
