// Package addressfile defines the content of the file through which the operator passes a broker the advertised address
// of an external listener. The file is empty until the operator has decided, and then holds host:port or Pending.
package addressfile

// Pending means that the listener has no address yet, and that the broker should not wait for one.
const Pending = "pending"
