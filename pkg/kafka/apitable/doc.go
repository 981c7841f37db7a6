// Package apitable describes each Kafka API on the wire: its listeners, its versions and the layout of its request.
// internal/wire derives its version tables from it.
//
// The code in cost*.go estimates the memory needed to serve a Kafka request, without decoding it. It does the same for
// the responses of a Mirror's source.
//
// The size on the wire is a poor guide: 3 bytes can decode to a topic of 64 bytes and cause a response entry of
// hundreds, while 100 MiB of records decode to one slice header. kmsg offers no way to bound its allocations, so this
// package walks the encoded request along its layout in apitable and charges each array entry, string and
// tagged field. Tests compare every layout with kmsg's encoder.
package apitable
