package ui

import (
	"crypto/subtle"
	"embed"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/internal/cli/session"
)

//go:embed page
var files embed.FS

// contentTypes replaces the system's table, in which Windows can map .js to a type that browsers do not run.
var contentTypes = map[string]string{".css": "text/css; charset=utf-8", ".js": "text/javascript; charset=utf-8", ".svg": "image/svg+xml"}

var headers = map[string]string{
	"Content-Security-Policy": "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
		"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'",
	"Cross-Origin-Opener-Policy":   "same-origin",
	"Cross-Origin-Resource-Policy": "same-origin",
	"Referrer-Policy":              "no-referrer",
	"X-Content-Type-Options":       "nosniff",
	"Cache-Control":                "no-store",
}

// loopbackHosts are the names that no other site can have. The port may differ from the listener's, as with ssh -L.
var loopbackHosts = []string{"127.0.0.1", "::1", "localhost"}

// route returns the document for a request.
type route func(*http.Request) (any, error)

// notFoundError means that a request names something that does not exist.
type notFoundError struct{ error }

// newHandler serves the page at /TOKEN/, and the routes below /TOKEN/api/. The token is in the path, because a browser
// would send a cookie to every port of the host.
func newHandler(token string, routes map[string]route) http.Handler {
	mux := http.NewServeMux()
	for pattern, read := range routes {
		mux.Handle("GET /{token}/api/"+pattern, read)
	}
	mux.HandleFunc("GET /{token}/{$}", func(w http.ResponseWriter, r *http.Request) { http.ServeFileFS(w, r, files, "page/index.html") })
	mux.HandleFunc("GET /{token}/{file}", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", contentTypes[path.Ext(r.PathValue("file"))])
		http.ServeFileFS(w, r, files, "page/"+r.PathValue("file"))
	})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for name, value := range headers {
			w.Header().Set(name, value)
		}
		presented, _, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
		switch {
		case !slices.Contains(loopbackHosts, (&url.URL{Host: r.Host}).Hostname()): // DNS rebinding
			http.Error(w, "The page is served only as 127.0.0.1 or localhost. Open the URL that the command has printed.", http.StatusForbidden)
		case subtle.ConstantTimeCompare([]byte(presented), []byte(token)) != 1:
			http.Error(w, "The URL lacks the token of this run. Open the URL that the command has printed.", http.StatusForbidden)
		default:
			mux.ServeHTTP(w, r)
		}
	})
}

// ServeHTTP responds with the document, or with an object that has the error and the commands that remedy it.
func (read route) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	document, err := read(r)
	if err != nil {
		code := http.StatusBadGateway
		if errors.As(err, new(notFoundError)) {
			code = http.StatusNotFound
		}
		w.WriteHeader(code)
		document = map[string]string{"error": err.Error(), "remedy": session.Remedy(err)}
	}
	_ = json.NewEncoder(w).Encode(document) // This fails only if the browser has gone.
}
