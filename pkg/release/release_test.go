package release_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/quorum/controller"
	"github.com/highwater-io/highwater/pkg/release"
	"github.com/highwater-io/highwater/pkg/share"
)

func TestFeaturesIdentifyARelease(t *testing.T) {
	features := func(names ...string) (supported []metadata.SupportedFeature) {
		for _, name := range names {
			supported = append(supported, metadata.SupportedFeature{Name: name, MaxSupportedVersion: 1})
		}
		return supported
	}
	for want, supported := range map[release.Version][]metadata.SupportedFeature{
		0:                   nil,
		release.Unversioned: features(metadata.FeatureACL, share.Feature, metadata.FeatureTransaction),
		release.Current:     controller.SupportedFeatures(),
	} {
		if got := release.Of(supported); got != want {
			t.Errorf("%v identify release %s, want %s", supported, got, want)
		}
	}
}

func read(t *testing.T, path string) string {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}

func TestThePreviousReleaseIsTheLastOneRecorded(t *testing.T) {
	lines := strings.Split(strings.TrimSpace(read(t, "../../hack/releases.txt")), "\n")
	if last, _, _ := strings.Cut(lines[len(lines)-1], " "); !strings.HasPrefix(last, fmt.Sprintf("0.%d.", release.Previous)) {
		t.Errorf("hack/releases.txt ends with %s, but the previous release is %s; update release.Current", last, release.Previous)
	}
}
