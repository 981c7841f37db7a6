package main

import (
	"fmt"
	"path/filepath"

	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/kyaml/filesys"
)

// The CRDs and the namespace have a file of their own, so that removing the operator deletes no cluster.
const (
	prerequisitesName = "prerequisites.yaml"
	installName       = "install.yaml"
)

// writeManifests renders config/prerequisites, and config/operator with this release's image.
func (r *release) writeManifests(out *output) error {
	files, err := readTree(filepath.Join(r.root, "config"))
	if err != nil {
		return err
	}
	for key, value := range map[string]string{"  newName": r.repository(), "  newTag": r.version} {
		if err := setValue(files, "manager/kustomization.yaml", key, value); err != nil {
			return err
		}
	}
	tree := filesys.MakeFsInMemory()
	for _, f := range files {
		if err := tree.WriteFile("/config/"+f.name, f.data); err != nil {
			return err
		}
	}
	header := fmt.Sprintf("# Highwater %s. Install or upgrade with: kubectl apply --server-side -f %s -f %s\n", r.version, prerequisitesName, installName)
	warning := "# Deleting the objects in this file deletes every ReplicaSet.\n"
	if err := writeKustomization(out, prerequisitesName, header+warning, tree, "config/prerequisites"); err != nil {
		return err
	}
	if r.registry == "" {
		header += fmt.Sprintf("# The image %s is in no registry: load %s into the nodes first.\n", r.image(), r.imageName())
	}
	return writeKustomization(out, installName, header, tree, "config/operator")
}

func writeKustomization(out *output, name, header string, tree filesys.FileSystem, dir string) error {
	resources, err := krusty.MakeKustomizer(krusty.MakeDefaultOptions()).Run(tree, "/"+dir)
	if err != nil {
		return fmt.Errorf("render %s: %w", dir, err)
	}
	manifests, err := resources.AsYaml()
	if err != nil {
		return err
	}
	return out.writeBytes(name, append([]byte(header), manifests...))
}
