package wire

import (
	"net"
	"net/netip"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/kafka/activity"
)

// Observer follows one connection from its admission on. Its methods can be called concurrently, and Completed also
// after Closed.
type Observer interface {
	// Software reports the name and version from an ApiVersions request.
	Software(name, version string)
	// Completed is called when a response is ready. It must not keep the request.
	Completed(*activity.Request)
	Closed()
}

// maxObservedName limits the names that clients choose and an Observer keeps.
const maxObservedName = 255

func clip(name string) string {
	if len(name) <= maxObservedName {
		return name
	}
	return strings.Clone(name[:maxObservedName])
}

// observation is a connection's state for its Observer. Only the reading goroutine changes it.
type observation struct {
	observer          Observer // nil if the listener has none
	client            activity.Client
	software, version string
}

// observe gives an admitted connection its Observer. Re-authentication cannot change the principal.
func (c *conn) observe() {
	cfg := &c.server.cfg
	if cfg.Observe == nil {
		return
	}
	var remote netip.AddrPort
	if tcp, ok := c.net.RemoteAddr().(*net.TCPAddr); ok {
		remote = tcp.AddrPort()
	}
	_, secured := c.net.(*tlsConn)
	o := &c.observation
	o.client = activity.Client{Principal: c.principal.String(), Host: remote.Addr().Unmap().String()}
	var oldPassword func() bool
	if session := c.session.Load(); session != nil { // A session with a password does not expire, so it is never replaced.
		oldPassword = session.OldPassword
	}
	o.observer = cfg.Observe(activity.Connection{
		Client: o.client, Port: remote.Port(), Listener: string(cfg.Name), TLS: secured, Mechanism: c.sasl.mechanism(),
		Software: o.software, Version: o.version,
	}, oldPassword)
}

func (o *observation) close() {
	if o.observer != nil {
		o.observer.Closed()
	}
}

// apiVersions responds to the request, and records the client's software if it is valid.
func (c *conn) apiVersions(req *kmsg.ApiVersionsRequest) *kmsg.ApiVersionsResponse {
	resp := apiVersions(req, &c.server.cfg)
	if o := &c.observation; req.Version >= 3 && resp.ErrorCode != kerr.InvalidRequest.Code {
		o.software, o.version = clip(req.ClientSoftwareName), clip(req.ClientSoftwareVersion)
		if o.observer != nil {
			o.observer.Software(o.software, o.version)
		}
	}
	return resp
}

// Observer returns that of the request's connection, or nil for a request that is not counted.
func (r *Request) Observer() Observer {
	if r.conn == nil {
		return nil
	}
	return r.conn.observation.observer
}

// CountTopic adds to the request's use of a topic, for the Observer. A use without a name only reports a failure. Calls
// must not overlap, and must precede the response.
func (r *Request) CountTopic(use activity.TopicUse) {
	if r.Observer() != nil {
		r.usage.AddTopic(use)
	}
}

// countErrors searches a response for error codes. Those of Produce have already reached CountTopic, and those of
// ApiVersions are a routine part of negotiating the version.
func (r *Request) countErrors(resp kmsg.Response) {
	if r.Observer() != nil && r.Key != int16(kmsg.Produce) && r.Key != int16(kmsg.ApiVersions) && hasErrorCode(resp) {
		r.usage.Failed = true
	}
}

// countGroup attributes the request to a group, once it has been authorized to act as a member.
func (r *Request) countGroup(op Operation, on Resource) {
	if on.Type == ResourceGroup && op == OpRead && len(on.Name) <= maxObservedName {
		r.usage.Group = on.Name
	}
}

// completed reports the request to the Observer.
func (r *Request) completed(failed bool) {
	observer := r.Observer()
	if observer == nil {
		return
	}
	u := &r.usage
	u.Client = r.conn.observation.client
	if r.ClientID != nil {
		u.Client.ID = clip(*r.ClientID)
	}
	u.Failed = u.Failed || failed
	u.Latency = time.Since(r.read)
	switch kmsg.Key(r.Key) {
	case kmsg.Fetch, kmsg.ShareFetch, kmsg.JoinGroup, kmsg.SyncGroup:
		u.Waits = true
	}
	u.MergeTopics()
	observer.Completed(u)
}
