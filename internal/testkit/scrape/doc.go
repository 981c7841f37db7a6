// Package scrape reads individual values from a node's Prometheus endpoint for tests.
package scrape
