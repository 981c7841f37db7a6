package nodeapi

import (
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

// Kinds of facts. A fact is what the metadata log does not carry: why something was proposed that was committed, and
// what a node met on its disk.
const (
	// ISRChange tells why this leader proposed to take a replica out of the ISR or into it.
	ISRChange = "ISRChange"
	// ReplicaReset tells that this follower restarted at the leader's log start. Reason is MissedTombstones, or empty if retention
	// had passed its log end.
	ReplicaReset = "ReplicaReset"
	// LogRecovered tells what the recovery of a log after an unclean stop repaired.
	LogRecovered = "LogRecovered"
	// ReplicaDeleted tells that this node's copy of a partition is gone from its disk, and by Reason why it went:
	// TopicDeleted or Reassigned; empty when the deletion was begun by an earlier process. PartitionEpoch is the one at
	// which this node saw that it has no replica of the partition, -1 when it does not know. Of a copy that was gone
	// before the node started nothing is told: see Page.Leftovers.
	ReplicaDeleted = "ReplicaDeleted"
	// ReplicaCopying tells, of a partition that this node leads, how much of its log a replica has that a reassignment is
	// adding: Percent. It comes when that is another tenth, at most every three seconds for each replica, and only the
	// newest is kept.
	ReplicaCopying = "ReplicaCopying"
	// StraysCleared tells that this node, with the metadata that it has caught up with, has looked through its data
	// directory for what is not its own. From then on a Page lists Leftovers.
	StraysCleared = "StraysCleared"
	// LogDirOffline tells that this node cannot use its data directory, or cannot add records to it. Reason is one
	// of the constants below, Message the error that was met. A node that comes back to the directory does so
	// in another incarnation.
	LogDirOffline = "LogDirOffline"
	// ReplicaDamaged reports that this node's replica has corrupt records from From up to, but not including, To. Message
	// describes the finding. A leader emits it again whenever Lost changes.
	ReplicaDamaged = "ReplicaDamaged"
	// ReplicaRefilled reports that this node's replica is intact again.
	ReplicaRefilled = "ReplicaRefilled"

	// LeaderSlow tells that this node's disk is alive, and so slow beside its followers' that it asks to lead nothing that
	// others in sync can lead: OwnAppendMillis and FollowersAppendMillis, over DurationMillis. Each leadership that it loses
	// from then on, until it tells LeaderSlowOver, while it stays in sync, it loses for this reason. It is told a second
	// before the node asks.
	LeaderSlow = "LeaderSlow"
	// LeaderSlowOver tells that the disk no longer counts as slow.
	LeaderSlowOver = "LeaderSlowOver"

	// SnapshotInstallStarted tells that this node's metadata log ends where its leader's no longer begins, so that it
	// was given a snapshot to fetch and install (KIP-630). From there until it has applied what was committed then is
	// one install, with one id (Install), however often the node restarts or is given a newer snapshot on the way.
	// Its start and its end are told again after a restart of the node, until they were acknowledged.
	SnapshotInstallStarted = "SnapshotInstallStarted"
	// SnapshotInstallProgress tells how far an install is: Bytes of TotalBytes, at BytesPerSecond. It comes at most
	// every two seconds, and only the newest of an install is kept.
	SnapshotInstallProgress = "SnapshotInstallProgress"
	// SnapshotInstallFailed tells that what there was of a snapshot had to be given up; Reason is one of the constants
	// below, Message the error. The install goes on: the node begins another download. A reason that repeats within
	// one install is told seldom.
	SnapshotInstallFailed = "SnapshotInstallFailed"
	// SnapshotInstalled tells that an install is over: the node has applied what was committed when it began. Bytes is
	// the size of the snapshot; 0 when in the end the node came there without one.
	SnapshotInstalled = "SnapshotInstalled"

	// MetadataCurrent tells that this node follows the metadata log, and has applied what it knows to be committed.
	MetadataCurrent = "MetadataCurrent"
	// MetadataBehind tells that it does not: it installs a snapshot, knows no leader, can't follow it, or is a
	// broker that does not apply what it receives.
	MetadataBehind = "MetadataBehind"
)

// MissedTombstones is the reason of a ReplicaReset whose leader had removed tombstones that the follower never fetched.
const MissedTombstones = "MissedTombstones"

// Reasons of a SnapshotInstallFailed.
const (
	// InstallLeaderLost: the leader that sent the snapshot is gone, or leads another epoch. Another one's bytes can't
	// continue what is here.
	InstallLeaderLost = "LeaderLost"
	// InstallSnapshotGone: the leader has a newer snapshot by now and no longer serves this one.
	InstallSnapshotGone = "SnapshotGone"
	// InstallWrongSize: the pieces do not make up the size that the leader told.
	InstallWrongSize = "WrongSize"
	// InstallWrongID: the leader sent something else than what it was asked for.
	InstallWrongID = "WrongID"
	// InstallWrongCRC: a batch does not have the checksum that it should.
	InstallWrongCRC = "WrongCRC"
	// InstallWrongHeader and InstallWrongFooter: the snapshot does not begin or end as one does.
	InstallWrongHeader = "WrongHeader"
	InstallWrongFooter = "WrongFooter"
	// InstallWrongContent: anything else in it that is not what a snapshot holds.
	InstallWrongContent = "WrongContent"
	// InstallDisk: this node could not write it. The node stops or waits for its disk.
	InstallDisk = "Disk"
)

// Reasons of a LogDirOffline.
const (
	// DiskFull: no space is left on the volume.
	DiskFull = "DiskFull"
	// ReadOnly: the volume takes no writes.
	ReadOnly = "ReadOnly"
	// IOError: the volume failed to read or write.
	IOError = "IOError"
	// Unreadable: what is on the volume can't be read as a data directory.
	Unreadable = "Unreadable"
)

// Fact is one entry of the node's numbered stream. A reader joins it to the commit by topic id, index and
// partition epoch.
type Fact struct {
	Seq            int64        `json:"seq"`
	Kind           string       `json:"kind"`
	Time           time.Time    `json:"time"`
	TopicID        ident.UUID   `json:"topicId"`
	Topic          string       `json:"topic,omitempty"`
	Index          int32        `json:"index"`
	LeaderEpoch    ident.Epoch  `json:"leaderEpoch"`
	PartitionEpoch int32        `json:"partitionEpoch"`
	Replica        ident.NodeID `json:"replica"`
	Reason         string       `json:"reason"`
	LagOffsets     int64        `json:"lagOffsets"`
	LagMillis      int64        `json:"lagMillis"`
	// From and To bound the offsets that a ReplicaDamaged or a ReplicaRefilled speaks of; To is the first one behind.
	From    ident.Offset `json:"from,omitempty"`
	To      ident.Offset `json:"to,omitempty"`
	Message string       `json:"message,omitempty"`
	// Lost has the offsets of a ReplicaDamaged that no other replica and no bucket has either; see LimitRanges.
	Lost []OffsetRange `json:"lost,omitempty"`
	// Percent of the leader's log, by offsets, that a replica of a ReplicaCopying has.
	Percent int `json:"percent,omitempty"`

	// Install is the id of a snapshot's install, drawn once for each; SnapshotID the snapshot that was offered last, as
	// its file is called: <end offset, 20 digits>-<epoch, 10 digits>.
	Install    ident.UUID `json:"install,omitzero"`
	SnapshotID string     `json:"snapshotId,omitempty"`
	// Bytes of TotalBytes of the snapshot are here; TotalBytes is 0 until the leader has told it.
	Bytes          int64 `json:"bytes,omitempty"`
	TotalBytes     int64 `json:"totalBytes,omitempty"`
	BytesPerSecond int64 `json:"bytesPerSecond,omitempty"`
	// DurationMillis is how long an install has taken since it was begun, restarts of the node included; of a LeaderSlow, for
	// how long it was so.
	DurationMillis int64 `json:"durationMillis,omitempty"`
	// OwnAppendMillis and FollowersAppendMillis are how long appends took on average, of a LeaderSlow or LeaderSlowOver.
	OwnAppendMillis       int64 `json:"ownAppendMillis,omitempty"`
	FollowersAppendMillis int64 `json:"followersAppendMillis,omitempty"`

	// Deletion is that of a ClientDeleted.
	Deletion Deletion `json:"deletion,omitzero"`
}

// FactPage is one answer of the stream. Incarnation changes with the process: a reader that holds another
// one's number begins anew.
type FactPage struct {
	Incarnation ident.UUID `json:"incarnation"`
	// DirectoryID is that of the volume which the node has formatted or opened; zero before that.
	DirectoryID ident.UUID `json:"directoryId"`
	Facts       []Fact     `json:"facts"`

	// Leftovers are the copies on this node's disk of replicas that the metadata up to MetadataOffset puts elsewhere, or
	// nowhere, and that are not deleted yet. MetadataOffset is 0, and nothing is said, while the node has not looked
	// through its data directory, can't use it, or has too many of them to list: ReplicaDeleted tells of each then.
	MetadataOffset ident.Offset `json:"metadataOffset,omitempty"`
	Leftovers      []Leftover   `json:"leftovers,omitempty"`

	Report
}

// ThrottleChanged reports that Report.Throttle has changed. Only the newest is kept.
const ThrottleChanged = "ThrottleChanged"

// OIDCChanged reports that Report.OIDC has changed. Only the newest is kept.
const OIDCChanged = "OIDCChanged"

// OIDCProblem is why a broker cannot fetch the keys of a listener's OIDC provider.
type OIDCProblem struct {
	// Listener is the name in the broker's registration.
	Listener string `json:"listener"`
	// HasKeys means that the broker still accepts tokens, with the keys that it fetched earlier.
	HasKeys bool   `json:"hasKeys,omitempty"`
	Message string `json:"message"`
	// Pending means that the broker has no keys, and that its first attempt to fetch them has not ended.
	Pending bool `json:"pending,omitempty"`
}

// Defaults are the settings that a node reads only at startup, so they can differ from its configuration file.
type Defaults struct {
	// Flush is Always, or PageCache for both policies that change without a restart.
	Flush string `json:"flush"`
	// ReplicaLagTimeMaxMillis is replica.lag.time.max.ms.
	ReplicaLagTimeMaxMillis int64 `json:"replicaLagTimeMaxMillis"`
}

// Leftover is a copy of a replica that is to be deleted.
type Leftover struct {
	TopicID ident.UUID `json:"topicId"`
	Index   int32      `json:"index"`
}
