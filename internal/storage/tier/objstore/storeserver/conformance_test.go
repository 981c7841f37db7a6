//go:build objstore

package storeserver

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore/cloud"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore/storetest"
)

func open(t *testing.T, config cloud.Config) objstore.Store {
	t.Helper()
	store, err := cloud.Open(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	return store
}

func TestServersConform(t *testing.T) {
	// fake-gcs-server does not check credentials.
	keyFiles := map[Kind]string{SeaweedFS: cloud.AWSSecretAccessKeyFile, Azurite: cloud.AzureStorageKeyFile}
	for _, kind := range []Kind{SeaweedFS, Azurite, FakeGCS} {
		t.Run(string(kind), func(t *testing.T) {
			config := ForTest(t, kind).Config
			missing := config
			missing.Bucket = "missing"
			storetest.Conformance(t, open(t, config), open(t, missing),
				storetest.Deviations{Directories: kind == SeaweedFS, CreatesBuckets: kind == SeaweedFS})
			if keyFiles[kind] == "" {
				return
			}
			t.Run("WrongKeyIsDenied", func(t *testing.T) {
				if err := os.WriteFile(filepath.Join(config.CredentialsDir, keyFiles[kind]), []byte("d3Jvbmc="), 0o600); err != nil {
					t.Fatal(err)
				}
				for name, err := range storetest.EachRequest(t.Context(), open(t, config), "key") {
					if !errors.Is(err, objstore.ErrDenied) {
						t.Errorf("%s returned %v", name, err)
					}
				}
			})
		})
	}
}
