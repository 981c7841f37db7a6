package salvage

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"reflect"
	"strings"

	"github.com/go-logr/logr"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// kinds are the types of the resources.
var kinds = map[string]reflect.Type{
	"hwreplicasets": reflect.TypeFor[hwv1alpha1.ReplicaSet](),
	"hwusers":       reflect.TypeFor[hwv1alpha1.User](),
	"mirrors":       reflect.TypeFor[hwv1alpha1.Mirror](),
	"partitions":    reflect.TypeFor[hwv1alpha1.Partition](),
	"topics":        reflect.TypeFor[hwv1alpha1.Topic](),
}

// Transport returns a wrapper for rest.Config.Wrap. Clients that use it must write Highwater objects only with patches,
// because a large object also loses some of its labels and annotations.
func Transport(log logr.Logger) func(http.RoundTripper) http.RoundTripper {
	return func(next http.RoundTripper) http.RoundTripper { return transport{next, log} }
}

type verbatimKey struct{}

// Verbatim returns a context in which Transport leaves responses unchanged. It is for unstructured objects from which the
// caller derives a patch or a diff. Decode converts such an object.
func Verbatim(ctx context.Context) context.Context {
	return context.WithValue(ctx, verbatimKey{}, true)
}

type transport struct {
	next http.RoundTripper
	log  logr.Logger
}

// WrappedRoundTripper lets client-go reach the underlying transport.
func (t transport) WrappedRoundTripper() http.RoundTripper { return t.next }

func (t transport) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := t.next.RoundTrip(request)
	kind, collection := target(request)
	if err != nil || kind == nil || response.StatusCode/100 != 2 || !strings.HasPrefix(response.Header.Get("Content-Type"), "application/json") {
		return response, err
	}
	// The response is streamed, so that a long list is not held in memory twice.
	reader, writer := io.Pipe()
	c := copier{in: json.NewDecoder(response.Body), out: bufio.NewWriter(writer), kind: kind, log: t.log}
	run := c.object
	switch {
	case request.URL.Query().Get("watch") == "true":
		run = c.events
	case collection && request.Method == http.MethodGet:
		run = c.list
	}
	go func() { writer.CloseWithError(run()) }()
	response.Body, response.ContentLength = body{reader, response.Body}, -1
	response.Header.Del("Content-Length")
	return response, nil
}

// target returns the kind of the objects in the response, or nil unless they are whole Highwater objects to repair.
func target(request *http.Request) (kind reflect.Type, collection bool) {
	_, path, ours := strings.Cut(request.URL.Path, "/apis/"+hwv1alpha1.GroupVersion.String()+"/")
	if !ours || request.Context().Value(verbatimKey{}) != nil || strings.Contains(request.Header.Get("Accept"), ";as=") {
		return nil, false
	}
	parts := strings.Split(path, "/")
	if len(parts) > 2 && parts[0] == "namespaces" {
		parts = parts[2:]
	}
	if len(parts) > 2 && parts[2] != "status" {
		return nil, false
	}
	return kinds[parts[0]], len(parts) == 1
}

// body ends the copier when it is closed, whether that is reading or writing.
type body struct {
	*io.PipeReader
	source io.Closer
}

func (b body) Close() error { return errors.Join(b.PipeReader.Close(), b.source.Close()) }

// copier copies one response and repairs the objects in it. It returns read errors unwrapped, because client-go
// classifies them. A write error stays in out until the next Flush.
type copier struct {
	in   *json.Decoder
	out  *bufio.Writer
	kind reflect.Type
	log  logr.Logger
}

func (c copier) write(raw []byte) {
	raw, removed := repair(raw, c.kind)
	if len(removed) > 0 {
		c.log.Info("ignoring stored values that cannot be decoded; correct or remove them", "count", len(removed), "first", removed[0])
	}
	_, _ = c.out.Write(raw)
}

func (c copier) object() error {
	var raw json.RawMessage
	if err := c.in.Decode(&raw); err != nil {
		return err
	}
	c.write(raw)
	return c.out.Flush()
}

func (c copier) events() error {
	for {
		var event struct{ Type, Object json.RawMessage }
		if err := c.in.Decode(&event); err != nil {
			return err
		}
		fmt.Fprintf(c.out, `{"type":%s,"object":`, event.Type)
		c.write(event.Object)
		fmt.Fprintln(c.out, "}")
		if err := c.out.Flush(); err != nil {
			return err
		}
	}
}

func (c copier) list() error {
	err := c.members(func() error {
		name, err := c.in.Token()
		if err != nil {
			return err
		}
		fmt.Fprintf(c.out, "%q:", name)
		if name == "items" {
			return c.members(c.object)
		}
		var raw json.RawMessage
		err = c.in.Decode(&raw)
		_, _ = c.out.Write(raw)
		return err
	})
	switch {
	case errors.Is(err, io.EOF):
		return io.ErrUnexpectedEOF
	case err != nil:
		return err
	}
	return c.out.Flush()
}

// members copies a JSON object or array, and calls each to copy one member.
func (c copier) members(each func() error) error {
	open, err := c.in.Token()
	if err != nil {
		return err
	}
	if open == nil {
		fmt.Fprint(c.out, "null")
		return nil
	}
	fmt.Fprint(c.out, open)
	for separator := ""; c.in.More(); separator = "," {
		fmt.Fprint(c.out, separator)
		if err := each(); err != nil {
			return err
		}
	}
	end, err := c.in.Token()
	fmt.Fprint(c.out, end)
	return err
}
