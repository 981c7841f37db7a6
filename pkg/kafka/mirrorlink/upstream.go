package mirrorlink

import (
	"strings"

	"github.com/highwater-io/highwater/pkg/ident"
)

// UpstreamConfigName is a config that brokers derive from the link, and describe only to a client that requests it by
// name. It shows a Mirror in another cluster that its source is a copy, and of which topic.
const UpstreamConfigName = "highwater.mirror.upstream"

// Upstream returns the value of that config: the ids of the source and the origin, or "" if the topic is writable.
func (l Link) Upstream() string {
	switch {
	case !l.ReadOnly() || l.SourceTopic.IsZero():
		return ""
	case l.Origin.IsZero():
		return l.SourceTopic.String()
	}
	return l.SourceTopic.String() + "," + l.Origin.String()
}

// ParseUpstream returns the valid ids in a result of Upstream, the nearest first.
func ParseUpstream(value string) (ids []ident.UUID) {
	for _, text := range strings.SplitN(value, ",", 2) {
		var id ident.UUID
		if id.UnmarshalText([]byte(text)) == nil && !id.IsZero() {
			ids = append(ids, id)
		}
	}
	return ids
}
