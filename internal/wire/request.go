package wire

import (
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"net"
	"reflect"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire/admission"
	"github.com/highwater-io/highwater/pkg/buffer"
	"github.com/highwater-io/highwater/pkg/kafka/activity"
)

// Handler gets every request that passed framing, version and decoding checks. Handle is called in the order
// of arrival on the connection's reading goroutine: it starts the work and returns soon; the answer may come
// later from any goroutine. The next request of the connection is read when Handle has returned, so work that
// depends on the order (appends) is done before that.
type Handler interface {
	Handle(*Request)
}

// HandlerFunc makes a function a Handler.
type HandlerFunc func(*Request)

// Handle calls f.
func (f HandlerFunc) Handle(r *Request) { f(r) }

// Request is one request to be answered exactly once, by Reply, ReplyRaw, NoReply or Fail.
type Request struct {
	Header
	Listener   Listener
	Principal  Principal
	RemoteAddr net.Addr
	// Groups are those of the caller's Session. Do not modify them.
	Groups []string
	// Forwarded is set for a request from an Envelope. Principal, Groups and RemoteAddr are the original caller's.
	Forwarded bool
	// Body is valid until the request is answered or ReleaseBody is called: byte slices in it alias the
	// connection's buffer.
	Body kmsg.Request
	// Received is when the request's first bytes were there.
	Received time.Time
	// BesideRecords says that the connection has carried a Produce or a Fetch. The next ones wait for this answer.
	BesideRecords bool
	// ThrottleMillis is the lowest throttle time that Reply reports. A caller of ReplyRaw encodes it itself.
	ThrottleMillis int32
	// BeforeReply, if set, gets the message that Reply is about to send, while Body is still valid.
	BeforeReply func(kmsg.Response)

	ctx        context.Context
	authorizer Authorizer
	answered   atomic.Bool
	held       bool // see HoldResponse
	// finish takes the response: to the connection, or to the request that this one was embedded in.
	finish func(*Request, outgoing)

	// The remaining fields are zero for a request without a connection of its own.
	conn          *conn
	exchange      *exchange
	frame         *buffer.Buffer // backs the byte slices in Body
	bodyBytes     atomic.Int64
	decodedStage  admission.Stage
	decodedBytes  atomic.Int64
	responseBytes int64
	usage         activity.Request // for the Observer
	// read is when the last byte had arrived. A slow sender must not make the broker look slow.
	read time.Time
}

// outgoing is an answer on its way: prefix holds length, header and, for messages encoded whole, the body.
type outgoing struct {
	prefix  []byte
	pooled  *buffer.Buffer
	body    *Response
	failure error
	silent  bool
	lent    bool // a segment of body is

	account      *admission.Account // that is charged for it
	chargedBytes int64
}

// segmentBytes is the memory of a Segment and of the file reference behind it.
const segmentBytes = 128

// chargeTo charges the response's memory to a connection until release. File ranges are not in memory.
func (o *outgoing) chargeTo(account *admission.Account) error {
	bytes := int64(cap(o.prefix))
	if o.body != nil {
		for _, s := range o.body.Segments {
			if bytes += segmentBytes; s.Lent {
				o.lent = true
			} else {
				bytes += int64(cap(s.Bytes))
			}
		}
	}
	if err := account.QueueResponse(bytes); err != nil {
		return err
	}
	o.account, o.chargedBytes = account, bytes
	return nil
}

func (o *outgoing) size() int64 {
	n := int64(len(o.prefix))
	if o.body != nil {
		n += o.body.Size()
	}
	return n
}

func (o *outgoing) release() {
	o.body.release()
	o.body = nil
	if o.account != nil {
		o.account.DequeueResponse(o.chargedBytes)
		o.account = nil
	}
	if o.pooled != nil {
		o.pooled.Release()
		o.pooled, o.prefix = nil, nil
	}
}

// Context ends when the connection is gone: nobody will read the answer then. The answer must still be given.
// context.AfterFunc on it is the way to drop a parked fetch early.
func (r *Request) Context() context.Context { return r.ctx }

// ListenerName returns ServerConfig.Name of the listener that received the request, or Listener for a request without
// a connection.
func (r *Request) ListenerName() Listener {
	if r.conn == nil {
		return r.Listener
	}
	return r.conn.server.cfg.Name
}

// Reply answers with a message, whose version is set to the request's. The message is encoded before Reply
// returns.
func (r *Request) Reply(resp kmsg.Response) {
	if resp.Key() != r.Key {
		panic(fmt.Sprintf("wire: %s answered by a %s", kmsg.NameForKey(r.Key), kmsg.NameForKey(resp.Key())))
	}
	if r.BeforeReply != nil {
		r.BeforeReply(resp)
	}
	r.take()
	r.reportThrottle(resp)
	r.countErrors(resp)
	buf := buffer.Get(0)
	buf.B = append(buf.B, 0, 0, 0, 0)
	buf.B = AppendResponse(buf.B, r.Header, resp)
	out := outgoing{prefix: buf.B, pooled: buf}
	switch size := int64(len(buf.B)) - 4; {
	case buf.B == nil:
		out.failure = fmt.Errorf("response to %s: %w", kmsg.NameForKey(r.Key), ErrStringTooLong)
	case size > math.MaxInt32:
		out.failure = fmt.Errorf("response of %d bytes to %s doesn't fit a frame", size, kmsg.NameForKey(r.Key))
	default:
		binary.BigEndian.PutUint32(buf.B, uint32(size))
	}
	r.finish(r, out)
}

// ReplyRaw answers with a body that is already encoded in the request's version. The response is released
// when it was written or can't be any more.
func (r *Request) ReplyRaw(resp *Response) {
	r.take()
	buf := buffer.Get(0)
	buf.B = append(buf.B, 0, 0, 0, 0)
	buf.B = appendResponseHeader(buf.B, r.CorrelationID, flexibleResponseHeader(r.Key, r.Body.IsFlexible()))
	out := outgoing{prefix: buf.B, pooled: buf, body: resp}
	if size := out.size() - 4; size > math.MaxInt32 {
		out.failure = fmt.Errorf("response of %d bytes to %s doesn't fit a frame", size, kmsg.NameForKey(r.Key))
	} else {
		binary.BigEndian.PutUint32(buf.B, uint32(size))
	}
	r.finish(r, out)
}

// NoReply ends a request that gets no answer: Produce with acks=0.
func (r *Request) NoReply() {
	r.take()
	r.finish(r, outgoing{silent: true})
}

// Fail closes the connection for a reason that is logged. It is for what Kafka answers by closing, as a
// failed Produce with acks=0.
func (r *Request) Fail(err error) {
	r.take()
	r.finish(r, outgoing{failure: err})
}

// ReleaseBody says that Body is no longer needed although the answer is still to come (a produce that was
// appended and waits for its followers), so that its bytes don't count as buffered and serve another request: those
// of Body's byte slices may change from then on. It may be called more than once.
func (r *Request) ReleaseBody() {
	n := r.bodyBytes.Swap(0)
	if n == 0 {
		return
	}
	if produce, ok := r.Body.(*kmsg.ProduceRequest); ok {
		// These alias the frame and would keep it alive while the request waits for followers.
		produce.Topics, produce.UnknownTags = nil, kmsg.Tags{}
	}
	r.frame.Release()
	r.frame = nil
	r.conn.account.Release(admission.Body, n)
}

// ReleaseMemory is for a request that waits for other clients, such as JoinGroup. It empties Body and ends the reservations
// for it, so that waiting requests cannot exhaust the listener's memory. Call it before Handle returns; the response may
// be sent concurrently, but must not depend on Body.
func (r *Request) ReleaseMemory() {
	if r.conn == nil {
		return
	}
	r.ReleaseBody()
	reflect.ValueOf(r.Body).Elem().SetZero()
	r.conn.account.Release(r.decodedStage, r.decodedBytes.Swap(0))
}

// ReserveResponse waits for memory in which to build a response that grows with the cluster rather than with the
// request. It grants n bytes, or the listener's limit for one response if that is less, until the request is answered.
// Call it at most once, holding no lock. After an error the handler should Fail the request.
func (r *Request) ReserveResponse(n int64) (granted int64, err error) {
	if r.conn == nil {
		return n, nil
	}
	cfg := &r.conn.server.cfg
	n = min(n, cfg.Gate.Budget().Responses.Largest())
	if err := r.conn.account.Acquire(r.ctx, admission.Response, n, cfg.BodyTimeout); err != nil {
		return 0, err
	}
	r.responseBytes = n
	return n, nil
}

// OnMemoryPressure registers a function that makes a delayed Fetch respond early. It is called at most once, in a
// goroutine of its own, when other requests wait for the memory that the Fetch holds. Register it before responding.
func (r *Request) OnMemoryPressure(complete func()) {
	if c := r.conn; c != nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		r.exchange.complete = complete
	}
}

// ConnectionAge returns how long ago the request's connection was accepted, or 0 if it has none.
func (r *Request) ConnectionAge() time.Duration {
	if r.conn == nil {
		return 0
	}
	return time.Since(r.conn.accepted)
}

// Abort closes the connection without waiting, while the handler is blocked. The handler must still end the request.
func (r *Request) Abort(cause error) {
	if c := r.conn; c != nil {
		go c.close(ClosedByHandler, cause)
	}
}

// CloseAfterReply makes this the last request of its connection: pipelined requests are not read, and the connection
// closes once all responses are written. After Handle has returned, later requests may already have been read.
func (r *Request) CloseAfterReply(cause error) {
	if c := r.conn; c != nil {
		c.mu.Lock()
		c.drainCause = cause
		c.mu.Unlock()
		c.drain()
	}
}

// releaseWorkingMemory ends the reservations for the decoded request and the response under construction.
func (r *Request) releaseWorkingMemory() {
	r.conn.account.Release(r.decodedStage, r.decodedBytes.Swap(0))
	r.conn.account.Release(admission.Response, r.responseBytes)
}

// take asserts that the request is answered once: a second answer would be read as that of another request.
func (r *Request) take() {
	if !r.answered.CompareAndSwap(false, true) {
		panic(fmt.Sprintf("wire: %s request %d was answered twice", kmsg.NameForKey(r.Key), r.CorrelationID))
	}
	r.ReleaseBody()
}

// NewRequest makes a request that didn't come over a connection of its own, as one from an Envelope. done
// gets the answer (header and body, without the length in front), nil for NoReply, or the error that would
// have closed the connection; once, maybe from another goroutine. Listener, RemoteAddr and Received are the
// caller's to set.
func NewRequest(ctx context.Context, h Header, body kmsg.Request, p Principal, a Authorizer, done func([]byte, error)) *Request {
	if a == nil {
		a = AllowAll{}
	}
	return &Request{
		Header: h, Principal: p, Body: body, Received: time.Now(), ctx: ctx, authorizer: a,
		finish: func(_ *Request, out outgoing) {
			defer out.release()
			switch {
			case out.failure != nil:
				done(nil, out.failure)
			case out.silent:
				done(nil, nil)
			case out.body != nil:
				done(out.body.AppendTo(append([]byte(nil), out.prefix[4:]...)))
			default:
				done(append([]byte(nil), out.prefix[4:]...), nil)
			}
		},
	}
}
