// Package storetest has an in-memory object store with fault injection, and the conformance suite of all stores.
package storetest
