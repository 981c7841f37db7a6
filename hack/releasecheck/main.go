// Command releasecheck runs every suite that a release must pass, and records the results so that a later run resumes.
// Run it with make release-check or make release-status; see docs/releasing.md.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"
)

const (
	suiteTimeout = 2 * time.Hour
	suiteGrace   = 2 * time.Minute
)

func main() {
	full := flag.Bool("full", false, "add the full-length random runs and the mutants")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	code, err := run(ctx, flag.Args(), *full)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "releasecheck:", err)
		code = 2
	}
	os.Exit(code)
}

func run(ctx context.Context, args []string, full bool) (code int, err error) {
	if len(args) == 0 || !slices.Contains([]string{"check", "status", "list"}, args[0]) {
		return 0, errors.New("usage: releasecheck [-full] check|status|list [SUITE...]")
	}
	names := args[1:]
	all := suites()
	if len(names) == 0 {
		all = ofLength(all, full)
	}
	chosen, err := choose(all, names)
	if err != nil {
		return 0, err
	}
	c := checkout{root: ".", timeout: suiteTimeout, grace: suiteGrace, out: os.Stdout}
	switch args[0] {
	case "list": // the matrix of the nightly workflow
		return 0, json.NewEncoder(os.Stdout).Encode(chosen)
	case "check":
		if err := c.check(ctx, chosen); err != nil {
			return 0, err
		}
	}
	rows, err := c.status(ctx, chosen)
	if err != nil {
		return 0, err
	}
	fmt.Print(table(rows, len(all)))
	return exitCode(rows), nil
}
