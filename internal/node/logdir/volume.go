package logdir

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/release"
)

// VolumeError reports why a node cannot start on its volume. The operator reads Reason from the termination message.
type VolumeError struct {
	Reason  string
	Message string
}

func (e *VolumeError) Error() string { return e.Reason + ": " + e.Message }

// Reasons of a VolumeError.
const (
	VolumeLost       = "VolumeLost"
	VolumeForeign    = "VolumeForeign"
	WrongClusterID   = "WrongClusterId"
	WrongNodeID      = "WrongNodeId"
	WrongDirectoryID = "WrongDirectoryId"
	VolumeUnreadable = "VolumeUnreadable"
)

// volumeReplacementLoss ends every message that could lead an administrator to discard a volume.
const volumeReplacementLoss = "replacing the volume permanently loses all records and metadata that no other node has"

// openVolume checks whose directory it is, and formats an empty one when the permit allows it. The identity of a
// replica is its node id and its directory id together: a node that comes up on an empty volume without a permit
// is not the one that voted and acknowledged under this id, and must not pretend to be.
func openVolume(fsys vfs.FS, dir string, cfg *config.Config) error {
	found, err := log.ReadMetaProperties(fsys, dir)
	if format := release.Version(found.FormatVersion); format > release.Current {
		err = fmt.Errorf("%s was %w, %s", dir, log.ErrLaterVersion, format)
	}
	switch {
	case err == nil:
		if err := checkIdentity(dir, found, cfg); err != nil {
			return err
		}
		_ = log.AddMetaPropertiesChecksum(fsys, dir, found) // A full volume must still start.
		return nil
	case errors.Is(err, log.ErrLaterVersion):
		return &VolumeError{VolumeUnreadable, fmt.Sprintf("%v; run the version that wrote it, or a newer one; no data was modified", err)}
	case errors.Is(err, log.ErrZooKeeperVersion):
		return &VolumeError{VolumeForeign, fmt.Sprintf("%v, so it is not this node's volume and was not modified; mount the right volume", err)}
	case inheritsIdentity(fsys, dir, cfg):
		return writeIdentity(fsys, dir, cfg)
	case !errors.Is(err, fs.ErrNotExist):
		return &VolumeError{VolumeUnreadable, fmt.Sprintf("%v: the volume is corrupt; restore it; %s", err, volumeReplacementLoss)}
	}
	used, err := holdsData(fsys, dir)
	if err != nil {
		return &VolumeError{VolumeUnreadable, fmt.Sprintf("failed to list %s: %v", dir, err)}
	}
	if used != "" {
		return &VolumeError{VolumeForeign, fmt.Sprintf("%s contains %s but no meta.properties, so it is not this node's volume and was not modified; mount the right volume; emptying this one permanently destroys its files", dir, used)}
	}
	permitted, err := ReadFormatPermit(cfg.FormatPermitFile)
	switch {
	case err != nil:
		return &VolumeError{VolumeLost, fmt.Sprintf("%s is empty and the format permit cannot be read: %v", dir, err)}
	case permitted != cfg.DirectoryID:
		return &VolumeError{VolumeLost, fmt.Sprintf("%s is empty although directory %s of node %d is in use: mount or restore the original volume; %s", dir, cfg.DirectoryID, cfg.NodeID, volumeReplacementLoss)}
	}
	return writeIdentity(fsys, dir, cfg)
}

func writeIdentity(fsys vfs.FS, dir string, cfg *config.Config) error {
	return log.WriteMetaProperties(fsys, dir, log.MetaProperties{
		ClusterID: cfg.ClusterID.String(), NodeID: cfg.NodeID, DirectoryID: cfg.DirectoryID,
	})
}

// inheritsIdentity reports whether a directory whose meta.properties is lost or corrupt may copy that of the node's other
// directory. It may be empty only if the node has acknowledged nothing in it. Otherwise it needs the file from which the
// node detects any further loss. The hidden files are not enough: "rm -r *" leaves them, and they claim a clean shutdown.
func inheritsIdentity(fsys vfs.FS, dir string, cfg *config.Config) bool {
	metadataLog := filepath.Join(cfg.MetadataDir, log.DirName(ident.MetadataTopic, 0))
	other, witness, expendable := cfg.MetadataDir, filepath.Join(dir, log.HighWatermarkCheckpointFile), !cfg.Data
	if dir == cfg.MetadataDir {
		other, witness, expendable = cfg.DataDir, metadataLog, !cfg.MayVote()
	}
	if found, err := log.ReadMetaProperties(fsys, other); err != nil || checkIdentity(other, found, cfg) != nil {
		return false
	}
	if _, err := fsys.Stat(witness); err == nil {
		_, err = fsys.Stat(metadataLog) // A node that has never run cannot have written the files.
		return err == nil
	}
	entries, err := fsys.ReadDir(dir)
	used := slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return !harmless(e.Name()) && e.Name() != log.MetaPropertiesFile })
	return err == nil && !used && expendable
}

// MarkFormatVersion durably records the format version of an image, so that an older release does not start on the volume,
// whatever its flags are. Call it before the node writes anything in that format.
func (d *Dir) MarkFormatVersion(image *metadata.Image) error {
	var version int16
	if release.VersionMarks.Enabled(image) {
		version = image.Feature(metadata.FeatureFormat)
	}
	properties, err := log.ReadMetaProperties(d, d.path)
	if err != nil || properties.FormatVersion == version {
		return err
	}
	properties.FormatVersion = version
	return log.WriteMetaProperties(d, d.path, properties)
}

func checkIdentity(dir string, found log.MetaProperties, cfg *config.Config) error {
	switch {
	case found.ClusterID != cfg.ClusterID.String():
		return &VolumeError{WrongClusterID, fmt.Sprintf("%s belongs to cluster %s, not %s; mount the right volume", dir, found.ClusterID, cfg.ClusterID)}
	case found.NodeID != cfg.NodeID:
		return &VolumeError{WrongNodeID, fmt.Sprintf("%s belongs to node %d, not %d; mount the right volume", dir, found.NodeID, cfg.NodeID)}
	case found.DirectoryID != cfg.DirectoryID:
		return &VolumeError{WrongDirectoryID, fmt.Sprintf("%s has directory id %s, not %s; mount the right volume", dir, found.DirectoryID, cfg.DirectoryID)}
	}
	return nil
}

// harmless are entries that a new volume, or one whose formatting was interrupted, may hold.
func harmless(name string) bool {
	return name == "lost+found" || name == lockFile || strings.HasSuffix(name, ".tmp")
}

// holdsData names something on the volume that only a used one has; "" when there is nothing.
func holdsData(fsys vfs.FS, dir string) (string, error) {
	entries, err := fsys.ReadDir(dir)
	if err != nil {
		return "", err
	}
	i := slices.IndexFunc(entries, func(e fs.DirEntry) bool { return !harmless(e.Name()) })
	if i < 0 {
		return "", nil
	}
	return entries[i].Name(), nil
}

// ReadFormatPermit returns the directory id that may be formatted, or the zero id if there is no permit.
func ReadFormatPermit(path string) (ident.UUID, error) {
	if path == "" {
		return ident.UUID{}, nil
	}
	raw, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return ident.UUID{}, nil
	}
	if err != nil {
		return ident.UUID{}, err
	}
	text := strings.TrimSpace(string(raw))
	if text == "" {
		return ident.UUID{}, nil
	}
	permitted, err := ident.ParseUUID(text)
	if err != nil {
		return ident.UUID{}, fmt.Errorf("format permit %s: %w", path, err)
	}
	return permitted, nil
}

// lockFile keeps a second process off the directory (Kafka's name).
const lockFile = ".lock"

// errLocked says that another process works on a directory.
var errLocked = errors.New("in use by another process")

// dirLocks are the locks of this process, one for each directory.
type dirLocks struct {
	fs   vfs.FS
	held map[string]io.Closer
}

// take locks a directory, once.
func (l *dirLocks) take(dir string) error {
	if l.held[dir] != nil {
		return nil
	}
	lock, err := l.fs.Lock(filepath.Join(dir, lockFile))
	var errno syscall.Errno
	switch {
	case err == nil:
	case errors.As(err, &errno) && errno != syscall.EWOULDBLOCK:
		return err
	default:
		return fmt.Errorf("%s is %w: %w; stop that process, or give this node its own directory", dir, errLocked, err)
	}
	if l.held == nil {
		l.held = map[string]io.Closer{}
	}
	l.held[dir] = lock
	return nil
}

func (l *dirLocks) release() {
	for _, lock := range l.held {
		_ = lock.Close()
	}
	l.held = nil
}

// WriteTerminationLog writes a volume error to the file from which the operator reads it. Write errors are ignored so
// that they do not hide it.
func WriteTerminationLog(path string, err *VolumeError) {
	if path == "" {
		return
	}
	f, openErr := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o644)
	if openErr != nil {
		return
	}
	defer f.Close()
	fmt.Fprintln(f, err.Error())
}
