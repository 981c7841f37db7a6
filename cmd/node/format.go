package main

import (
	"fmt"
	"strconv"

	"github.com/spf13/pflag"

	"github.com/highwater-io/highwater/pkg/release"
)

// addFormatVersionFlag checks the value while the flags are parsed, so that it also applies with --help. The operator
// probes an image in that way, and releases up to 0.4.0 fail the probe because they lack the flag.
func addFormatVersionFlag(set *pflag.FlagSet) {
	set.Func("format-version", "the cluster's format `version`; the node does not start if its release is older", func(value string) error {
		version, err := strconv.ParseInt(value, 10, 16)
		if err == nil && release.Version(version) > release.Current {
			return fmt.Errorf("release %s cannot read that format; use release %s or later", release.Current, release.Version(version))
		}
		return err
	})
}
