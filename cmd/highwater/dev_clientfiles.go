package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/internal/cli/session"
)

// clientFiles maps file names to their content, as in a User's Secret.
type clientFiles map[string][]byte

// anonymousFiles returns the files for a listener with neither TLS nor authentication.
func anonymousFiles(bootstrap string) clientFiles {
	line := []byte(hwv1alpha1.UserKeyBootstrapServers + "=" + bootstrap + "\n")
	return clientFiles{hwv1alpha1.UserKeyKcatConfig: line, hwv1alpha1.UserKeyJavaConfig: line}
}

// readUserFiles returns the content of a User's Secret, and the name of the listener that it describes.
func readUserFiles(ctx context.Context, k client.Client, rs *resolved.ReplicaSet, name string) (clientFiles, string, error) {
	u, err := session.AwaitUser(ctx, k, rs, name)
	switch {
	case err != nil:
		return nil, "", fmt.Errorf("%w; pass --user with a NAME or NAMESPACE/NAME from kubectl get hwu -A", err)
	case u.ReplicaSetKey() != rs.Key():
		return nil, "", session.Usagef("--user=%s belongs to ReplicaSet %s, not to %s", name, u.ReplicaSetKey(), rs.Key())
	case u.Status.SecretName == "" || u.Status.Listener == "":
		return nil, "", fmt.Errorf("the Secret of User %s has no client configuration; see kubectl describe hwu %[1]s -n %s", u.Name, u.Namespace)
	}
	var secret corev1.Secret
	if err := k.Get(ctx, client.ObjectKey{Namespace: u.Namespace, Name: u.Status.SecretName}, &secret); err != nil {
		return nil, "", fmt.Errorf("read the Secret of User %s: %w", name, err)
	}
	return secret.Data, u.Status.Listener, nil
}

// kcatLocation matches a setting whose value is the name of another file.
var kcatLocation = regexp.MustCompile(`(?m)^ssl\.\w+\.location=`)

// localize returns the files with the local addresses, and with paths into dir so that kcat can run in any directory.
func (f clientFiles) localize(bootstrap, dir string) clientFiles {
	local := clientFiles{}
	for name, content := range f {
		text := strings.ReplaceAll(string(content), string(f[hwv1alpha1.UserKeyBootstrapServers]), bootstrap)
		if name == hwv1alpha1.UserKeyKcatConfig {
			text = kcatLocation.ReplaceAllStringFunc(text, func(setting string) string { return setting + dir + string(filepath.Separator) })
		}
		local[name] = []byte(text)
	}
	return local
}

// writeClientFiles stores a User's files, or those of an anonymous client if there are none, so that only their owner can
// read them.
func writeClientFiles(dir, bootstrap string, userFiles clientFiles) error {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	files := anonymousFiles(bootstrap)
	if userFiles != nil {
		files = userFiles.localize(bootstrap, dir)
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	for name, content := range files {
		path := filepath.Join(dir, name)
		if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) { // An existing file would keep its mode.
			return err
		}
		if err := os.WriteFile(path, content, 0o600); err != nil {
			return err
		}
	}
	return nil
}
