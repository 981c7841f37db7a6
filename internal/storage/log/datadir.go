package log

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
)

// The files that identify a directory and its state.
const (
	MetaPropertiesFile    = "meta.properties"
	CleanShutdownFile     = ".kafka_cleanshutdown"
	PartitionMetadataFile = "partition.metadata"
)

// ErrLaterVersion reports that a file is not corrupt, but has the format of a later version of Highwater or Kafka.
var ErrLaterVersion = errors.New("written by a newer version")

// ErrZooKeeperVersion reports that meta.properties is not corrupt, but has version 0, which only Kafka writes.
var ErrZooKeeperVersion = errors.New("version 0 is that of a Kafka broker with ZooKeeper")

// knownVersion checks a file's version against the latest one that is known.
func knownVersion(found, known string) error {
	if found == known {
		return nil
	}
	have, err := strconv.Atoi(found)
	if want, _ := strconv.Atoi(known); err == nil && have > want {
		return fmt.Errorf("%w: found version %d, this build supports %s", ErrLaterVersion, have, known)
	}
	return fmt.Errorf("version %q is unknown; this build supports %s", found, known)
}

// MetaProperties identifies the cluster and node that a data directory belongs to: meta.properties.
type MetaProperties struct {
	ClusterID   string
	NodeID      ident.NodeID
	DirectoryID ident.UUID
	// FormatVersion is the cluster's format version, or 0. The file has Kafka's version 1 without it, and version 2 with it,
	// which Kafka and releases up to 0.4.0 reject.
	FormatVersion int16
}

const formatVersionKey = "highwater.format.version"

// ReadMetaProperties reads the file. It returns fs.ErrNotExist if the directory was never formatted.
func ReadMetaProperties(fsys vfs.FS, dataDir string) (MetaProperties, error) {
	data, err := vfs.ReadFile(fsys, filepath.Join(dataDir, MetaPropertiesFile))
	if err != nil {
		return MetaProperties{}, err
	}
	m, err := decodeMetaProperties(data)
	if err != nil {
		return m, fmt.Errorf("%s in %s: %w", MetaPropertiesFile, dataDir, err)
	}
	return m, nil
}

// checksumComment begins the first line of meta.properties, and the CRC-32 of the other lines follows it. It distinguishes a
// flipped bit from another node's id or a later version. Kafka and release 0.5.0 ignore the comment, and drop it when they write.
const checksumComment = "#crc32="

func checksumLine(rest string) string {
	return fmt.Sprintf("%s%08x", checksumComment, crc32.ChecksumIEEE([]byte(rest)))
}

func decodeMetaProperties(data []byte) (MetaProperties, error) {
	first, rest, _ := strings.Cut(string(data), "\n")
	if strings.HasPrefix(first, checksumComment) && first != checksumLine(rest) {
		return MetaProperties{}, errors.New("the content does not match its checksum")
	}
	values := map[string]string{}
	for _, line := range strings.Split(string(data), "\n") {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' || line[0] == '!' {
			continue
		}
		key, value, ok := strings.Cut(line, "=")
		if !ok {
			return MetaProperties{}, fmt.Errorf("line %q is not key=value", line)
		}
		// Java escapes these in values.
		value = strings.NewReplacer(`\=`, "=", `\:`, ":", `\\`, `\`).Replace(strings.TrimSpace(value))
		values[strings.TrimSpace(key)] = value
	}
	m := MetaProperties{ClusterID: values["cluster.id"]}
	if values["version"] == "0" {
		return m, ErrZooKeeperVersion
	}
	if values["version"] != "1" {
		if err := knownVersion(values["version"], "2"); err != nil {
			return m, err
		}
		format, err := strconv.ParseUint(values[formatVersionKey], 10, 15)
		if err != nil {
			return m, fmt.Errorf("%s %q: want a non-negative integer", formatVersionKey, values[formatVersionKey])
		}
		m.FormatVersion = int16(format)
	}
	if m.ClusterID == "" {
		return m, errors.New("cluster.id is missing")
	}
	id, err := strconv.ParseUint(values["node.id"], 10, 31)
	if err != nil {
		return m, fmt.Errorf("node.id %q: want a non-negative integer", values["node.id"])
	}
	m.NodeID = ident.NodeID(id)
	// Directories from before KIP-858 have none.
	if d := values["directory.id"]; d != "" {
		m.DirectoryID, err = ident.ParseUUID(d)
		if err != nil {
			return m, fmt.Errorf("directory.id: %w", err)
		}
	}
	return m, nil
}

// WriteMetaProperties writes the file, durably.
func WriteMetaProperties(fsys vfs.FS, dataDir string, m MetaProperties) error {
	version := "version=1"
	if m.FormatVersion > 0 {
		version = fmt.Sprintf("version=2\n%s=%d", formatVersionKey, m.FormatVersion)
	}
	text := fmt.Sprintf("node.id=%d\ndirectory.id=%s\n%s\ncluster.id=%s\n", m.NodeID, m.DirectoryID, version, m.ClusterID)
	return vfs.WriteFileAtomic(fsys, filepath.Join(dataDir, MetaPropertiesFile), []byte(checksumLine(text)+"\n"+text))
}

// AddMetaPropertiesChecksum rewrites a file that has no checksum, and whose content is m.
func AddMetaPropertiesChecksum(fsys vfs.FS, dataDir string, m MetaProperties) error {
	data, err := vfs.ReadFile(fsys, filepath.Join(dataDir, MetaPropertiesFile))
	if err != nil || strings.HasPrefix(string(data), checksumComment) {
		return err
	}
	return WriteMetaProperties(fsys, dataDir, m)
}

// CleanShutdown is the marker that all logs of a data directory were closed. BrokerEpoch is the node's last broker
// epoch, or -1 if that is unknown (KIP-966).
type CleanShutdown struct {
	Version     int   `json:"version"`
	BrokerEpoch int64 `json:"brokerEpoch"`
}

// TakeCleanShutdown reads the marker and durably removes it, because a crash while the logs are loading must not look
// clean (KAFKA-10471). ok is false if the marker is missing or unreadable.
func TakeCleanShutdown(fsys vfs.FS, dataDir string) (mark CleanShutdown, ok bool, err error) {
	name := filepath.Join(dataDir, CleanShutdownFile)
	data, err := vfs.ReadFile(fsys, name)
	if errors.Is(err, fs.ErrNotExist) {
		return CleanShutdown{BrokerEpoch: -1}, false, nil
	}
	if err != nil {
		return CleanShutdown{BrokerEpoch: -1}, false, err
	}
	if err := fsys.Remove(name); err != nil {
		return CleanShutdown{BrokerEpoch: -1}, false, err
	}
	if err := fsys.SyncDir(dataDir); err != nil {
		return CleanShutdown{BrokerEpoch: -1}, false, err
	}
	if json.Unmarshal(data, &mark) != nil || mark.Version != 0 {
		return CleanShutdown{BrokerEpoch: -1}, false, nil
	}
	return mark, true, nil
}

// WriteCleanShutdown writes the marker. The caller must have closed all logs and written the checkpoints.
func WriteCleanShutdown(fsys vfs.FS, dataDir string, brokerEpoch int64) error {
	data, err := json.Marshal(CleanShutdown{BrokerEpoch: brokerEpoch})
	if err != nil {
		return err
	}
	return vfs.WriteFileAtomic(fsys, filepath.Join(dataDir, CleanShutdownFile), data)
}

// ReadPartitionMetadata returns the id of the topic that a partition's directory belongs to. It returns fs.ErrNotExist
// if there is no file. Unusable content causes an error that wraps ErrLaterVersion or ErrCorrupt.
func ReadPartitionMetadata(fsys vfs.FS, dir string) (ident.UUID, error) {
	data, err := vfs.ReadFile(fsys, filepath.Join(dir, PartitionMetadataFile))
	if err != nil {
		return ident.UUID{}, err
	}
	id, err := decodePartitionMetadata(data)
	if errors.Is(err, ErrLaterVersion) {
		return id, fmt.Errorf("%s in %s: %w", PartitionMetadataFile, dir, err)
	}
	if err != nil {
		return id, fmt.Errorf("%w: %s in %s: %w", ErrCorrupt, PartitionMetadataFile, dir, err)
	}
	return id, nil
}

func decodePartitionMetadata(data []byte) (ident.UUID, error) {
	var version, id string
	for _, line := range strings.Split(strings.TrimSpace(string(data)), "\n") {
		key, value, _ := strings.Cut(line, ":")
		switch strings.TrimSpace(key) {
		case "version":
			version = strings.TrimSpace(value)
		case "topic_id":
			id = strings.TrimSpace(value)
		}
	}
	if err := knownVersion(version, "0"); err != nil {
		return ident.UUID{}, err
	}
	u, err := ident.ParseUUID(id)
	if err == nil && u.IsZero() {
		err = errors.New("topic_id is zero")
	}
	return u, err
}

// WritePartitionMetadata writes the file, durably. It is written before the first record.
func WritePartitionMetadata(fsys vfs.FS, dir string, topicID ident.UUID) error {
	return vfs.WriteFileAtomic(fsys, filepath.Join(dir, PartitionMetadataFile),
		[]byte(fmt.Sprintf("version: 0\ntopic_id: %s", topicID)))
}
