package audit

import (
	"maps"
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/apiview"
)

// Result is the verdict of an audit.
type Result string

// Values of Result.
const (
	Consistent   Result = "Consistent"
	Inconsistent Result = "Inconsistent"
	// Incomplete means that there is no finding, but some broker could not be audited.
	Incomplete Result = "Incomplete"
)

// Check is a kind of finding.
type Check string

// The checks.
const (
	// LogDiverged: two replicas have committed records of different leader epochs at the same offset.
	LogDiverged Check = "LogDiverged"
	// RecordsMissing: the log of an in-sync replica ends below the leader's high watermark.
	RecordsMissing Check = "RecordsMissing"
	// ReplicaMissing: an active broker has not opened a replica that is assigned to it.
	ReplicaMissing Check = "ReplicaMissing"
	// ReplicaStale: a replica acts on a leader, ISR or assignment that is not the committed one.
	ReplicaStale Check = "ReplicaStale"
	// ReplicaUnassigned: a broker has a replica open that is not assigned to it.
	ReplicaUnassigned Check = "ReplicaUnassigned"
	// StatusStale: the status of an object differs from the committed metadata, or predates its spec.
	StatusStale Check = "StatusStale"
)

// checks lists the checks from the most to the least severe.
var checks = []Check{LogDiverged, RecordsMissing, ReplicaMissing, ReplicaStale, ReplicaUnassigned, StatusStale}

// Report is the output of audit. Its JSON form is described in docs/cli.md.
type Report struct {
	Namespace      string   `json:"namespace"`
	Name           string   `json:"name"`
	Result         Result   `json:"result"`
	MetadataOffset int64    `json:"metadataOffset"`
	Compared       Compared `json:"compared"`
	// InFlight counts the differences that cleared during the audit.
	InFlight  int         `json:"inFlight"`
	Findings  []Finding   `json:"findings,omitempty"`
	Unaudited []Unaudited `json:"unaudited,omitempty"`
}

// Compared is the extent of an audit.
type Compared struct {
	Partitions int `json:"partitions"`
	Objects    int `json:"objects"`
	Replicas   int `json:"replicas"`
	Brokers    int `json:"brokers"`
}

// Finding is one difference.
type Finding struct {
	Check Check `json:"check"`
	// Subject is an object, such as "Partition orders", or a replica, such as "orders/0 on broker 2".
	Subject string `json:"subject"`
	Detail  string `json:"detail"`

	// version changes whenever the subject's own report changes, which shows that the subject is not stuck.
	version string
}

// Unaudited is a broker whose replicas could not be compared.
type Unaudited struct {
	Broker int32                `json:"broker"`
	State  hwv1alpha1.NodeState `json:"state"`
	Error  string               `json:"error"`
}

func summarize(s *sample, suspects *tracker) *Report {
	image := s.metadata.Image
	offset, _ := image.Position()
	r := &Report{
		Namespace: s.rs.Namespace, Name: s.rs.Name, Result: Consistent, MetadataOffset: int64(offset),
		Compared: Compared{Objects: 1 + len(s.topics) + len(s.partitions)}, InFlight: suspects.cleared, Findings: suspects.findings,
	}
	for topic := range image.Topics() {
		r.Compared.Partitions += topic.NumPartitions()
	}
	for _, id := range slices.Sorted(maps.Keys(s.views)) {
		if err := suspects.unaudited[id]; err != nil {
			r.Unaudited = append(r.Unaudited, Unaudited{id, apiview.BrokerState(image, id), err.Error()})
			r.Result = Incomplete
			continue
		}
		r.Compared.Brokers++
		r.Compared.Replicas += len(s.views[id].Value.Replicas)
	}
	if len(r.Findings) > 0 {
		r.Result = Inconsistent
	}
	return r
}
