package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/test/nodes"
)

// step is a request whose outcome is compared.
type step struct {
	label    string
	key      kmsg.Key
	version  int16
	request  *value
	response *value
}

// transcript is the outcome of a scenario on one server. err is set if the scenario could not reach its end.
type transcript struct {
	steps []step
	err   error
}

// session plays one scenario against one server.
type session struct {
	ctx           context.Context
	server        *server
	served, kafka versionTable
	// key and version are under test.
	key     kmsg.Key
	version int16
	rand    *rand.Rand
	names   *normalizer
	barrier string
	// unsettled is set while a coordinator may not know the newest topic yet.
	unsettled bool
	// protocol is "TV1" or "TV2" while a scenario uses transactions. It selects the versions of the APIs that are not under test.
	protocol string

	conn     conn
	users    []*user
	calls    []*call
	inFlight sync.WaitGroup
}

// call is a recorded request. Its outcome is normalized at the end, when the session knows every generated id.
type call struct {
	label   string
	request kmsg.Request
	done    chan struct{}
	resp    kmsg.Response
	err     error
	// epochShift is that of the normalizer when the request was sent.
	epochShift int64
}

// wait returns the response, or an empty one if there was none.
func (c *call) wait() kmsg.Response {
	<-c.done
	if c.err != nil {
		return c.request.ResponseKind()
	}
	return c.resp
}

// aborted unwinds a scenario whose precondition failed.
type aborted struct{ error }

func (s *session) abort(format string, args ...any) { panic(aborted{fmt.Errorf(format, args...)}) }

func (s *session) play(scenario func(*session)) (t transcript) {
	var cancel context.CancelFunc
	s.ctx, cancel = context.WithCancel(s.ctx)
	defer cancel()
	s.conn.address = s.server.client
	defer func() {
		s.conn.close()
		for _, u := range s.users {
			u.conn.close()
		}
	}()
	defer func() {
		switch r := recover().(type) {
		case nil:
		case aborted:
			t.err = fmt.Errorf("%s: %w", s.server.name, r.error)
			cancel()
		default:
			panic(r)
		}
		s.inFlight.Wait()
		for _, c := range s.calls {
			if t.err == nil && errors.Is(c.err, errTimedOut) {
				t.err = fmt.Errorf("%s: %s: %w", s.server.name, c.label, c.err)
			}
			s.names.epochShift = c.epochShift
			t.steps = append(t.steps, step{
				label: c.label, key: kmsg.Key(c.request.Key()), version: c.request.GetVersion(),
				request: s.names.message(c.request), response: s.names.outcome(c.resp, c.err),
			})
		}
	}()
	scenario(s)
	return t
}

// versionOf returns the version that the session uses for an API. Where Highwater is ahead, Kafka gets its own highest version.
func (s *session) versionOf(key kmsg.Key) int16 {
	if key == s.key {
		return min(s.version, s.server.versions[key].max)
	}
	return s.highest(key)
}

// highest returns the highest version that both servers and the transaction protocol support.
func (s *session) highest(key kmsg.Key) int16 {
	version := min(s.served[key].max, s.kafka[key].max)
	if last, ok := lastTV1[key]; ok && s.protocol == "TV1" {
		return min(version, last)
	}
	return version
}

func (s *session) versioned(req kmsg.Request) kmsg.Request {
	req.SetVersion(s.versionOf(kmsg.Key(req.Key())))
	return req
}

func (s *session) record(label string, req kmsg.Request) *call {
	if s.protocol != "" {
		label = s.protocol + " " + label
	}
	c := &call{label: label, request: req, done: make(chan struct{}), epochShift: s.names.epochShift}
	s.calls = append(s.calls, c)
	return c
}

// check sends a request and records its outcome for comparison.
func (s *session) check(label string, req kmsg.Request) kmsg.Response {
	return s.checkFrame(label, s.versioned(req), nil)
}

// checkFrame is check for a request that has its version already and whose encoding may be edited.
func (s *session) checkFrame(label string, req kmsg.Request, edit func([]byte) []byte) kmsg.Response {
	c := s.record(label, req)
	unlock := isolate(req, &s.server.verifying)
	c.resp, c.err = s.conn.roundTrip(s.ctx, req, edit)
	unlock()
	close(c.done)
	if errors.Is(c.err, errTimedOut) {
		s.abort("%s: %w", label, c.err)
	}
	return c.wait()
}

// isolate locks if the request may have the broker verify a transaction. Kafka batches concurrent verifications and chooses
// their errors by the first one's version, so a recorded request must be the only one.
func isolate(req kmsg.Request, lock sync.Locker) (unlock func()) {
	if produce, ok := req.(*kmsg.ProduceRequest); ok && produce.TransactionID != nil || kmsg.Key(req.Key()) == kmsg.TxnOffsetCommit {
		lock.Lock()
		return lock.Unlock
	}
	return func() {}
}

// start is check for a request that the server holds until a later one. It uses its own connection.
func (s *session) start(label string, req kmsg.Request) *call {
	c := s.record(label, s.versioned(req))
	s.inFlight.Go(func() {
		own := conn{address: s.server.client}
		defer own.close()
		c.resp, c.err = own.roundTrip(s.ctx, req, nil)
		close(c.done)
	})
	return c
}

// send sends a request that only prepares or observes state, at the highest version that both servers support.
func (s *session) send(req kmsg.Request) kmsg.Response {
	key := kmsg.Key(req.Key())
	req.SetVersion(s.highest(key))
	defer isolate(req, s.server.verifying.RLocker())()
	resp, err := s.conn.roundTrip(s.ctx, req, nil)
	if err != nil {
		s.abort("%s %s: %w", apiName(key), s.names.message(req), err)
	}
	return resp
}

// must is send for a request that has to succeed.
func (s *session) must(req kmsg.Request) kmsg.Response {
	resp := s.send(req)
	if tree := s.names.message(resp); tree.failed() {
		s.abort("%s %s failed: %s", apiName(kmsg.Key(req.Key())), s.names.message(req), tree)
	}
	return resp
}

// until waits for a condition.
func (s *session) until(what string, holds func() bool) {
	errNotYet := errors.New(what)
	err := nodes.WaitFor(s.ctx, patience, func(context.Context) error {
		if holds() {
			return nil
		}
		return errNotYet
	})
	if err != nil {
		s.abort("waiting: %w", err)
	}
}

// name returns a topic name, group id or transactional id that no other run uses.
func (s *session) name(suffix string) string { return s.names.prefix + s.protocol + suffix }

// pick returns one of the choices at random.
func pick[T any](s *session, choices ...T) T { return choices[s.rand.IntN(len(choices))] }

// first returns the first element of a list in a response, or the zero value.
func first[T any](list []T) (element T) {
	if len(list) > 0 {
		return list[0]
	}
	return element
}
