package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:])
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "dist:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	commands := map[string]func(context.Context, *release) error{
		"build": buildAll, "chart": buildChart, "image": buildImage, "push": pushImage,
	}
	if len(args) == 0 || commands[args[0]] == nil {
		return errors.New("usage: dist build|chart|image|push [flags]")
	}
	var o options
	flags := flag.NewFlagSet("dist "+args[0], flag.ExitOnError)
	flags.StringVar(&o.root, "root", ".", "repository root")
	flags.StringVar(&o.out, "out", "dist", "output directory; a relative path starts at the root")
	flags.StringVar(&o.version, "version", "dev", "version of the binaries and tag of the image")
	flags.StringVar(&o.registry, "registry", "", "registry and path that hold the image, such as registry.example.com/team")
	flags.StringVar(&o.downloadURL, "download-url", "", "URL of the directory from which the archives will be served")
	flags.StringVar(&o.platforms, "platforms", "", "OS/architecture pairs, separated by commas or spaces; empty selects all")
	if err := flags.Parse(args[1:]); err != nil {
		return err
	}
	r, err := newRelease(o)
	if err != nil {
		return err
	}
	if r.time, err = sourceTime(ctx, r.root); err != nil {
		return err
	}
	return commands[args[0]](ctx, r)
}

func progress(format string, args ...any) { fmt.Fprintf(os.Stderr, format+"\n", args...) }

func buildAll(ctx context.Context, r *release) error {
	out := newOutput(r.out)
	if err := out.removePrevious(); err != nil {
		return err
	}
	for _, p := range r.platforms {
		binaries, err := r.compile(ctx, p, cliBinary, nodeBinary, operatorBinary)
		if err != nil {
			return err
		}
		if err := r.writeArchives(out, p, binaries); err != nil {
			return err
		}
	}
	if len(r.imagePlatforms()) > 0 {
		index, err := r.imageIndex(ctx)
		if err != nil {
			return err
		}
		if err := r.writeImage(out, index, r.version); err != nil {
			return err
		}
	}
	for _, write := range []func(*output) error{r.writeChart, r.writeManifests, r.writeKrewManifest, (*output).writeChecksums} {
		if err := write(out); err != nil {
			return err
		}
	}
	progress("wrote %d files to %s", len(out.sums), r.out)
	if r.registry == "" {
		progress("REGISTRY is not set: the chart and %s need %s loaded into the nodes", installName, r.image())
	}
	if r.downloadURL == "" {
		progress("DOWNLOAD_URL is not set: krew needs --archive to install from %s", krewName)
	}
	return nil
}

func buildChart(_ context.Context, r *release) error {
	out := newOutput(r.out)
	if err := r.writeChart(out); err != nil {
		return err
	}
	fmt.Println(out.path(r.chartName()))
	return nil
}

// buildImage serves clusters that load images instead of pulling them. The tag changes with the content, so that a
// rebuilt image replaces the running pods even if the version is the same.
func buildImage(ctx context.Context, r *release) error {
	r.preloaded = true
	index, err := r.imageIndex(ctx)
	if err != nil {
		return err
	}
	digest, err := index.Digest()
	if err != nil {
		return err
	}
	out, tag := newOutput(r.out), r.version+"-"+digest.Hex[:12]
	if err := r.writeImage(out, index, tag); err != nil {
		return err
	}
	fmt.Printf("%s\n%s\n", out.path(r.imageName()), tag)
	return nil
}

func pushImage(ctx context.Context, r *release) error {
	if r.registry == "" {
		return errors.New("REGISTRY is not set; use a registry that the cluster can pull from, such as REGISTRY=registry.example.com/team")
	}
	target, err := r.authorizePush()
	if err != nil {
		return err
	}
	index, err := r.imageIndex(ctx)
	if err != nil {
		return err
	}
	digest, err := push(ctx, target, index)
	if err != nil {
		return err
	}
	fmt.Println(digest)
	return nil
}
