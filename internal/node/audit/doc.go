// Package audit writes a node's audit trail: failed logins, denials and changes, as log lines with the message "audit".
//
// The node that decides writes the line. For a request that a broker forwards, that is the active controller, which has
// the client's principal and address from the Envelope. The line of a change precedes its response.
//
// A change that was or may have been applied gets a line, at any log level. Everything else can be caused without a
// permission, so it is summarized: the first occurrence gets a line, and its repetitions one more in each [Interval]. That
// includes the errors of a request that has reached the wrong broker. Failed logins, denials and those errors have separate
// limits, and each host or principal has a share, so that a flood hides only itself.
//
// A commit from outside a group is either an administrator's reset or the progress of a consumer that assigns its own
// partitions, and the protocol does not distinguish them. It is summarized only if it advances partitions that its
// connection has recently committed.
//
// A line never has a credential, a record, an offset's metadata, or any value of a rejected change. Text from clients is
// shortened, and log/slog quotes it.
//
// A client's deletion of a topic, records or a group is also reported to the operator, which writes a Kubernetes event.
package audit
