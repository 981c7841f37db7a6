// Package topics tests the Topic kind and compacted topics with real nodes, a garbage collector and keyed records.
package topics
