package mtls_test

import (
	"bytes"
	"crypto/x509"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/wire/mtls"
	"github.com/highwater-io/highwater/internal/wire/mtls/mtlstest"
	"github.com/highwater-io/highwater/pkg/identity"
)

var (
	start = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	node1 = mtlstest.Node(1)
)

func atStart() time.Time { return start }

func filesOf(ca *mtlstest.CA, holder identity.Identity) map[string][]byte {
	return ca.Issue(mtlstest.Request{Identity: holder}).Files(ca)
}

func set(t *testing.T, store *mtls.Store, files map[string][]byte) *mtls.Store {
	t.Helper()
	if changed, err := store.Set(files); !changed || err != nil {
		t.Fatalf("Set: changed %t, error %v", changed, err)
	}
	return store
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if text == "" && err != nil || text != "" && (err == nil || !strings.Contains(err.Error(), text)) {
		t.Errorf("got the error %v, want %q", err, text)
	}
}

func TestInvalidFilesKeepThePreviousOnes(t *testing.T) {
	ca, other := mtlstest.NewCA("cluster"), mtlstest.NewCA("other")
	good, second := filesOf(ca, node1), filesOf(ca, node1)
	with := func(changes map[string][]byte) map[string][]byte {
		files := maps.Clone(good)
		maps.Copy(files, changes)
		return files
	}
	issued := func(r mtlstest.Request) map[string][]byte {
		r.Identity = node1
		return ca.Issue(r).Files(ca)
	}
	bundle := mtlstest.Bundle(ca, other)
	for name, test := range map[string]struct {
		files map[string][]byte
		want  string
	}{
		"no files":            {nil, "tls.crt is missing"},
		"no key":              {with(map[string][]byte{"tls.key": nil}), "tls.key is missing"},
		"another key":         {with(map[string][]byte{"tls.key": second["tls.key"]}), "does not match"},
		"no CA":               {with(map[string][]byte{"ca.crt": []byte("\n")}), "ca.crt is missing"},
		"truncated bundle":    {with(map[string][]byte{"ca.crt": bundle[:len(bundle)-100]}), "ca.crt has a truncated"},
		"another CA":          {with(map[string][]byte{"ca.crt": mtlstest.Bundle(other)}), "unknown authority"},
		"another node":        {filesOf(ca, mtlstest.Node(2)), "it must have highwater://shop/logs/node/1"},
		"no identity":         {filesOf(ca, identity.Identity{}), "no highwater:// URI"},
		"expired":             {issued(mtlstest.Request{NotAfter: start.Add(-time.Second)}), "expired"},
		"not yet valid":       {issued(mtlstest.Request{NotBefore: start.Add(time.Second)}), "not yet valid"},
		"only for servers":    {issued(mtlstest.Request{Usages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}), "key usage"},
		"only for clients":    {issued(mtlstest.Request{Usages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}), "key usage"},
		"listener's key":      {with(map[string][]byte{"external.crt": good["tls.crt"], "external.key": second["tls.key"]}), "external.key must hold"},
		"listener's CA":       {with(map[string][]byte{"external-clients.crt": []byte("text")}), "external-clients.crt is missing"},
		"key in place of CAs": {with(map[string][]byte{"ca.crt": good["tls.key"]}), "no PEM certificate"},
	} {
		t.Run(name, func(t *testing.T) {
			store := set(t, mtls.NewStore(node1, atStart), good)
			before := store.Status()
			_, err := store.Set(test.files)
			wantError(t, err, test.want)
			if after := store.Status(); *after.Certificate != *before.Certificate || !strings.Contains(after.Error, test.want) || store.Check() != nil {
				t.Errorf("the status changed from %+v to %+v", before, after)
			}
			if changed, err := store.Set(good); changed || err != nil || store.Status().Error != "" {
				t.Errorf("restoring the files: changed %t, error %v, status %+v", changed, err, store.Status())
			}
		})
	}
}

func TestStoreRecoversFromMissingAndExpiredFiles(t *testing.T) {
	ca, dir := mtlstest.NewCA("cluster"), filepath.Join(t.TempDir(), "tls")
	store := mtls.NewStore(node1, atStart)
	if _, err := store.Load(dir); err == nil || !errors.Is(store.Check(), mtls.ErrNotLoaded) {
		t.Fatalf("without a directory: Load returned %v and Check %v", err, store.Check())
	}
	for _, step := range []struct {
		notAfter time.Time
		want     string
	}{{start.Add(-time.Hour), "expired"}, {start.Add(time.Hour), ""}} {
		if err := mtlstest.WriteVolume(dir, ca.Issue(mtlstest.Request{Identity: node1, NotAfter: step.notAfter}).Files(ca)); err != nil {
			t.Fatal(err)
		}
		if changed, err := store.Load(dir); !changed || err != nil || !store.Status().Certificate.NotAfter.Equal(step.notAfter) {
			t.Fatalf("Load: changed %t, error %v, status %+v", changed, err, store.Status())
		}
		wantError(t, store.Check(), step.want)
	}
}

func TestLoadReadsAPlainDirectoryWithinTheSizeLimit(t *testing.T) {
	dir, files := t.TempDir(), filesOf(mtlstest.NewCA("cluster"), node1)
	files["keystore.p12"] = bytes.Repeat([]byte{1}, 2<<20)
	for name, content := range files {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	store := mtls.NewStore(node1, atStart)
	_, err := store.Load(dir)
	wantError(t, errors.Join(err, store.Check(), os.Rename(filepath.Join(dir, "keystore.p12"), filepath.Join(dir, "ca.crt"))), "")
	_, err = store.Load(dir)
	wantError(t, err, "larger than the limit")
}

func TestLoadNeverCombinesVersionsOfAVolume(t *testing.T) {
	// Every combination of these files would be valid, so only the reader can keep them apart.
	ca, dir := mtlstest.NewCA("cluster"), t.TempDir()
	pair := ca.Issue(mtlstest.Request{Identity: node1})
	version := func() map[string][]byte {
		marker := mtlstest.NewCA("marker")
		files := pair.Files(marker, ca)
		files[mtls.ListenerClientCAFile("EXTERNAL")] = mtlstest.Bundle(marker)
		return files
	}
	store := set(t, mtls.NewStore(node1, atStart), version())
	done := make(chan struct{})
	var writer sync.WaitGroup
	defer writer.Wait()
	writer.Go(func() {
		defer close(done)
		for range 200 {
			if err := mtlstest.WriteVolume(dir, version()); err != nil {
				t.Error(err)
			}
		}
	})
	for last := false; !last; {
		select {
		case <-done:
			last = true
		default:
		}
		if _, err := store.Load(dir); last && err != nil {
			t.Fatal(err)
		}
		if status := store.Status(); !slices.Equal(status.CAs[:1], status.Listeners["EXTERNAL"].ClientCAs) {
			t.Fatalf("files of 2 versions: %+v", status)
		}
	}
}
