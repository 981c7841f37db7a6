// Package admission charges connections for the memory that they use and evicts those that hoard it.
//
// A budget alone would let one client starve the others: it could reserve memory and then stop sending, stop reading,
// or ask for a fetch that waits for days. A Gate therefore keeps an Account of what each connection holds and when it
// last made progress. Only when a resource runs out does it close connections, as policy.go decides. Where
// clients authenticate, it also limits each principal to a share, so that opening more connections gains nothing.
package admission
