// Package nodeconfig maintains the nodes' ConfigMap.
package nodeconfig
