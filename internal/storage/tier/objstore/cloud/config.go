package cloud

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
)

// The values of Config.Provider.
const (
	S3        = "S3"
	GCS       = "GCS"
	Azure     = "Azure"
	Directory = "Directory"
)

// Config locates a store and its credentials.
type Config struct {
	// Provider is S3, GCS, Azure or Directory.
	Provider string
	// Bucket is the container for Azure, and the path for Directory.
	Bucket string
	// Prefix is the directory within the bucket that holds all objects.
	Prefix string
	// Endpoint is a URL that replaces the provider's. For Azure it is the account's URL.
	Endpoint string
	// Region is for S3. It defaults to the pod's AWS_REGION with workload identity, and then to us-east-1.
	Region string
	// Account is Azure's storage account.
	Account string
	// PathStyle puts an S3 bucket's name in the path instead of the host name.
	PathStyle bool
	// CredentialsDir is a mounted Secret, which is then the only source of credentials. Empty selects workload identity.
	CredentialsDir string
}

// These names become part of a host name or path, so they must not contain a URL's delimiters.
var (
	bucketPattern  = regexp.MustCompile(`^[a-zA-Z0-9][a-zA-Z0-9._-]{0,254}$`)
	regionPattern  = regexp.MustCompile(`^[a-zA-Z0-9-]{0,63}$`)
	accountPattern = regexp.MustCompile(`^[a-z0-9]{3,24}$`)
)

// providerDomains may receive the credentials of a workload identity. Customers control some hosts below amazonaws.com,
// but an AWS signature is valid for 1 host only.
var providerDomains = map[string][]string{
	S3:    {".amazonaws.com", ".amazonaws.com.cn", ".amazonaws.eu"},
	GCS:   {".googleapis.com"},
	Azure: {".blob.core.windows.net", ".blob.storage.azure.net", ".blob.core.usgovcloudapi.net", ".blob.core.chinacloudapi.cn"},
}

// Open validates config and returns its store. It makes no request and reads no credentials, so a Secret that is mounted
// late fails only the requests before that, with objstore.ErrDenied.
func Open(_ context.Context, config Config) (objstore.Store, error) {
	if err := config.Validate(); err != nil {
		return nil, err
	}
	if config.Provider != Directory {
		return objstore.WithPrefix(&store{connector{config: config, now: time.Now}}, config.Prefix), nil
	}
	dir, err := objstore.NewDir(config.Bucket)
	if err != nil {
		return nil, err
	}
	return objstore.WithPrefix(dir, config.Prefix), nil
}

// Validate returns the error for which Open would reject c.
func (c Config) Validate() error {
	if prefix := strings.Trim(c.Prefix, "/"); prefix != "" && objstore.CheckKey(prefix) != nil {
		return fmt.Errorf("invalid prefix %.200q", c.Prefix)
	}
	switch {
	case c.Bucket == "":
		return errors.New("the bucket is not specified")
	case c.Provider == Directory:
		return nil
	case providerDomains[c.Provider] == nil:
		return fmt.Errorf("unknown provider %.40q; use S3, GCS, Azure or Directory", c.Provider)
	case !bucketPattern.MatchString(c.Bucket):
		return fmt.Errorf("invalid bucket name %.80q", c.Bucket)
	case c.Provider == S3 && (strings.HasSuffix(c.Bucket, "--x-s3") || strings.HasSuffix(c.Bucket, "--xa-s3")):
		return errors.New("S3 directory buckets do not list keys in order; use a general purpose bucket")
	case c.Provider == S3 && !regionPattern.MatchString(c.Region):
		return fmt.Errorf("invalid region %.80q", c.Region)
	case c.Provider == Azure && !accountPattern.MatchString(c.Account):
		return fmt.Errorf("invalid storage account %.80q; it has 3 to 24 lowercase letters and digits", c.Account)
	case c.Endpoint == "":
		return nil
	}
	// The errors omit the endpoint, which could contain a password or a shared access signature.
	u, err := url.Parse(c.Endpoint)
	if err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Hostname() == "" || u.User != nil ||
		strings.ContainsAny(c.Endpoint, "?#") {
		return errors.New("invalid endpoint; use an https or http URL without a user, query or fragment")
	}
	if c.CredentialsDir == "" && !c.endpointIsProviders() {
		return fmt.Errorf("workload identity needs an https endpoint below %s; use a Secret for this endpoint",
			strings.Join(providerDomains[c.Provider], " or "))
	}
	return nil
}

func (c Config) endpointIsProviders() bool {
	u, err := url.Parse(c.Endpoint)
	return c.Endpoint == "" || err == nil && u.Scheme == "https" &&
		slices.ContainsFunc(providerDomains[c.Provider], func(domain string) bool { return strings.HasSuffix(u.Hostname(), domain) })
}
