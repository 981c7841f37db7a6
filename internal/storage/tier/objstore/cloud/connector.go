package cloud

import (
	"maps"
	"net/http"
	"sync"
	"time"
)

// secretCheckInterval bounds how long requests use a Secret after its files have changed.
const secretCheckInterval = 10 * time.Second

// connector holds the provider's client for the current credentials.
type connector struct {
	config Config
	now    func() time.Time

	mu      sync.Mutex
	checked time.Time
	secret  secret
	client  *http.Client
	bucket  bucket
}

// current makes no request. It fails while the Secret is unusable, because removing a key must stop its use.
func (c *connector) current() (bucket, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.now()
	if c.bucket != nil && now.Sub(c.checked) < secretCheckInterval {
		return c.bucket, nil
	}
	files, err := readSecret(c.config.CredentialsDir)
	if err != nil {
		return nil, err
	}
	if c.bucket == nil || !maps.Equal(files, c.secret) {
		if err := c.connect(files); err != nil {
			return nil, err
		}
	}
	c.checked = now
	return c.bucket, nil
}

func (c *connector) connect(files secret) error {
	client, err := newHTTPClient(files[CAFile])
	if err != nil {
		return err
	}
	var b bucket
	switch c.config.Provider {
	case S3:
		b, err = newS3(c.config, files, client)
	case GCS:
		b, err = newGCS(c.config, files, client)
	default:
		b, err = newAzure(c.config, files, client)
	}
	if err != nil {
		return err
	}
	if c.client != nil {
		c.client.CloseIdleConnections()
	}
	c.secret, c.client, c.bucket = files, client, b
	return nil
}
