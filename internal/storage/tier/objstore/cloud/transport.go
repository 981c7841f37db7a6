package cloud

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/http"
	"time"

	"github.com/highwater-io/highwater/internal/secretdata"
)

const (
	// The SDKs read these responses into memory. A page has up to 1,000 keys of up to 1 KiB, which may be escaped.
	maxErrorBytes    = 64 << 10
	maxResponseBytes = 8 << 20

	identityTimeout = 30 * time.Second
)

// newHTTPClient uses HTTP/1.1, since HTTP/2 would multiplex all transfers onto 1 connection and buffer 4 MiB for each.
func newHTTPClient(caPEM string) (*http.Client, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if caPEM != "" {
		var err error
		if config.RootCAs, err = x509.SystemCertPool(); err != nil {
			config.RootCAs = x509.NewCertPool()
		}
		if !config.RootCAs.AppendCertsFromPEM([]byte(caPEM)) {
			cause := cmp.Or(secretdata.ExplainPEM([]byte(caPEM)), errors.New("has no PEM certificate"))
			return nil, &failure{text: "the Secret's " + CAFile + " " + cause.Error()}
		}
	}
	return clientOf(&http.Transport{
		Proxy:                 http.ProxyFromEnvironment,
		DialContext:           (&net.Dialer{Timeout: 10 * time.Second}).DialContext,
		TLSClientConfig:       config,
		TLSHandshakeTimeout:   10 * time.Second,
		ResponseHeaderTimeout: time.Minute,
		IdleConnTimeout:       30 * time.Second,
		MaxIdleConnsPerHost:   32,

		MaxResponseHeaderBytes: maxErrorBytes,
		DisableCompression:     true,
	}), nil
}

// newAgentClient is for a credential agent on the pod's own node, whose tokens must not pass through a proxy.
func newAgentClient() *http.Client {
	return clientOf(&http.Transport{DisableKeepAlives: true})
}

// clientOf follows no redirects, which would send credentials to a host that the configuration does not name.
func clientOf(transport *http.Transport) *http.Client {
	return &http.Client{
		Transport:     boundedTransport{transport},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// downloadKey marks the context of a request whose successful response is streamed to the caller.
type downloadKey struct{}

func forDownload(ctx context.Context) context.Context {
	return context.WithValue(ctx, downloadKey{}, true)
}

func forBufferedResponse(ctx context.Context) context.Context {
	return context.WithValue(ctx, downloadKey{}, nil)
}

// forToken bounds the duration and the response of a request for a token, even if the token is for a download.
func forToken(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(forBufferedResponse(ctx), identityTimeout)
}

// boundedTransport limits the size of every response that is not an object's content.
type boundedTransport struct{ *http.Transport }

func (t boundedTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := t.Transport.RoundTrip(request)
	switch {
	case err != nil:
	case response.StatusCode >= http.StatusMultipleChoices:
		response.Body = http.MaxBytesReader(nil, response.Body, maxErrorBytes)
	case request.Context().Value(downloadKey{}) == nil:
		response.Body = http.MaxBytesReader(nil, response.Body, maxResponseBytes)
	}
	return response, err
}
