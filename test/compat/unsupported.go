package main

import (
	"fmt"
	"regexp"
)

// runUnsupported checks that a client reports a missing feature as such, instead of retrying until a timeout.
func runUnsupported(t *trial) {
	t.version = t.kafkaVersion()
	t.check("Java share consumer fails fast", func() error {
		if t.isKafka {
			return errNotApplicable
		}
		const want = "^UnsupportedVersionException: .*share group"
		output, err := t.execute("", t.java("Share", t.bootstrap(), t.name+"-topic")...)
		if err == nil && !regexp.MustCompile(want).MatchString(output) {
			return fmt.Errorf("the client reported %q, which does not match %q", output, want)
		}
		return err
	})
}
