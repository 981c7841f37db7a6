package kafkaapi

import (
	"fmt"
	"net"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// Groups is the group coordinator. coordinator.Groups documents the methods.
type Groups interface {
	finder
	Do(id string, f func(*group.Shard, group.Time)) *kerr.Error
	DoPartition(index int32, f func(*group.Shard, group.Time)) *kerr.Error
	Each(f func(*group.Shard)) (loading int)
}

// groupHandler serves the membership and offsets of consumer groups, and the admin APIs that cover every type of group.
type groupHandler struct {
	image  func() *metadata.Image
	groups Groups
}

func groupResource(id string) wire.Resource { return wire.Resource{Type: wire.ResourceGroup, Name: id} }

// withGroup authorizes an operation on a group and calls f with its shard. It returns an error if it did not call f.
func withGroup(groups Groups, req *wire.Request, op wire.Operation, id string, f func(*group.Shard, group.Time)) *kerr.Error {
	if !req.Authorize(op, groupResource(id)) {
		return kerr.GroupAuthorizationFailed
	}
	return groups.Do(id, f)
}

// groupBytes returns the size of what a response will disclose about a group.
func groupBytes(groups Groups, req *wire.Request, id string, size func(*group.Shard) int64) (bytes int64) {
	if req.Permits(wire.OpDescribe, groupResource(id)) {
		_ = groups.Do(id, func(s *group.Shard, _ group.Time) { bytes = size(s) }) // the response reports the error
	}
	return bytes
}

// groupClient describes the sender as Kafka does: the host is a slash and the IP address.
func groupClient(req *wire.Request) group.Client {
	client := group.Client{Host: "/", Principal: req.Principal.String(), CanDescribe: func(topic string) bool { return maySeeTopic(req, topic) }}
	if req.ClientID != nil {
		client.ID = *req.ClientID
	}
	if address, ok := req.RemoteAddr.(*net.TCPAddr); ok {
		client.Host += address.IP.String()
	}
	return client
}

// replyOr returns a reply function that sends the shard's response, or the one that failed builds from an error.
func replyOr[T any, P interface {
	*T
	kmsg.Response
}](req *wire.Request, failed func(code int16) P) group.Reply[T] {
	return func(resp *T, code *kerr.Error) {
		if code != nil {
			resp = failed(code.Code)
		}
		req.Reply(P(resp))
	}
}

// countdown returns a function that calls done on its nth call, from any goroutine.
func countdown(n int, done func()) func() {
	var calls atomic.Int64
	return func() {
		if calls.Add(1) == int64(n) {
			done()
		}
	}
}

// reserveForState waits for the memory of a response that grows with a coordinator's state. If it cannot have it, it closes
// the connection and returns false.
func reserveForState(req *wire.Request, bytes int64) bool {
	if bytes == 0 {
		return true
	}
	granted, err := req.ReserveResponse(bytes)
	if err == nil && granted < bytes {
		err = fmt.Errorf("%w: the response needs %d bytes and the limit is %d; request fewer groups or transactions at a time or raise the node's memory limit", wire.ErrTooLarge, bytes, granted)
	}
	if err != nil {
		req.Fail(err)
	}
	return err == nil
}
