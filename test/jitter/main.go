// Command jitter writes a source overlay that delays the node's sends, syncs and loop wake-ups at random, and prints its
// path. Tests that assume an order of events fail under it within a few runs, instead of rarely in CI.
package main

import (
	"fmt"
	"os"

	"github.com/highwater-io/highwater/internal/testkit/overlay"
)

// sites are the statements that get a delay in front of them.
var sites = []struct{ pkg, file, statement string }{
	{"wire", "internal/wire/client.go", "_ = c.net.SetWriteDeadline(deadline)"},
	{"wire", "internal/wire/writer.go", "if more != s.corked {"},
	{"wire", "internal/wire/writer_direct.go", "written, queued := c.writeWithoutWaiting(batch, size)"},
	{"vfs", "internal/storage/vfs/os.go", "if err := datasync(f.File); err != nil {"},
	{"loop", "internal/node/loop/wake.go", "return true"},
}

func edits() []overlay.Edit {
	var all []overlay.Edit
	for _, site := range sites {
		clause := "package " + site.pkg + "\n"
		all = append(all,
			overlay.Edit{File: site.file, From: clause, To: clause + `import "github.com/highwater-io/highwater/test/jitter/stall"`},
			overlay.Edit{File: site.file, From: site.statement, To: "stall.Maybe(); " + site.statement})
	}
	return all
}

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: jitter DIRECTORY")
		os.Exit(2)
	}
	path, err := overlay.Write(os.Args[1], edits()...)
	if err != nil {
		fmt.Fprintln(os.Stderr, "jitter:", err)
		os.Exit(1)
	}
	fmt.Println(path)
}
