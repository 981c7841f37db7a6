package plan

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/cli-runtime/pkg/resource"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/manifestfile"
	"github.com/highwater-io/highwater/internal/textfile"
)

// maxManifests limits the objects of one plan. Each costs 2 requests to the API server.
const maxManifests = 10_000

// readManifests reads files, directories and standard input as kubectl does.
func readManifests(paths []string, recursive bool, stdin io.Reader) (manifests []*unstructured.Unstructured, err error) {
	builder := resource.NewLocalBuilder().Unstructured().Flatten()
	files, err := expand(paths, recursive)
	if err != nil || len(files) == 0 {
		return nil, err
	}
	for _, file := range files {
		text, err := readForKubectl(file, stdin)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", manifestfile.Name(file), err)
		}
		builder.Stream(bytes.NewReader(text), manifestfile.Name(file))
	}
	err = builder.Do().Visit(func(info *resource.Info, err error) error {
		if err != nil {
			return err
		}
		if len(manifests) == maxManifests {
			return fmt.Errorf("the input has more than %d objects; split it", maxManifests)
		}
		manifests = append(manifests, info.Object.(*unstructured.Unstructured))
		return nil
	})
	return manifests, err
}

// readForKubectl returns the text of a file, unless kubectl would misread it or reject it without naming the cause.
func readForKubectl(file string, stdin io.Reader) ([]byte, error) {
	text, err := manifestfile.Read(file, stdin)
	if err != nil {
		return nil, err
	}
	// The values are not used: they must be those of kubectl, which reads an older version of YAML.
	documents, err := manifestfile.Decode(text)
	if len(documents) > 1 && textfile.HasOnlyCR(text) {
		return nil, fmt.Errorf("kubectl would apply only the first object, because %w", textfile.ErrOnlyCR)
	}
	return text, err
}

// expand replaces each directory with the manifests in it.
func expand(paths []string, recursive bool) (files []string, err error) {
	for _, root := range paths {
		if info, err := os.Stat(root); root == "-" || err != nil || !info.IsDir() {
			files = append(files, root)
			continue
		}
		err := fs.WalkDir(os.DirFS(root), ".", func(name string, entry fs.DirEntry, err error) error {
			switch {
			case err != nil:
			case entry.IsDir() && name != "." && !recursive:
				return fs.SkipDir
			case !entry.IsDir() && slices.Contains(resource.FileExtensions, filepath.Ext(name)):
				files = append(files, filepath.Join(root, name))
			}
			return err
		})
		if err != nil {
			return nil, fmt.Errorf("%s: %w", root, err)
		}
	}
	return files, nil
}

func isOurs(manifest *unstructured.Unstructured) bool {
	return manifest.GroupVersionKind().Group == hwv1alpha1.GroupVersion.Group
}

// checkManifests sets the namespace of Highwater's objects, and rejects input for which there is no single plan.
// explicit says that the namespace comes from --namespace.
func checkManifests(manifests []*unstructured.Unstructured, namespace string, explicit bool) error {
	seen := map[string]bool{}
	for _, m := range manifests {
		if !isOurs(m) {
			continue
		}
		m.SetNamespace(cmp.Or(m.GetNamespace(), namespace))
		id := fmt.Sprintf("%s %s/%s", m.GetKind(), m.GetNamespace(), m.GetName())
		switch {
		case m.GetName() == "":
			return fmt.Errorf("a %s has no metadata.name; add one", m.GetKind())
		case explicit && m.GetNamespace() != namespace:
			return fmt.Errorf("%s is not in namespace %s; omit --namespace", id, namespace)
		case seen[id]:
			return fmt.Errorf("the input has %s twice; remove one", id)
		}
		seen[id] = true
	}
	if len(seen) == 0 {
		return fmt.Errorf("the input has no ReplicaSet, Topic or Partition of %s; check the files, and convert KafkaTopics with the import command", hwv1alpha1.GroupVersion)
	}
	return nil
}
