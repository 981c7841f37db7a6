package cloud

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"

	"github.com/highwater-io/highwater/internal/secretdata"
)

// The files of Config.CredentialsDir.
const (
	AWSAccessKeyIDFile     = "AWS_ACCESS_KEY_ID"
	AWSSecretAccessKeyFile = "AWS_SECRET_ACCESS_KEY"
	AWSSessionTokenFile    = "AWS_SESSION_TOKEN"
	AzureStorageKeyFile    = "AZURE_STORAGE_KEY"
	GoogleCredentialsFile  = "GOOGLE_CREDENTIALS_JSON"
	// CAFile has certificates to trust in addition to the system's.
	CAFile = "ca.crt"
)

// secret maps a file's name to its content without surrounding white space. It is nil for workload identity.
// Files with unknown names have no content, and are there for error messages.
type secret map[string]string

// readSecret reads until 2 results agree, so that a concurrent rotation does not pair an old key ID with a new key.
func readSecret(dir string) (secret, error) {
	if dir == "" {
		return nil, nil
	}
	var previous secret
	for range 5 {
		current := secret{}
		entries, _ := os.ReadDir(dir) // Reading the files reports any error that matters.
		for _, entry := range entries {
			if !strings.HasPrefix(entry.Name(), "..") { // The kubelet keeps the versions of a volume there.
				current[entry.Name()] = ""
			}
		}
		for _, name := range []string{
			AWSAccessKeyIDFile, AWSSecretAccessKeyFile, AWSSessionTokenFile, AzureStorageKeyFile, GoogleCredentialsFile, CAFile,
		} {
			data, err := os.ReadFile(filepath.Join(dir, name))
			if errors.Is(err, fs.ErrNotExist) {
				continue
			} else if err != nil {
				return nil, denied("cannot read the Secret: %v", err)
			}
			current[name] = strings.TrimSpace(string(secretdata.Trim(data)))
		}
		if previous != nil && maps.Equal(current, previous) {
			return current, nil
		}
		previous = current
	}
	return nil, &failure{text: "the Secret changed while it was read", transient: true}
}

func (s secret) require(names ...string) error {
	for _, name := range names {
		switch value, err := s[name], secretdata.Check(s, name); {
		case len(s) == 0:
			return denied("the Secret has no %s, or is not mounted", name)
		case err != nil:
			return denied("the Secret's %s %v", name, err)
		case (value[0] == '"' || value[0] == '\'') && value[len(value)-1] == value[0]:
			return denied("the Secret's %s is in quotes, which --from-env-file keeps; remove them", name)
		case strings.Contains(value, "AccountKey="):
			return denied("the Secret's %s is a connection string; use only its AccountKey", name)
		case strings.HasPrefix(name, "AWS_") && strings.Contains(value, "\n"):
			return denied("the Secret's %s has several lines; give it only the value, not a credentials file", name)
		}
	}
	return nil
}
