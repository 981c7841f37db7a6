package backup

import (
	"context"
	"errors"
	"io"
	"slices"
	"testing"

	"github.com/highwater-io/highwater/internal/cli/session"
)

func TestRequestsWaitForABusyBrokerAndLeaveAFailedOne(t *testing.T) {
	b := &brokerReader{brokers: []int32{0, 1, 2, 3}}
	var asked []int32
	results := []error{io.EOF, session.ErrBusy, nil, nil, io.ErrUnexpectedEOF, io.EOF, io.EOF}
	for _, want := range []error{nil, nil, io.ErrUnexpectedEOF} {
		_, err := fromAny(t.Context(), b, context.WithCancel, func(_ context.Context, broker int32) (int32, error) {
			asked = append(asked, broker)
			return broker, results[len(asked)-1]
		})
		if !errors.Is(err, want) {
			t.Errorf("got %v, want %v", err, want)
		}
	}
	if want := []int32{0, 1, 1, 1, 1, 2, 3}; !slices.Equal(asked, want) {
		t.Errorf("queried the brokers %v, want %v", asked, want)
	}
}
