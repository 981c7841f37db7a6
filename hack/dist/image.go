package main

import (
	"bytes"
	"context"
	"encoding/pem"
	"errors"
	"io"
	"os"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"golang.org/x/crypto/x509roots/fallback/bundle"
)

func (r *release) imageName() string { return product + "_" + r.version + "_image.oci.tar" }

// imageIndex compiles the binaries and returns an image for each Linux platform.
func (r *release) imageIndex(ctx context.Context) (v1.ImageIndex, error) {
	if len(r.imagePlatforms()) == 0 {
		return nil, errors.New("PLATFORMS has no Linux platform; the image needs linux/amd64 or linux/arm64")
	}
	var index v1.ImageIndex = empty.Index
	for _, p := range r.imagePlatforms() {
		binaries, err := r.compile(ctx, p, nodeBinary, operatorBinary)
		if err != nil {
			return nil, err
		}
		image, err := r.platformImage(p, binaries)
		if err != nil {
			return nil, err
		}
		index = mutate.AppendManifests(index, mutate.IndexAddendum{
			Add: image, Descriptor: v1.Descriptor{Platform: &v1.Platform{OS: p.os, Architecture: p.arch}},
		})
	}
	return index, nil
}

// platformImage is the equivalent of the Dockerfile's last stage.
func (r *release) platformImage(p platform, binaries []file) (v1.Image, error) {
	var compressed bytes.Buffer
	files := append([]file{{name: "etc/ssl/certs/ca-certificates.crt", data: caCertificates()}}, binaries...)
	if err := writeTarGz(&compressed, files, r.time); err != nil {
		return nil, err
	}
	layer, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) {
		return io.NopCloser(bytes.NewReader(compressed.Bytes())), nil
	}, tarball.WithMediaType(types.OCILayer))
	if err != nil {
		return nil, err
	}
	labels := map[string]string{
		"org.opencontainers.image.title":    product,
		"org.opencontainers.image.version":  r.version,
		"org.opencontainers.image.licenses": "Apache-2.0",
	}
	if r.preloaded {
		labels["dev.highwater.preloaded"] = "true"
	}
	created := v1.Time{Time: r.time}
	image, err := mutate.ConfigFile(empty.Image, &v1.ConfigFile{
		OS: p.os, Architecture: p.arch, Created: created, RootFS: v1.RootFS{Type: "layers"},
		Config: v1.Config{
			User:       "65532:65532",
			Entrypoint: []string{"/" + operatorBinary.name},
			Labels:     labels,
		},
	})
	if err != nil {
		return nil, err
	}
	image = mutate.ConfigMediaType(mutate.MediaType(image, types.OCIManifestSchema1), types.OCIConfigJSON)
	return mutate.Append(image, mutate.Addendum{Layer: layer, History: v1.History{Created: created, CreatedBy: "make dist"}})
}

// caCertificates are Mozilla's roots at the version in go.mod. A PEM file cannot express constraints, so roots that have
// any are left out.
func caCertificates() []byte {
	var all []byte
	for root := range bundle.Roots() {
		if root.Constraint == nil {
			all = append(all, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate})...)
		}
	}
	return all
}

// writeImage writes index as a tar of an OCI image layout.
func (r *release) writeImage(out *output, index v1.ImageIndex, tag string) error {
	dir, err := os.MkdirTemp("", "highwater-image-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	images, err := layout.Write(dir, empty.Index)
	if err != nil {
		return err
	}
	err = images.AppendIndex(index, layout.WithAnnotations(map[string]string{
		"org.opencontainers.image.ref.name": tag,
		"io.containerd.image.name":          qualified(r.repository()) + ":" + tag,
	}))
	if err != nil {
		return err
	}
	files, err := readTree(dir)
	if err != nil {
		return err
	}
	return out.write(r.imageName(), func(w io.Writer) error { return writeTar(w, files, r.time) })
}

// qualified is the name under which a kubelet asks containerd for a repository.
func qualified(repository string) string {
	if !strings.Contains(repository, "/") {
		return "docker.io/library/" + repository
	}
	return repository
}
