package kafkaapi

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/ctrlclient"
	"github.com/highwater-io/highwater/internal/wire"
)

// forwardTimeout bounds a forwarded request whose body names no timeout of its own.
const forwardTimeout = 15 * time.Second

// forwarder serves the APIs that change the metadata, by forwarding them to the active controller.
type forwarder struct {
	controllers  *ctrlclient.Client
	retryBackoff time.Duration
	logger       *slog.Logger
}

// forward passes an admin request to the active controller in an Envelope, with the caller's principal (KIP-590).
// It retries while there is no active controller or it is unreachable. A request whose response was lost may have
// taken effect, so the client gets NOT_CONTROLLER and decides whether to retry.
func (f *forwarder) forward(req *wire.Request, reject rejecter) {
	timeout := forwardTimeout
	if t, ok := req.Body.(kmsg.TimeoutRequest); ok && t.Timeout() > 0 {
		timeout = time.Duration(t.Timeout()) * time.Millisecond
	}
	// The body refers to the connection's buffer, so it is encoded before the handler returns.
	envelope := req.Envelope(req.Header, req.Body)
	go func() {
		// The client chooses the timeout, so it must not be a deadline: a missed deadline closes the shared connection.
		ctx, cancel := context.WithCancel(req.Context())
		defer cancel()
		defer time.AfterFunc(timeout, cancel).Stop()
		resp, err := f.forwardUntilDecided(ctx, req, envelope)
		if err != nil {
			f.logger.Info("forwarding to the controller failed", "api", kmsg.NameForKey(req.Key),
				"principal", req.Principal.String(), "remote", req.RemoteAddr, "error", err)
			resp = forwardingFailure(req.Body, err, reject)
		}
		muteAsReported(req, resp)
		req.Reply(resp)
	}()
}

const tooLargeForController = "the request is too large for the active controller; split it or raise the voters' memory limit"

// forwardingFailure returns the client's response. Its code is retriable unless the request itself is at fault.
func forwardingFailure(body kmsg.Request, err error, reject rejecter) kmsg.Response {
	switch {
	case errors.Is(err, kerr.MessageTooLarge):
		return withErrorMessage(reject(body, kerr.PolicyViolation), tooLargeForController)
	case errors.Is(err, kerr.InvalidRequest):
		return reject(body, kerr.InvalidRequest)
	}
	return reject(body, kerr.NotController)
}

func (f *forwarder) forwardUntilDecided(ctx context.Context, req *wire.Request, envelope *kmsg.EnvelopeRequest) (kmsg.Response, error) {
	for {
		_, changed := f.controllers.Leader()
		resp, err := f.forwardOnce(ctx, req, envelope)
		if !errors.Is(err, ctrlclient.ErrNoController) && !errors.Is(err, kerr.NotController) && !ctrlclient.ConnectionRefused(err) {
			return resp, err
		}
		select {
		case <-ctx.Done():
			return nil, fmt.Errorf("%w; last error: %w", ctx.Err(), err)
		case <-changed:
		case <-time.After(f.retryBackoff):
		}
	}
}

func (f *forwarder) forwardOnce(ctx context.Context, req *wire.Request, envelope *kmsg.EnvelopeRequest) (kmsg.Response, error) {
	lane := ctrlclient.LaneAdmin
	switch req.Body.(type) {
	case *kmsg.AddRaftVoterRequest, *kmsg.RemoveRaftVoterRequest:
		lane = ctrlclient.LaneVoters // it waits for a majority of other voters
	}
	answer, err := f.controllers.RequestWithin(ctx, lane, forwardTimeout, envelope)
	if err != nil {
		return nil, err
	}
	return forwardedResponse(answer, req.Body, req.Version)
}

// forwardedResponse returns the response to body from the response to its Envelope.
func forwardedResponse(answer kmsg.Response, body kmsg.Request, version int16) (kmsg.Response, error) {
	opened, ok := answer.(*kmsg.EnvelopeResponse)
	if !ok {
		return nil, errors.New("unexpected response type for Envelope")
	}
	if err := kerr.ErrorForCode(opened.ErrorCode); err != nil {
		return nil, err
	}
	resp := body.ResponseKind()
	resp.SetVersion(version)
	if _, err := wire.ParseResponse(opened.ResponseData, resp); err != nil {
		return nil, fmt.Errorf("decode the forwarded response: %w", err)
	}
	return resp, nil
}
