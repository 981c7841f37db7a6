// Package brokerconfig defines the broker configs of the admin API: the dynamic ones that the metadata log stores for one
// broker or for the cluster (KIP-226), and the static ones that DescribeConfigs reports.
package brokerconfig
