package main

import (
	"bytes"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/blang/semver/v4"
	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/validate"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func TestInvalidOptionsNameTheirVariable(t *testing.T) {
	for variable, cases := range map[string][]options{
		"VERSION":  {{version: ""}, {version: "v1.0.0+build"}, {version: "../v1"}, {version: "v1 -X a=b"}, {version: strings.Repeat("1", 64)}},
		"REGISTRY": {{registry: "team"}, {registry: "https://registry.example"}, {registry: "registry.example/Team"}, {registry: "registry.example/a:v1"}},
		"DOWNLOAD_URL": {
			{downloadURL: "downloads.example/v1"}, {downloadURL: "https://downloads.example/?v=1"}, {downloadURL: "https://user:secret@downloads.example"},
		},
		"PLATFORMS": {{platforms: "windows/amd64"}, {platforms: "linux"}},
	} {
		for _, o := range cases {
			if o.root = "../.."; variable != "VERSION" {
				o.version = "v1.0.0"
			}
			if _, err := newRelease(o); err == nil || !strings.HasPrefix(err.Error(), variable) {
				t.Errorf("%+v: got %v, want an error about %s", o, err, variable)
			}
		}
	}
}

func TestEveryVersionHasASemanticForm(t *testing.T) {
	for version, want := range map[string]string{
		"v1.2.3":                  "1.2.3",
		"1.2.3-rc.1":              "1.2.3-rc.1",
		"v1.2.3-4-gabcdef0-dirty": "1.3.0-dev-v1-2-3-4-gabcdef0-dirty",
		"v1.2.3-4-gabcdef0":       "1.3.0-dev-v1-2-3-4-gabcdef0",
		"0123456":                 "1.3.0-dev-0123456",
		"v1.02":                   "1.3.0-dev-v1-02",
		"my_build":                "1.3.0-dev-my-build",
	} {
		if got := semanticVersion(version, "1.3.0-dev"); got != want {
			t.Errorf("%s: got %s, want %s", version, got, want)
		}
	}
}

func TestTheChartOfACheckoutIsNewerThanEveryRelease(t *testing.T) {
	chart := must(readChartVersions("../.."))
	if !strings.HasSuffix(chart.Version, "-dev") || chart.AppVersion != chart.Version {
		t.Errorf("Chart.yaml has %+v; set both to the next release followed by -dev", chart)
	}
	for line := range strings.Lines(string(must(os.ReadFile("../releases.txt")))) {
		if fields := strings.Fields(line); len(fields) > 0 && !strings.HasPrefix(line, "#") && semver.MustParse(chart.Version).LTE(semver.MustParse(fields[0])) {
			t.Errorf("%s is released, but Chart.yaml has version %s; raise version and appVersion", fields[0], chart.Version)
		}
	}
}

func TestAPreloadedImageHasAnotherIDThanThePushedOne(t *testing.T) {
	id := func(r release) v1.Hash {
		return must(must(r.platformImage(platform{imageOS, "amd64"}, nil)).ConfigName())
	}
	if pushed := id(release{}); id(release{preloaded: true}) == pushed {
		t.Errorf("both images have the ID %s", pushed)
	}
}

func TestArchivesDoNotDependOnTheOrderOfFiles(t *testing.T) {
	files := []file{{name: "b/c/d", data: []byte("d")}, {name: "a", executable: true}, {name: "b/link", link: "../a"}}
	var first, second bytes.Buffer
	r := release{time: must(sourceTime(t.Context(), t.TempDir()))}
	must(0, writeTarGz(&first, files, r.time))
	slices.Reverse(files)
	must(0, writeTarGz(&second, files, r.time))
	if !bytes.Equal(first.Bytes(), second.Bytes()) {
		t.Error("the archives differ")
	}
}

func TestABuildRemovesOnlyThePreviousArtifacts(t *testing.T) {
	parent := t.TempDir()
	out := newOutput(filepath.Join(parent, "dist"))
	for _, name := range []string{"highwater-0.1.0.tgz", installName, prerequisitesName, "notes.txt", "../highwater-outside"} {
		must(0, out.writeBytes(name, nil))
	}
	must(0, out.writeChecksums())
	must(0, os.WriteFile(out.path("highwater-unlisted"), nil, 0o644))
	must(0, out.removePrevious())
	left := slices.Concat(must(filepath.Glob(out.path("*"))), must(filepath.Glob(filepath.Join(parent, "highwater*"))))
	if want := []string{out.path("highwater-unlisted"), out.path("notes.txt"), out.path("../highwater-outside")}; !slices.Equal(left, want) {
		t.Errorf("got %v, want %v", left, want)
	}
}

func TestDeletingTheOperatorsManifestsDeletesNoCluster(t *testing.T) {
	out := newOutput(t.TempDir())
	must(0, must(newRelease(options{root: "../..", version: "v1.0.0"})).writeManifests(out))
	install, prerequisites := string(must(os.ReadFile(out.path(installName)))), string(must(os.ReadFile(out.path(prerequisitesName))))
	for kind, lasting := range map[string]bool{
		"CustomResourceDefinition": true, "Namespace": true, "ValidatingAdmissionPolicy": true, "Deployment": false, "ClusterRole": false,
	} {
		if line := "\nkind: " + kind + "\n"; strings.Contains(prerequisites, line) != lasting || strings.Contains(install, line) == lasting {
			t.Errorf("the kind %s is in the wrong file", kind)
		}
	}
}

func TestPushUsesDockerCredentialsAndKeepsEveryPlatform(t *testing.T) {
	backend := registry.New(registry.Logger(log.New(io.Discard, "", 0)))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		if user, password, _ := request.BasicAuth(); user != "user" || password != "password" {
			w.Header().Set("WWW-Authenticate", `Basic realm="test"`)
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		backend.ServeHTTP(w, request)
	}))
	defer server.Close()
	address, config := server.Listener.Addr().String(), t.TempDir()
	t.Setenv("DOCKER_CONFIG", config)
	logIn := func(auths string) {
		must(0, os.WriteFile(filepath.Join(config, "config.json"), []byte(`{"auths": {`+auths+`}}`), 0o600))
	}
	r := must(newRelease(options{root: "../..", version: "v1.0.0", registry: address + "/team/"}))

	logIn("")
	if _, err := r.authorizePush(); err == nil || !strings.Contains(err.Error(), "docker login") {
		t.Fatalf("got %v without credentials, want advice to log in", err)
	}

	logIn(`"` + address + `": {"username": "user", "password": "password"}`)
	var index v1.ImageIndex = empty.Index
	for _, p := range r.imagePlatforms() {
		index = mutate.AppendManifests(index, mutate.IndexAddendum{Add: must(r.platformImage(p, []file{{name: p.arch}}))})
	}
	target := must(r.authorizePush())
	digest := must(push(t.Context(), target, index))
	pulled := must(remote.Index(target, remote.WithAuthFromKeychain(authn.DefaultKeychain)))
	if got := must(pulled.IndexManifest()); must(pulled.Digest()) != digest || len(got.Manifests) != 2 {
		t.Errorf("pulled %+v, want 2 images with the digest %s", got, digest)
	}
	if err := validate.Index(pulled); err != nil {
		t.Error(err)
	}
}
