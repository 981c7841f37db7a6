package cloud

import (
	"cmp"
	"context"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
)

type zeros struct{}

func (zeros) ReadAt(p []byte, _ int64) (int, error) {
	clear(p)
	return len(p), nil
}

func TestTransfersAreStreamed(t *testing.T) {
	const size = 64 << 20
	for _, provider := range []string{S3, GCS, Azure} {
		m := newMock(t, provider, func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodGet {
				w.Header().Set("Content-Length", fmt.Sprint(size))
				_, _ = io.Copy(w, io.NewSectionReader(zeros{}, 0, size))
			} else if n, _ := io.Copy(io.Discard, r.Body); n == size {
				accept(w, provider)
			} else {
				w.WriteHeader(http.StatusBadRequest)
			}
		})
		_, err := m.current() // Loading the system's certificates allocates too.
		must(t, err)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		must(t, m.Put(t.Context(), "key", zeros{}, size))
		body, err := m.Get(t.Context(), "key", 0, -1)
		must(t, err)
		n, err := io.Copy(io.Discard, body)
		must(t, errors.Join(err, body.Close()))
		runtime.ReadMemStats(&after)
		// Buffering either direction takes the whole size. Under the race detector, sync.Pool drops buffers worth a third of it.
		if allocated := after.TotalAlloc - before.TotalAlloc; n != size || allocated >= size {
			t.Errorf("%s read %d bytes and allocated %d", provider, n, allocated)
		}
	}
}

func TestRetrySendsTheEntireBodyWithItsChecksum(t *testing.T) {
	eachProvider(t, func(t *testing.T, provider string) {
		var failed atomic.Bool
		m := newMock(t, provider, func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			sum := md5.Sum(body)
			sent := cmp.Or(r.Header.Get("Content-MD5"), strings.TrimPrefix(r.Header.Get("X-Goog-Hash"), "md5="))
			if string(body) != "data" || sent != base64.StdEncoding.EncodeToString(sum[:]) {
				t.Errorf("received %q with the checksum %q", body, sent)
			}
			if !failed.Swap(true) {
				panic(http.ErrAbortHandler)
			}
			accept(w, provider)
		})
		if err := m.Put(t.Context(), "key", strings.NewReader("data and more"), 4); err != nil || m.requests.Load() != 2 {
			t.Errorf("Put returned %v after %d requests", err, m.requests.Load())
		}
	})
}

func TestSourceIsNotReadAfterAWriteHasReturned(t *testing.T) {
	m := newMock(t, S3, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) })
	u := &upload{source: zeros{}, size: 1}
	if err := m.write(t.Context(), "key", u); err == nil {
		t.Error("the write succeeded")
	}
	if _, err := u.body().Read(make([]byte, 1)); err == nil {
		t.Error("a late read reached the source")
	}
}

func TestGetRejectsAnotherRange(t *testing.T) {
	eachProvider(t, func(t *testing.T, provider string) {
		for _, contentRange := range []string{"", "bytes 30-39/40"} {
			m := newMock(t, provider, func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Content-Range", contentRange)
				fmt.Fprint(w, "0123456789")
			})
			if _, err := m.Get(t.Context(), "key", 3, 2); err == nil {
				t.Errorf("Get accepted the range %q", contentRange)
			}
		}
	})
}

func TestInterruptedDownloadIsNoShortObject(t *testing.T) {
	eachProvider(t, func(t *testing.T, provider string) {
		m := newMock(t, provider, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Length", "10")
			fmt.Fprint(w, "01234")
		})
		body, err := m.Get(t.Context(), "key", 0, -1)
		must(t, err)
		defer body.Close()
		if _, err := io.ReadAll(body); err == nil || errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("the read returned %v", err)
		}
	})
}

func TestCancellationEndsAStalledDownload(t *testing.T) {
	eachProvider(t, func(t *testing.T, provider string) {
		m := newMock(t, provider, func(w http.ResponseWriter, r *http.Request) {
			_ = http.NewResponseController(w).Flush()
			<-r.Context().Done()
		})
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		body, err := m.Get(ctx, "key", 0, -1)
		must(t, err)
		defer body.Close()
		cancel()
		if _, err := io.ReadAll(body); !errors.Is(err, context.Canceled) {
			t.Errorf("the read returned %v", err)
		}
	})
}
