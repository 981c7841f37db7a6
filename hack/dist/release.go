package main

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/blang/semver/v4"
	"github.com/google/go-containerregistry/pkg/name"
	"sigs.k8s.io/yaml"
)

const (
	product  = "highwater"
	chartDir = "charts/highwater"
	module   = "github.com/highwater-io/highwater"
	imageOS  = "linux"
)

// options are the flags as given.
type options struct {
	root, out, version, registry, downloadURL, platforms string
}

// release is the validated description of what to build.
type release struct {
	root, out string
	// version is stamped into the binaries and tags the image. semver is its form for Helm and krew, without a "v".
	version, semver       string
	registry, downloadURL string
	platforms             []platform
	// time replaces the current time in every artifact.
	time time.Time
	// preloaded gives the image another ID than the pushed one. A kubelet that has pulled an ID from a registry no longer
	// treats it as preloaded (KEP-2535), and tries to pull it under every other name.
	preloaded bool
}

type platform struct{ os, arch string }

func (p platform) String() string { return p.os + "/" + p.arch }

var allPlatforms = []platform{{"darwin", "amd64"}, {"darwin", "arm64"}, {"linux", "amd64"}, {"linux", "arm64"}}

// validVersion is what both an image tag and a Kubernetes label value accept.
var validVersion = regexp.MustCompile(`^[A-Za-z0-9]([A-Za-z0-9._-]{0,61}[A-Za-z0-9])?$`)

func newRelease(o options) (*release, error) {
	r := &release{version: o.version, registry: strings.TrimRight(o.registry, "/"), downloadURL: strings.TrimRight(o.downloadURL, "/")}
	var err error
	if r.root, err = filepath.Abs(o.root); err != nil {
		return nil, err
	}
	if r.out = o.out; !filepath.IsAbs(r.out) {
		r.out = filepath.Join(r.root, r.out)
	}
	if !validVersion.MatchString(r.version) {
		return nil, fmt.Errorf("VERSION %q is invalid; use up to 63 letters, digits, dots, dashes and underscores, such as v1.2.3", r.version)
	}
	if err := checkRegistry(r.registry); err != nil {
		return nil, err
	}
	if err := checkDownloadURL(r.downloadURL); err != nil {
		return nil, err
	}
	if r.platforms, err = parsePlatforms(o.platforms); err != nil {
		return nil, err
	}
	chart, err := readChartVersions(r.root)
	if err != nil {
		return nil, err
	}
	r.semver = semanticVersion(r.version, chart.Version)
	return r, nil
}

type chartVersions struct{ Version, AppVersion string }

func readChartVersions(root string) (chart chartVersions, err error) {
	text, err := os.ReadFile(filepath.Join(root, chartDir, "Chart.yaml"))
	if err != nil {
		return chart, fmt.Errorf("%w; set -root to the repository root", err)
	}
	if err := yaml.Unmarshal(text, &chart); err != nil {
		return chart, fmt.Errorf("read Chart.yaml: %w", err)
	}
	return chart, nil
}

// checkRegistry requires a host name, because a bare path would silently mean Docker Hub.
func checkRegistry(registry string) error {
	if registry == "" {
		return nil
	}
	repository := registry + "/" + product
	if _, err := name.NewRepository(repository, name.StrictValidation); err != nil || path.Clean(repository) != repository {
		return fmt.Errorf("REGISTRY %q is invalid; use a host and an optional lowercase path, such as registry.example.com/team or docker.io/user", registry)
	}
	return nil
}

func checkDownloadURL(text string) error {
	if text == "" {
		return nil
	}
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Host == "" || u.User != nil || strings.ContainsAny(text, "?#") {
		return fmt.Errorf("DOWNLOAD_URL %q is invalid; use the http or https URL of a directory, without credentials or a query", text)
	}
	return nil
}

// parsePlatforms returns the selection in a fixed order, which keeps the image index reproducible.
func parsePlatforms(list string) ([]platform, error) {
	names := strings.Fields(strings.ReplaceAll(list, ",", " "))
	for _, name := range names {
		if !slices.ContainsFunc(allPlatforms, func(p platform) bool { return p.String() == name }) {
			return nil, fmt.Errorf("PLATFORMS contains %q; choose from %v", name, allPlatforms)
		}
	}
	return slices.DeleteFunc(slices.Clone(allPlatforms), func(p platform) bool {
		return len(names) > 0 && !slices.Contains(names, p.String())
	}), nil
}

// afterTag matches what git describe appends to a tag. As a semantic version, the result would sort before that tag.
var afterTag = regexp.MustCompile(`-(\d+-g[0-9a-f]+|dirty)$`)

// semanticVersion appends a version that names no release, such as a commit hash, to the prerelease base.
func semanticVersion(version, base string) string {
	if v, err := semver.Parse(strings.TrimPrefix(version, "v")); err == nil && !afterTag.MatchString(version) {
		return v.String()
	}
	return base + "-" + strings.NewReplacer(".", "-", "_", "-").Replace(version)
}

// sourceTime is SOURCE_DATE_EPOCH, or else the time of the commit, or else the start of 1970.
func sourceTime(ctx context.Context, root string) (time.Time, error) {
	text := os.Getenv("SOURCE_DATE_EPOCH")
	if text == "" {
		text = "0"
		if out, err := exec.CommandContext(ctx, "git", "-C", root, "log", "-1", "--no-show-signature", "--format=%ct").Output(); err == nil {
			text = strings.TrimSpace(string(out))
		}
	}
	seconds, err := strconv.ParseUint(text, 10, 32)
	if err != nil {
		return time.Time{}, fmt.Errorf("SOURCE_DATE_EPOCH %q is invalid; use seconds since 1970", text)
	}
	return time.Unix(int64(seconds), 0).UTC(), nil
}

func (r *release) repository() string { return path.Join(r.registry, product) }

func (r *release) image() string { return r.repository() + ":" + r.version }

func (r *release) imagePlatforms() []platform {
	return slices.DeleteFunc(slices.Clone(r.platforms), func(p platform) bool { return p.os != imageOS })
}
