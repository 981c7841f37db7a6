// Package recovery builds the first state of a new metadata quorum from the logs of the nodes that survived the loss
// of a majority of the voters (ADR 24).
//
// The voter reads 2 routes of each node's HTTP listener:
//
//   - GET /quorum/position: JSON with the node's identity, quorum epoch, live leader, log end and voter set.
//   - GET /quorum/snapshot: A snapshot of the metadata at the end of the node's log; 409 while the node has a live
//     leader, 429 during another download.
package recovery
