package nodeapi

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
)

// Routes for mirrors. MirrorsPath returns Mirrors. MirrorSourcePath returns the MirrorSource of the query parameter name.
// MirrorVerifyPath returns the MirrorVerification of the parameters topic and index, from the offset from on.
const (
	MirrorsPath      = "/mirrors"
	MirrorSourcePath = "/mirrors/source"
	MirrorVerifyPath = "/mirrors/verify"
)

// MaxMirrorTopics limits the topics that one Mirror selects.
const MaxMirrorTopics = 5000

// MirrorConfig is an entry of the JSON array in a broker's mirrors file. It has credentials, so it must not be logged.
type MirrorConfig struct {
	Name string `json:"name"`
	// Revision changes with any other field, and reveals nothing about them.
	Revision          string      `json:"revision"`
	Bootstrap         []string    `json:"bootstrap"`
	TLS               *MirrorTLS  `json:"tls,omitempty"`
	SASL              *MirrorSASL `json:"sasl,omitempty"`
	Topics            Selector    `json:"topics"`
	Groups            Selector    `json:"groups"`
	MaxBytesPerSecond int64       `json:"maxBytesPerSecond,omitempty"`
}

// MirrorTLS has PEM data. Without a CA, the image's public CAs apply.
type MirrorTLS struct {
	CA          []byte `json:"ca,omitempty"`
	Certificate []byte `json:"certificate,omitempty"`
	Key         []byte `json:"key,omitempty"`
}

// MirrorSASL has Kafka's name of a mechanism.
type MirrorSASL struct {
	Mechanism string `json:"mechanism"`
	Username  string `json:"username"`
	Password  string `json:"password"`
}

// Selector has regular expressions, each of which must match a whole name.
type Selector struct {
	Include []string `json:"include,omitempty"`
	Exclude []string `json:"exclude,omitempty"`
}

// Compile returns a function that reports whether a name is selected.
func (s Selector) Compile() (func(name string) bool, error) {
	var sets [2]*regexp.Regexp
	for i, patterns := range [][]string{s.Include, s.Exclude} {
		alternatives := []string{`[^\s\S]`} // matches nothing
		for _, pattern := range patterns {
			if _, err := regexp.Compile(pattern); err != nil { // On its own, so that it cannot close the group around it.
				return nil, fmt.Errorf("%q is not a regular expression: %w", pattern, err)
			}
			alternatives = append(alternatives, "(?:"+pattern+")")
		}
		var err error
		if sets[i], err = regexp.Compile("^(?s:" + strings.Join(alternatives, "|") + ")$"); err != nil {
			return nil, err
		}
	}
	return func(name string) bool { return sets[0].MatchString(name) && !sets[1].MatchString(name) }, nil
}

// Reasons of a MirrorProblem. They repeat those of the conditions, because a broker does not link the Kubernetes API.
const (
	MirrorPending     = "Pending"
	MirrorUnreachable = "SourceUnreachable"
	MirrorDenied      = "NotAuthorized"
	MirrorMissing     = "SourceMissing"
	MirrorRecreated   = "SourceRecreated"
	MirrorTruncated   = "SourceTruncated"
	MirrorDiverged    = "Diverged"
	MirrorOvertaken   = "OvertakenByRetention"
	MirrorInvalid     = "InvalidSourceData"
	MirrorLocalError  = "LocalError"
	// MirrorRecordsMissing is the reason for a MirrorPartition with a MissingHead.
	MirrorRecordsMissing = "RecordsMissing"
)

// MirrorProblem is why a mirror makes no progress. It never quotes the source's error messages.
type MirrorProblem struct {
	Reason  string `json:"reason"`
	Message string `json:"message"`
	// Partition is set in the problem of a topic if it comes from the report of that partition's leader.
	Partition *int32 `json:"partition,omitempty"`
}

func (p *MirrorProblem) Error() string { return p.Message }

// Problemf returns a problem.
func Problemf(reason, format string, args ...any) *MirrorProblem {
	return &MirrorProblem{Reason: reason, Message: fmt.Sprintf(format, args...)}
}

// Mirrors is a broker's report. Times are ages, so that no clocks are compared.
type Mirrors struct {
	// Configured is false if the broker's pod has no mirrors file.
	Configured bool           `json:"configured"`
	Mirrors    []MirrorReport `json:"mirrors"`
	// Partitions has the mirrored partitions that the broker leads.
	Partitions []MirrorPartition `json:"partitions"`
}

// MirrorReport describes an entry of the mirrors file.
type MirrorReport struct {
	Name     string `json:"name"`
	Revision string `json:"revision"`
	// Groups is the last complete copy of group offsets, or nil. GroupsProblem is set if a later one failed.
	Groups        *MirrorGroups  `json:"groups,omitempty"`
	GroupsProblem *MirrorProblem `json:"groupsProblem,omitempty"`
}

// MirrorGroups describes a copy of the offsets of all groups that a broker coordinates.
type MirrorGroups struct {
	// AgeMillis is the time since the copy began.
	AgeMillis int64 `json:"ageMillis"`
	// Shards lists the partitions of the offsets topic that it covered.
	Shards []int32 `json:"shards,omitempty"`
	Copied int     `json:"copied"`
	// Active counts the groups that were skipped because they have members in this cluster.
	Active int `json:"active,omitempty"`
	// ActiveIDs has the first MaxActiveIDs of them in alphabetical order, each cut to 100 characters.
	ActiveIDs []string `json:"activeIds,omitempty"`
	// Disabled and DisabledIDs are the same for the share groups that were skipped because queues are not enabled.
	Disabled    int      `json:"disabled,omitempty"`
	DisabledIDs []string `json:"disabledIds,omitempty"`
}

// MaxActiveIDs limits MirrorGroups.ActiveIDs and DisabledIDs.
const MaxActiveIDs = 20

// MirrorPartition is the progress of a partition in one leader epoch.
type MirrorPartition struct {
	Mirror      string      `json:"mirror"`
	Topic       string      `json:"topic"`
	TopicID     ident.UUID  `json:"topicId"`
	Index       int32       `json:"index"`
	LeaderEpoch ident.Epoch `json:"leaderEpoch"`

	// Done means that the partition is ready for the next state of its link.
	Done bool `json:"done,omitempty"`
	// Empty means that its log has no records.
	Empty   bool           `json:"empty,omitempty"`
	Problem *MirrorProblem `json:"problem,omitempty"`

	HighWatermark ident.Offset `json:"highWatermark"`
	// SourceEnd is the source's last known high watermark, or -1.
	SourceEnd ident.Offset `json:"sourceEnd"`
	// LagMillis is the time since the source had no record that is not committed here, or -1 if that is unknown.
	LagMillis int64 `json:"lagMillis"`
	// SettledMillis is for how long the source was seen to have no further record and no open transaction.
	SettledMillis    int64 `json:"settledMillis,omitempty"`
	OpenTransactions int   `json:"openTransactions,omitempty"`

	// LogStart is that of the leader.
	LogStart ident.Offset `json:"logStart,omitempty"`
	// MissingHead spans the source's offsets that an electable replica or the bucket has lost. It is no Problem,
	// because the copy continues. It ends with a resync, or when the source deletes them too.
	MissingHead *OffsetRange `json:"missingHead,omitempty"`
	// Gaps has those that the link must record before the copy continues.
	Gaps mirrorlink.Gaps `json:"gaps,omitempty"`
}

// LagOffsets returns 0 if the source's end is unknown.
func (p MirrorPartition) LagOffsets() int64 { return int64(max(p.SourceEnd-p.HighWatermark, 0)) }

// MirrorSource has the source's topics that a Mirror selects.
type MirrorSource struct {
	// Revision is that of the MirrorConfig that was used.
	Revision  string         `json:"revision"`
	Problem   *MirrorProblem `json:"problem,omitempty"`
	ClusterID string         `json:"clusterId,omitempty"`
	Topics    []SourceTopic  `json:"topics,omitempty"`
	// Omitted has the first few names.
	Omitted MirrorOmitted `json:"omitted,omitzero"`
}

// SourceTopic is a topic of the source.
type SourceTopic struct {
	Name       string     `json:"name"`
	ID         ident.UUID `json:"id,omitzero"`
	Partitions int32      `json:"partitions"`
	// Configs has the effective values of the configs that a mirror follows. It is nil if Problem is set.
	Configs map[string]string `json:"configs,omitempty"`
	Problem *MirrorProblem    `json:"problem,omitempty"`
	// Replaced names those of Configs whose value in the source has no equivalent here.
	Replaced []string `json:"replaced,omitempty"`
	// Tiering has the tiering configs of a tiered topic. They apply only if this cluster has a bucket.
	Tiering map[string]string `json:"tiering,omitempty"`
	// Upstream has the ids of the topics of which this one is a read-only copy, the nearest first.
	Upstream []ident.UUID `json:"upstream,omitempty"`
}

// MirrorVerification is the result of comparing a part of a partition with its source.
type MirrorVerification struct {
	// Next is the offset to continue from, or with Differs that of the first difference. End is where the shorter log ends.
	Next    ident.Offset `json:"next"`
	End     ident.Offset `json:"end"`
	Differs bool         `json:"differs,omitempty"`
	// Equal counts the records that both sides have, and Compacted those that compaction has removed from one.
	Equal     int64 `json:"equal"`
	Compacted int64 `json:"compacted,omitempty"`
	// MissingHead has the source's offsets before the start of the copy.
	MissingHead *OffsetRange `json:"missingHead,omitempty"`

	HighWatermark ident.Offset   `json:"highWatermark"`
	SourceEnd     ident.Offset   `json:"sourceEnd"`
	Problem       *MirrorProblem `json:"problem,omitempty"`
}
