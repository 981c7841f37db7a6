// Package admission charges connections for the memory that they use and evicts those that hoard it.
//
// A budget alone would let one client starve the others: it could reserve memory and then stop sending, stop reading,
// or ask for a fetch that waits for days. A Gate therefore keeps an Account of what each connection holds and when it
// last made progress. Only when a resource runs out does it close connections, as policy.go decides. Where
// clients authenticate, it also limits each principal to a share, so that opening more connections gains nothing.
//
// The rules are:
//
//   - A request reserves nothing until its first 16 KiB have arrived.
//   - While requests wait for a pool, the node closes connections that hold a significant part of it and have stalled
//     for 1 s. A connection stalls when it does not send the next 1/32 of its request (at least 64 KiB) or does not
//     read its responses. Waiting for a disk or a follower is not a stall.
//   - At the connection limit, the principal with the most connections yields one to a principal with at least 2 fewer,
//     and cannot displace a principal that has fewer.
//   - A principal beyond its share delays only its own requests, and loses only its own connections.
//   - Connections that are authenticating use no request memory. Neither they nor anonymous ones displace an
//     authenticated connection. At their own limit, the oldest from the address with the most is closed. If that
//     address has at most 1 more than the new connection's, the oldest is kept for 1 s and the new one is closed.
package admission
