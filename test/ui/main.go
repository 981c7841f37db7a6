// Command ui tests the page of kubectl highwater ui in headless Chromium, against a local cluster under load and faults.
// It saves screenshots at laptop and phone widths. Run it with make ui-test.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"

	"github.com/highwater-io/highwater/test/devcluster"
)

// suite is the state that the checks share. They run in order, in one browser tab.
type suite struct {
	*devcluster.Proof
	*browser
	// page serves the administrator's view.
	page *server
}

func main() {
	chromium := flag.String("chromium", "chromium", "name or path of the browser")
	screenshots := flag.String("screenshots", "out/ui", "directory for the screenshots")
	proof := &devcluster.Proof{
		Name: "ui", Samples: "test/ui/cluster",
		Ready: func(context.Context) error {
			if _, err := exec.LookPath(*chromium); err != nil {
				return fmt.Errorf("%w: %w; install Chromium, or pass UI_ARGS=-chromium=PATH", devcluster.ErrNotRun, err)
			}
			return os.MkdirAll(*screenshots, 0o755)
		},
		Run: func(ctx context.Context, p *devcluster.Proof) error { return run(ctx, p, *chromium, *screenshots) },
	}
	proof.Main()
}

func run(ctx context.Context, p *devcluster.Proof, chromium, screenshots string) error {
	stopLoad, err := startLoad(ctx, p.Cluster, applications...)
	if err != nil {
		return err
	}
	defer stopLoad()
	s := &suite{Proof: p}
	if s.page, err = serve(p, "--price-per-gb=0.02"); err != nil {
		return err
	}
	defer s.page.stop()
	ctx, s.browser = startBrowser(ctx, chromium, screenshots)
	defer s.close()

	var failures error
	for i, check := range []struct {
		name string
		run  func(context.Context) error
	}{
		{"the overview has the zones, the quorum, the map, the load and the lag", s.overview},
		{"the keyboard reaches a partition, and links can be reloaded", s.keyboard},
		{"a tenant sees only its own topics, clients and groups", s.tenant},
		{"a tenant without the viewer certificate sees its partitions, and what it lacks", s.withoutViewer},
		{"a killed broker appears within 3 s, and then its ISR shrink and expansion", s.kill},
		{"an isolated broker degrades the map and falls behind", s.isolation},
		{"1 offline partition among 100,000 is visible and can be reached", s.largeMap},
		{"the page explains empty results, errors and a stopped command", s.failures},
	} {
		p.Say("%s", check.name)
		if err := check.run(ctx); err != nil {
			p.Say("  FAILED: %v", err)
			failures = errors.Join(failures, fmt.Errorf("%s: %w", check.name, err), s.screenshot(ctx, fmt.Sprint("failure-", i+1), laptop))
		}
	}
	return errors.Join(failures, s.consoleErrors())
}
