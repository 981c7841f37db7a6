package status

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/release"
)

// unknownVersion counts the nodes that have never reported.
const unknownVersion = "unknown"

// versionsOf returns nil until a node has reported its version.
func versionsOf(rs *resolved.ReplicaSet, nodes []Node) *Versions {
	v := &Versions{Nodes: map[string]int{}}
	for _, n := range nodes {
		v.Nodes[cmp.Or(n.Version, unknownVersion)]++
	}
	if v.Nodes[unknownVersion] == len(nodes) {
		return nil
	}
	format := release.Version(rs.Status.FormatVersion())
	switch {
	case rs.Status.Format == nil || format != 0 && format < release.Current && !slices.ContainsFunc(nodes, mayRunCurrent):
	case format == 0 || format >= release.Current:
		v.Rollback = &Rollback{}
	default:
		v.Rollback = &Rollback{Possible: true, To: format.Oldest().String()}
		if at := rs.Status.Format.FinalizesAt; at != nil {
			v.Rollback.Until = at.UTC()
		}
	}
	v.Summary = v.summarize(nodes, rs.Spec.Image)
	return v
}

// mayRunCurrent is false for a node that has not reported, or whose version is exactly that of an earlier release. A
// version with a suffix, such as v0.5.0-3-g1a2b3c4, is a later commit.
func mayRunCurrent(n Node) bool {
	var runs release.Version
	_, err := fmt.Sscanf(strings.TrimPrefix(n.Version, "v"), "0.%d.", &runs)
	return n.Version != "" && (err != nil || runs >= release.Current || strings.Contains(n.Version, "-"))
}

// summarize describes the versions, the progress towards spec.image, and the rollback.
func (v *Versions) summarize(nodes []Node, image string) string {
	all := slices.Sorted(maps.Keys(v.Nodes))
	text := all[0]
	if len(all) > 1 {
		var counts []string
		for _, version := range all {
			counts = append(counts, version+" on "+session.Count(v.Nodes[version], "node"))
		}
		text = strings.Join(counts, ", ")
	}
	if image != "" && slices.ContainsFunc(nodes, func(n Node) bool { return n.Image != "" && n.Image != image }) {
		done := slices.DeleteFunc(slices.Clone(nodes), func(n Node) bool { return n.Image != image || n.PodState != session.PodReady })
		text += fmt.Sprintf("; %d of %d nodes are ready with image %s", len(done), len(nodes), image)
	}
	switch r := v.Rollback; {
	case r == nil:
		return text
	case !r.Possible:
		return text + "; no rollback to an earlier release"
	case r.Until.IsZero():
		return text + "; can be rolled back to " + r.To
	default:
		return fmt.Sprintf("%s; can be rolled back to %s until %s", text, r.To, r.Until.Format(time.RFC3339))
	}
}

func renderVersions(w io.Writer, v *Versions) {
	if v != nil {
		session.Field(w, "Version", v.Summary)
	}
}

// unversionedNote describes the price of a cluster that Apache Kafka can join, or returns "".
func unversionedNote(rs *resolved.ReplicaSet) string {
	if version := rs.Status.FormatVersion(); release.Version(version) != release.Unversioned || rs.Spec.FormatVersion != version {
		return ""
	}
	return fmt.Sprintf("At format version %d, deleting a topic is final. To get a grace period, raise or remove spec.formatVersion.", release.Unversioned)
}
