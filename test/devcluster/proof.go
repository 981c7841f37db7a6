package devcluster

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/highwater-io/highwater/internal/testkit/program"
)

// ErrNotRun says that a proof can't run here; what wraps it says why.
var ErrNotRun = program.ErrNotRun

// Proof is a program that shows one property of the whole product on a local cluster and exits non-zero when the
// property does not hold. Its flags are Proof's and those that its main defines before Main.
type Proof struct {
	Name string
	// Options are the cluster's; Main sets Bin before it calls Ready, and Dir and Out afterwards.
	Options Options
	// Samples is the directory of the manifests that are applied, OpenSamples unless set. It has the names of those.
	Samples string
	// NoSamples leaves the cluster empty.
	NoSamples bool
	// Ready is called when the flags are parsed and before anything is started; an ErrNotRun ends the proof there.
	Ready func(ctx context.Context) error
	// Run shows the property. The samples are applied and everything is healthy when it is called.
	Run func(ctx context.Context, p *Proof) error

	*Cluster
}

// Main parses the flags, runs the proof and exits.
func (p *Proof) Main() {
	var samples string
	flag.StringVar(&p.Options.Bin, "bin", "bin", "directory with highwater, highwater-node and highwater-operator")
	flag.StringVar(&samples, "samples", "", "directory of the manifests to apply (default: the proof's own)")
	flag.StringVar(&p.Options.AddressMode, "address-mode", p.Options.AddressMode, "own or shared; see highwater dev up --help")
	flag.Parse()
	err := program.Run(func(ctx context.Context) error {
		if p.Ready != nil {
			if err := p.Ready(ctx); err != nil {
				return err
			}
		}
		samples = cmp.Or(samples, p.Samples, OpenSamples)
		return program.InTempDir(p.Name, func(dir string) error { return p.run(ctx, dir, samples) })
	})
	program.Exit(p.Name, err) // Ready may have changed the name.
}

func (p *Proof) run(ctx context.Context, dir, samples string) (err error) {
	p.Options.Dir, p.Options.Out = filepath.Join(dir, "cluster"), os.Stdout
	if p.Options.Bin, err = filepath.Abs(p.Options.Bin); err != nil {
		return err
	}
	if p.Options.AuditLog != "" {
		p.Options.AuditLog = filepath.Join(dir, p.Options.AuditLog)
	}
	p.Say("starting a local cluster (state in %s)", dir)
	if p.Cluster, err = Start(ctx, p.Options); err != nil {
		return err
	}
	defer func() {
		p.Say("stopping the local cluster")
		p.Stop()
	}()
	if p.NoSamples {
		return p.Run(ctx, p)
	}
	p.Say("kubectl apply -f %s", samples)
	if _, err := p.Kubectl(ctx, "apply", "-f", samples); err != nil {
		return err
	}
	if err := p.WaitHealthy(ctx, 180*time.Second); err != nil {
		return err
	}
	return p.Run(ctx, p)
}

// Say prints a line of progress with the time since the start.
func (p *Proof) Say(format string, args ...any) { program.Logf(format, args...) }

// WaitHealthy waits until everything stands as the samples want it, and says every ten seconds what is missing.
func (p *Proof) WaitHealthy(ctx context.Context, within time.Duration) error {
	began, said := time.Now(), time.Now()
	err := p.Eventually(ctx, within, func(ctx context.Context) error {
		err := p.Healthy(ctx)
		if err != nil && time.Since(said) > 10*time.Second {
			said = time.Now()
			p.Say("  waiting: %v", err)
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("not everything is ready and in sync: %w", err)
	}
	p.Say("everything is Ready and in sync after %.1f s", time.Since(began).Seconds())
	return nil
}
