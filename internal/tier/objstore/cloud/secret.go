package cloud

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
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
type secret map[string]string

// readSecret reads until 2 results agree, so that a concurrent rotation does not pair an old key ID with a new key.
func readSecret(dir string) (secret, error) {
	if dir == "" {
		return nil, nil
	}
	var previous secret
	for range 5 {
		current := secret{}
		for _, name := range []string{
			AWSAccessKeyIDFile, AWSSecretAccessKeyFile, AWSSessionTokenFile, AzureStorageKeyFile, GoogleCredentialsFile, CAFile,
		} {
			data, err := os.ReadFile(filepath.Join(dir, name))
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				return nil, denied("cannot read the Secret: %v", err)
			}
			current[name] = strings.TrimSpace(string(data))
		}
		if maps.Equal(current, previous) {
			return current, nil
		}
		previous = current
	}
	return nil, &failure{text: "the Secret changed while it was read", transient: true}
}

func (s secret) require(names ...string) error {
	for _, name := range names {
		if s[name] == "" {
			return denied("the Secret has no %s, or is not mounted", name)
		}
	}
	return nil
}
