package highwatertest

import (
	"flag"
	"fmt"
	"os"
	"testing"
)

// TestMain skips the example that starts a cluster where it cannot or should not run, since an example cannot skip itself.
func TestMain(m *testing.M) {
	flag.Parse()
	if testing.Short() || os.Getenv("KUBEBUILDER_ASSETS") == "" {
		fmt.Println("NOT RUN: ExampleStart needs KUBEBUILDER_ASSETS and no -short; make test-long runs it")
		skip := "^ExampleStart$"
		if others := flag.Lookup("test.skip").Value.String(); others != "" {
			skip += "|" + others
		}
		if err := flag.Set("test.skip", skip); err != nil {
			panic(err)
		}
	}
	m.Run()
}
