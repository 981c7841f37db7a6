// Package observer follows a cluster's metadata log without local storage. It finds the quorum leader, fetches as
// replica -1, and delivers committed changes as images and deltas.
package observer
