package backup

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/manifestfile"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore/cloud"
)

const locationHelp = `A broker of the ReplicaSet reads the bucket. With -f or --provider, the command reads it directly and needs no kubeconfig.
The credentials are then the files in --credentials-dir, or the environment variables with the names of the Secret's keys.`

// credentialKeys has the keys of each provider's Secret. The first is required.
var credentialKeys = map[string][]string{
	cloud.S3:    {cloud.AWSAccessKeyIDFile, cloud.AWSSecretAccessKeyFile, cloud.AWSSessionTokenFile},
	cloud.GCS:   {cloud.GoogleCredentialsFile},
	cloud.Azure: {cloud.AzureStorageKeyFile},
}

// location has the flags that name a bucket in place of a running cluster.
type location struct {
	flags            *pflag.FlagSet
	file             string
	config           cloud.Config
	workloadIdentity bool
}

func (l *location) addFlags(cmd *cobra.Command) {
	l.flags = pflag.NewFlagSet("bucket", pflag.ContinueOnError)
	l.flags.StringVarP(&l.file, "filename", "f", "", "read the bucket of the ReplicaSet in this manifest, or - for stdin; the other flags override its fields")
	l.flags.StringVar(&l.config.Provider, "provider", "", "read a bucket of this provider: S3, GCS, Azure or Directory")
	l.flags.StringVar(&l.config.Bucket, "bucket", "", "name of the bucket or container; for Directory, a local path")
	l.flags.StringVar(&l.config.Prefix, "prefix", "", "the cluster's prefix in the bucket")
	l.flags.StringVar(&l.config.Endpoint, "endpoint", "", "URL of the store (default: the provider's own)")
	l.flags.StringVar(&l.config.Region, "region", "", "region of an S3 bucket")
	l.flags.StringVar(&l.config.Account, "account", "", "Azure storage account")
	l.flags.BoolVar(&l.config.PathStyle, "path-style", false, "put the name of an S3 bucket in the path instead of the host name")
	l.flags.StringVar(&l.config.CredentialsDir, "credentials-dir", "", "directory with a file for each key of the bucket's Secret (default: environment variables)")
	l.flags.BoolVar(&l.workloadIdentity, "workload-identity", false, "use the workload identity of the pod that runs this command")
	cmd.Flags().AddFlagSet(l.flags)
	cmd.MarkFlagsMutuallyExclusive("credentials-dir", "workload-identity")
	providers := cobra.FixedCompletions([]string{cloud.S3, cloud.GCS, cloud.Azure, cloud.Directory}, cobra.ShellCompDirectiveNoFileComp)
	utilruntime.Must(cmd.RegisterFlagCompletionFunc("provider", providers))
}

// read calls use with the backup that the flags and a command's arguments select.
func (l *location) read(ctx context.Context, s *session.Session, args []string, use func(reader) error) error {
	name, direct := append(args, "")[0], false
	l.flags.VisitAll(func(f *pflag.Flag) { direct = direct || f.Changed })
	if !direct {
		b, err := connect(ctx, s, name)
		if err != nil {
			return err
		}
		defer b.cluster.Close()
		return use(b)
	}
	config, err := l.resolve(cmp.Or(name, s.ReplicaSetFlag()), s.In)
	if err != nil {
		return err
	}
	if keys := credentialKeys[config.Provider]; keys != nil && config.CredentialsDir == "" && !l.workloadIdentity {
		if config.CredentialsDir, err = secretFromEnvironment(keys); err != nil {
			return err
		}
		defer os.RemoveAll(config.CredentialsDir)
	}
	store, err := cloud.Open(ctx, config)
	if err != nil {
		return session.Usagef("%w", err)
	}
	return use(bucketReader{s, store})
}

// resolve combines the flags with the manifest of the named ReplicaSet.
func (l *location) resolve(name string, stdin io.Reader) (cloud.Config, error) {
	c := l.config
	switch {
	case l.file != "":
		b, err := bucketInFile(l.file, name, stdin)
		if err != nil {
			return c, fmt.Errorf("%s: %w", manifestfile.Name(l.file), err)
		}
		if c.Provider = cmp.Or(c.Provider, string(b.Provider)); c.Provider == cloud.Directory && c.Bucket == "" {
			return c, session.Usagef("the provider Directory needs a local path; pass the one at which PVC %s is mounted as --bucket", b.Bucket)
		}
		c.Bucket, c.Prefix = cmp.Or(c.Bucket, string(b.Bucket)), cmp.Or(c.Prefix, string(b.Prefix))
		c.Region, c.Account = cmp.Or(c.Region, string(b.Region)), cmp.Or(c.Account, string(b.Account))
		if !l.flags.Changed("endpoint") {
			c.Endpoint = string(b.Endpoint)
		}
		if !l.flags.Changed("path-style") {
			c.PathStyle = b.PathStyle
		}
	case name != "":
		return c, session.Usagef("the flags for a bucket do not apply to the running ReplicaSet %s; omit them or its name, or pass its manifest with -f", name)
	}
	if c.Provider == "" || c.Bucket == "" || c.Prefix == "" {
		return c, session.Usagef("the bucket is incomplete; pass --provider, --bucket and --prefix, or a ReplicaSet's manifest with -f")
	}
	return c, nil
}

// manifest is a ReplicaSet or a list. It has only the fields that locate a bucket, so that any release's manifest decodes.
type manifest struct {
	APIVersion, Kind string
	Metadata         struct{ Name string }
	Spec             struct{ TieredStorage *hwv1alpha1.Bucket }
	Items            []manifest
}

// bucketInFile returns the bucket of the named ReplicaSet, or of the only one that has a bucket.
func bucketInFile(path, name string, stdin io.Reader) (*hwv1alpha1.Bucket, error) {
	text, err := manifestfile.Read(path, stdin)
	if err != nil {
		return nil, err
	}
	documents, err := manifestfile.Decode(text)
	if err != nil {
		return nil, err
	}
	var found []manifest
	var names []string
	for _, document := range documents {
		var m manifest
		encoded, err := json.Marshal(document.Value)
		if err == nil {
			err = json.Unmarshal(encoded, &m)
		}
		for _, m := range append(m.Items, m) {
			switch {
			case m.Kind != hwv1alpha1.KindReplicaSet || !strings.HasPrefix(m.APIVersion, hwv1alpha1.GroupVersion.Group+"/"):
			case err != nil:
				return nil, fmt.Errorf("line %d: %w", document.Line, err)
			case m.Spec.TieredStorage != nil && (name == "" || name == m.Metadata.Name):
				found, names = append(found, m), append(names, m.Metadata.Name)
			}
		}
	}
	switch len(found) {
	case 0:
		return nil, errors.New(strings.TrimSpace("no ReplicaSet "+name) + " has spec.tieredStorage")
	case 1:
		return found[0].Spec.TieredStorage, nil
	}
	return nil, session.Usagef("%d ReplicaSets have a bucket (%s); name one", len(found), strings.Join(slices.Compact(names), ", "))
}

// secretFromEnvironment returns a private directory with the variables as files, which is the only form in which a store
// takes keys. The caller removes it.
func secretFromEnvironment(keys []string) (string, error) {
	if os.Getenv(keys[0]) == "" {
		return "", session.Usagef("the bucket needs credentials; set %s, or pass --credentials-dir or --workload-identity",
			strings.Join(keys[:min(len(keys), 2)], " and "))
	}
	dir, err := os.MkdirTemp("", "highwater-credentials-")
	if err != nil {
		return "", err
	}
	for _, key := range keys {
		if value := os.Getenv(key); value != "" {
			if err := os.WriteFile(filepath.Join(dir, key), []byte(value), 0o600); err != nil {
				return "", errors.Join(err, os.RemoveAll(dir))
			}
		}
	}
	return dir, nil
}
