package wire

import "net"

// socketKey is the key of the accepted socket in a connection's context.
type socketKey struct{}

// ResetOnClose makes the request's connection end with a TCP reset instead of an orderly close, even if the process
// is killed, until restore is called. A reset discards unsent bytes, so call restore before responding.
//
// It is for handlers that delay a normally immediate response. franz-go treats EOF in place of a connection's first
// response as missing SASL credentials and fails its buffered records, but it retries after a reset.
func (r *Request) ResetOnClose() (restore func()) {
	socket, ok := r.ctx.Value(socketKey{}).(*net.TCPConn)
	if !ok {
		return func() {}
	}
	_ = socket.SetLinger(0) // fails only on a closed socket
	return func() { _ = socket.SetLinger(-1) }
}
