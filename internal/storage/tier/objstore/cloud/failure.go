package cloud

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"regexp"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azidentity"
	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
)

// failure is the only error of a request that leaves this package. It holds neither a server's message nor an SDK's error,
// because those repeat parts of the request, and S3's include the session token.
type failure struct {
	text string
	// kind is nil, or a sentinel of objstore or context.
	kind error
	// status and code are from the store's response, if there was one.
	status int
	code   string
	// transient means that an immediate retry may succeed.
	transient bool
}

func (f *failure) Error() string {
	if f.kind == nil {
		return fmt.Sprintf("%.300s", f.text)
	}
	return fmt.Sprintf("%v: %.300s", f.kind, f.text)
}

func (f *failure) Unwrap() error { return f.kind }

func denied(format string, args ...any) *failure {
	return &failure{text: fmt.Sprintf(format, args...), kind: objstore.ErrDenied}
}

// codePattern matches the providers' error codes, which are a few words, and no key or token.
var codePattern = regexp.MustCompile(`^[A-Za-z][a-z_]+5?([A-Z]{1,3}[a-z]+5?){0,7}$`)

func responseFailure(status int, code string) *failure {
	f := &failure{text: fmt.Sprint("HTTP ", status), status: status}
	if len(code) <= 48 && codePattern.MatchString(code) {
		f.code = code
		f.text += " " + code
	}
	switch {
	case status == http.StatusUnauthorized, status == http.StatusForbidden,
		code == "ExpiredToken", code == "InvalidToken", code == "TokenRefreshRequired",
		code == "BlobImmutableDueToPolicy", code == "BlobImmutableDueToLegalHold":
		f.kind = objstore.ErrDenied
	case status >= http.StatusInternalServerError:
		f.transient = status != http.StatusNotImplemented
	case status == http.StatusRequestTimeout, status == http.StatusTooManyRequests, code == "RequestTimeout":
		f.transient = true
	case code == "ConditionalRequestConflict":
		// S3 has not decided the condition: the concurrent write may fail too.
		f.transient = true
	}
	return f
}

// describe converts the error of an SDK or of net/http.
func describe(err error) *failure {
	if f, ok := errors.AsType[*failure](err); ok {
		return f
	}
	if e, ok := errors.AsType[*azcore.ResponseError](err); ok {
		return responseFailure(e.StatusCode, e.ErrorCode)
	}
	if e, ok := errors.AsType[*azidentity.AuthenticationFailedError](err); ok && e.RawResponse != nil {
		return responseFailure(e.RawResponse.StatusCode, "")
	}
	if e, ok := errors.AsType[*smithyhttp.ResponseError](err); ok && e.HTTPStatusCode() >= http.StatusMultipleChoices {
		if api, ok := errors.AsType[smithy.APIError](err); ok {
			return responseFailure(e.HTTPStatusCode(), api.ErrorCode())
		}
		return responseFailure(e.HTTPStatusCode(), "")
	}
	if e, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return &failure{text: e.Error()}
	}
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		return &failure{text: e.Error()}
	}
	if e, ok := errors.AsType[*net.OpError](err); ok {
		return &failure{text: e.Error(), transient: !e.Timeout()}
	}
	if e, ok := errors.AsType[net.Error](err); ok && e.Timeout() {
		return &failure{text: "the server did not respond in time"}
	}
	if errors.Is(err, http.ErrSchemeMismatch) {
		return &failure{text: http.ErrSchemeMismatch.Error()}
	}
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return &failure{text: "the response ended early", transient: true}
	}
	return &failure{text: "no valid response", transient: true}
}

// describeIn attributes err to the end of ctx, if it has ended.
func describeIn(ctx context.Context, err error) *failure {
	if ctx.Err() != nil {
		return &failure{text: "the request was abandoned", kind: ctx.Err()}
	}
	return describe(err)
}

// tokenFailure drops the status, so that a response of an identity provider is not taken for a fact about an object.
func tokenFailure(err error) *failure {
	cause := describe(err)
	f := &failure{text: "getting an access token: " + cause.text, kind: cause.kind, transient: cause.transient}
	if cause.status >= http.StatusBadRequest && !cause.transient {
		f.kind = objstore.ErrDenied
	}
	return f
}

// withKind returns the failure of err with a kind.
func withKind(kind, err error) *failure {
	f := *describe(err)
	f.kind = kind
	return &f
}

// notFoundIf requires a provider's code for a missing object, since a missing bucket or a wrong endpoint also gives a 404.
func notFoundIf(code string, err error) error {
	if err != nil && describe(err).code == code {
		return withKind(objstore.ErrNotFound, err)
	}
	return err
}
