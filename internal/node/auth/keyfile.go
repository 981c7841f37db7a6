package auth

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
)

// maxKeyFileBytes is the size limit of a ConfigMap.
const maxKeyFileBytes = 1 << 20

// KeyFile supplies an Authenticator with the keys of ServiceAccount tokens. It is not safe for concurrent use.
type KeyFile struct {
	authenticator *Authenticator
	path          string
	logger        *slog.Logger

	applied []byte
	problem string // the last one that was logged
}

// KeyFile returns the source of a's keys. It reads nothing before Reload.
func (a *Authenticator) KeyFile(path string, logger *slog.Logger) *KeyFile {
	return &KeyFile{authenticator: a, path: path, logger: logger}
}

// Reload applies the file if it has changed. A missing file withdraws all keys, and an invalid one changes nothing.
func (f *KeyFile) Reload() {
	err := f.reload()
	switch {
	case err == nil:
		f.problem = ""
	case err.Error() != f.problem:
		f.problem = err.Error()
		f.logger.Warn("failed to load the ServiceAccount keys", "file", f.path, "acceptingTokens", f.applied != nil, "error", err)
	}
}

func (f *KeyFile) reload() error {
	content, err := readKeyFile(f.path)
	if errors.Is(err, fs.ErrNotExist) {
		content, err = readKeyFile(f.path) // the kubelet may have replaced the volume's directory during the lookup
	}
	if errors.Is(err, fs.ErrNotExist) && f.applied != nil {
		f.apply(nil, nil)
	}
	if err != nil || f.applied != nil && bytes.Equal(content, f.applied) {
		return err
	}
	keys, err := parseKeySet(content)
	if err != nil {
		return err
	}
	f.apply(content, keys)
	f.logger.Info("loaded the ServiceAccount keys", "issuer", keys.issuer, "previousIssuers", len(keys.previous), "keys", len(keys.keys))
	return nil
}

func (f *KeyFile) apply(content []byte, keys *keySet) {
	f.applied = content
	f.authenticator.keys.Store(keys)
	f.authenticator.options.Revalidate()
}

func readKeyFile(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return readLimited(file)
}

func readLimited(r io.Reader) ([]byte, error) {
	content, err := io.ReadAll(io.LimitReader(r, maxKeyFileBytes+1))
	if len(content) > maxKeyFileBytes {
		return nil, fmt.Errorf("the content is larger than the limit of %d bytes", maxKeyFileBytes)
	}
	return content, err
}
