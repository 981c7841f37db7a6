// Package features brings the feature levels of package release to those that the spec requests, finalizes upgrades,
// and finds the nodes whose release is too old for the cluster.
package features
