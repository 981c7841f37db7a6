package brokerquery

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const length Kind[string, int] = "length"

// ask encodes a query and its response as a connection would.
func ask(t *testing.T, text string, run func(string) (int, error)) (int, error) {
	t.Helper()
	request, err := length.Request(text)
	if err != nil {
		t.Fatal(err)
	}
	received, response := kmsg.NewPtrDescribeClusterRequest(), kmsg.NewPtrDescribeClusterResponse()
	if err := received.ReadFrom(request.AppendTo(nil)); err != nil {
		t.Fatal(err)
	}
	if query, ok := Parse(received); ok {
		if err := response.ReadFrom(length.Respond(query, run).AppendTo(nil)); err != nil {
			t.Fatal(err)
		}
	}
	return length.Result(response)
}

func TestQueryReturnsTheResultOrTheError(t *testing.T) {
	measure := func(text string) (int, error) { return len(text), nil }
	if n, err := ask(t, "orders", measure); n != 6 || err != nil {
		t.Errorf("got %d, %v, want 6", n, err)
	}
	if _, err := ask(t, strings.Repeat("x", maxQueryBytes), measure); !errors.Is(err, ErrUnsupported) {
		t.Errorf("an oversized query: got %v, want it ignored", err)
	}
	_, err := ask(t, "orders", func(string) (int, error) { return 0, fmt.Errorf("orders is hidden: %w", kerr.TopicAuthorizationFailed) })
	if !errors.Is(err, kerr.TopicAuthorizationFailed) || !strings.Contains(err.Error(), "orders is hidden") {
		t.Errorf("got %v, want the broker's code and message", err)
	}
}
