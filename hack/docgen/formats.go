package main

import (
	"fmt"

	"github.com/highwater-io/highwater/pkg/release"
)

func writeFormats(out *markdown) error {
	out.block("Every release reads all earlier formats. Nodes write nothing that the previous release would misread until the upgrade " +
		"is [finalized](../upgrading.md#4-finalize). A format that needs a field waits until every node runs; `SpecNotApplied` names " +
		"those that do not.")
	out.table("Format", "Since", "Written", "Note")
	for _, f := range release.Formats {
		written := "Always"
		if f.Field != "" {
			written = "With " + code(f.Field)
		} else if f.Feature != "" {
			written = fmt.Sprintf("From format version %d", f.Level)
		}
		out.row(f.Name, f.Since.String(), written, f.Note)
	}
	return nil
}
