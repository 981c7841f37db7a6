// Command highwater-node runs one node of a Highwater cluster: the replication engine, a voter of the metadata
// quorum, or both.
package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/highwater-io/highwater/internal/buildinfo"
	"github.com/highwater-io/highwater/internal/node"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// Exit codes. 78 is EX_CONFIG of sysexits.h: starting again changes nothing until somebody acts.
const (
	exitFailure = 1
	exitUsage   = 2
	exitVolume  = 78
)

func main() {
	os.Exit(run(os.Args[1:]))
}

func run(args []string) int {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	root := &cobra.Command{
		Use:           "highwater-node",
		Short:         "One node of a Highwater cluster",
		Version:       buildinfo.Version,
		SilenceUsage:  true,
		SilenceErrors: true,
	}
	root.AddCommand(runCommand(), relayCommand())
	root.SetArgs(args)
	err := root.ExecuteContext(ctx)
	var usage *usageError
	var volume *node.VolumeError
	switch {
	case err == nil:
		return 0
	case errors.As(err, &volume):
		fmt.Fprintln(os.Stderr, volume.Error())
		return exitVolume
	case errors.As(err, &usage):
		fmt.Fprintln(os.Stderr, "highwater-node:", err)
		return exitUsage
	default:
		fmt.Fprintln(os.Stderr, "highwater-node:", err)
		return exitFailure
	}
}

// usageError marks what is wrong with the command line or the configuration file.
type usageError struct{ err error }

func (e *usageError) Error() string { return e.err.Error() }
func (e *usageError) Unwrap() error { return e.err }

type flags struct {
	node.Config
	config, roles, directoryID, logLevel, rackFile string
	pprofAddress                                   string
	nodeID                                         int32
	defaultBackupKeep                              time.Duration
}

func runCommand() *cobra.Command {
	var f flags
	command := &cobra.Command{
		Use:   "run",
		Short: "Run the node; SIGTERM starts a controlled shutdown",
		Long: "Run the node. SIGTERM starts a controlled shutdown.\n\n" +
			"Each flag has an environment variable, such as HIGHWATER_NODE_ID for --node-id. The command line takes precedence.",
		Args: cobra.NoArgs,
		RunE: func(command *cobra.Command, _ []string) error {
			if err := fromEnvironment(command.Flags()); err != nil {
				return &usageError{err}
			}
			config, level, err := f.resolve()
			if err != nil {
				return &usageError{err}
			}
			logger := slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: level}))
			if config.Rack, err = resolveRack(command.Context(), config.Rack, f.rackFile, logger); err != nil {
				if command.Context().Err() != nil {
					return nil // Stopped by a signal.
				}
				return err
			}
			if f.pprofAddress != "" {
				profiles, err := serveProfiles(f.pprofAddress)
				if err != nil {
					return err
				}
				defer profiles.Close()
			}
			config.MemoryLimitBytes = applyMemoryLimit(config.MemoryLimitBytes, logger)
			tuneCollector()
			return node.Run(command.Context(), config, logger)
		},
	}
	command.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return &usageError{err} })
	s := command.Flags()
	s.StringVar(&f.config, "config", "/etc/highwater/node.yaml", "path of the YAML configuration shared by all nodes")
	s.Int32Var(&f.nodeID, "node-id", -1, "node id; must be unique in the cluster and never reused")
	s.StringVar(&f.roles, "roles", "", "node roles: voter, data or voter,data")
	s.StringVar(&f.directoryID, "directory-id", "", "UUID assigned to this node's volume")
	s.StringVar(&f.DataDir, "data-dir", "/var/lib/highwater/data", "directory for partition logs")
	s.StringVar(&f.MetadataDir, "metadata-dir", "", "directory for the metadata log (default: --data-dir)")
	s.Int64Var(&f.MinFreeBytes, "min-free-bytes", -1, "free space below which the data directory accepts no records; it recovers at twice this value; -1 uses 5% of the volume, up to 256 MiB")
	s.StringVar(&f.ControllerListener, "listener-controller", "0.0.0.0:9093", "address of the CONTROLLER listener (voters)")
	s.StringVar(&f.InternalListener, "listener-internal", "0.0.0.0:9094", "address of the INTERNAL listener (replication)")
	s.StringVar(&f.ExternalListener, "listener-external", "0.0.0.0:9092", "address of the EXTERNAL listener (clients)")
	s.StringVar(&f.HTTPListener, "listener-http", "0.0.0.0:9095", "address of the HTTP listener (probes, metrics and /facts)")
	s.StringVar(&f.pprofAddress, "pprof-address", "", "loopback address at which /debug/pprof/ serves runtime profiles, such as 127.0.0.1:6060; disabled by default")
	s.StringVar(&f.AdvertisedController, "advertised-controller", "", "host:port at which other nodes reach the CONTROLLER listener")
	s.StringVar(&f.AdvertisedInternal, "advertised-internal", "", "host:port at which other nodes reach the INTERNAL listener")
	s.StringVar(&f.AdvertisedExternal, "advertised-external", "", "host:port at which clients reach the EXTERNAL listener")
	addClientListenerFlag(s, &f.ClientListeners)
	addFormatVersionFlag(s)
	addSecurityFlags(s, &f.Security)
	s.StringVar(&f.Rack, "rack", "", "rack or zone of this node (broker.rack)")
	s.StringVar(&f.rackFile, "rack-file", "", "file with the rack if --rack is not set; the node waits up to 5 minutes while it is empty")
	s.StringVar(&f.MirrorsFile, "mirrors-file", "", "file with the sources and credentials of the Mirrors; it is reloaded, and need not exist")
	s.DurationVar(&f.defaultBackupKeep, "default-backup-keep", 0, "how long restore points are kept if --tiered-storage has a backup without backupKeepMillis")
	s.StringVar(&f.TieredStorage, "tiered-storage", "", "JSON object with the bucket for tiered storage, the backup interval and the source of a restore")
	s.StringVar(&f.FormatPermitFile, "format-permit-file", "", "file that permits formatting an empty volume while it contains the directory id")
	s.BoolVar(&f.AwaitWithdrawal, "await-permit-withdrawal", false, "keep a voter out of the quorum until its format permit is withdrawn, so that it cannot reformat a lost volume and vote twice")
	s.StringSliceVar(&f.RecoverQuorumFrom, "recover-quorum-from", nil, "host:port of the HTTP listener of every other node that still has its volume; a voter that formats an empty volume starts a new quorum from their metadata")
	s.StringVar(&f.TerminationLog, "termination-log", "", "file to which the reason is written if the volume is rejected")
	s.IntVar(&f.RecoveryThreads, "recovery-threads", 2, "number of logs to open or recover concurrently, except new and small ones")
	s.DurationVar(&f.ScrubInterval, "scrub-interval", 24*time.Hour, "interval between the starts of rate-limited checksum scans of all segments; 0 disables periodic scans")
	s.Int64Var(&f.CleanerIOBytes, "cleaner-io-bytes-per-second", node.DefaultCleanerIOBytes, "I/O rate limit of log compaction; 0 means unlimited")
	s.Int64Var(&f.CleanerMapBytes, "cleaner-dedupe-buffer-bytes", 0, "size of log compaction's key map, 32 bytes per key; 0 uses 1/32 of the memory limit, at most 128 MiB")
	s.Int64Var(&f.MemoryLimitBytes, "memory-limit-bytes", 0, "memory from which the node derives its limits on requests, connections and caches; 0 uses the container's limit, or a quarter of the host's memory without one")
	s.StringVar(&f.BootIDFile, "boot-id-file", node.DefaultBootIDFile, "file with the host's boot id, used to find the brokers that share a host, and to distinguish a process crash from a host crash, which can lose unflushed records")
	s.StringVar(&f.HostsFile, "hosts-file", "", "static host table that takes precedence over DNS")
	s.StringVar(&f.ClockOffsetFile, "clock-offset-file", "", "for tests: file that is polled for an offset to the wall clock, such as -90s")
	_ = s.MarkHidden("clock-offset-file")
	s.StringVar(&f.logLevel, "log-level", "info", "log level: debug, info, warn or error")
	return command
}

// fromEnvironment sets each flag that the command line left alone from HIGHWATER_<FLAG>.
func fromEnvironment(set *pflag.FlagSet) error {
	var errs []error
	set.VisitAll(func(flag *pflag.Flag) {
		name := "HIGHWATER_" + strings.ToUpper(strings.ReplaceAll(flag.Name, "-", "_"))
		value, ok := os.LookupEnv(name)
		if !ok || flag.Changed {
			return
		}
		if err := set.Set(flag.Name, value); err != nil {
			errs = append(errs, fmt.Errorf("environment %s: %w", name, err))
		}
	})
	return errors.Join(errs...)
}

func (f *flags) resolve() (node.Config, slog.Level, error) {
	var level slog.Level
	if err := level.UnmarshalText([]byte(f.logLevel)); err != nil {
		return node.Config{}, 0, fmt.Errorf("--log-level: %w", err)
	}
	config := f.Config
	config.NodeID = ident.NodeID(f.nodeID)
	config.Timing = node.DefaultTiming()
	config.TieredStorage = nodeapi.WithDefaultKeep(f.TieredStorage, f.defaultBackupKeep)
	for role := range strings.SplitSeq(f.roles, ",") {
		switch strings.TrimSpace(role) {
		case "voter":
			config.Voter = true
		case "data":
			config.Data = true
		case "":
		default:
			return node.Config{}, 0, fmt.Errorf("--roles: unknown role %q; use voter, data or voter,data", role)
		}
	}
	directory, err := ident.ParseUUID(f.directoryID)
	if err != nil {
		return node.Config{}, 0, fmt.Errorf("--directory-id: %w", err)
	}
	config.DirectoryID = directory
	if config.MetadataDir == "" {
		config.MetadataDir = config.DataDir
	}
	if config.Shared, err = node.LoadSharedConfig(f.config); err != nil {
		return node.Config{}, 0, err
	}
	config.SharedFile = f.config
	return config, level, config.Validate()
}
