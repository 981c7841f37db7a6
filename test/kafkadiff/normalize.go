package main

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"net"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// prefixFormat, with the index of a run, starts the names of its topics and groups.
const prefixFormat = "kd%04d-"

// foreign matches the quoted names that other runs have created, and the topic in which only Kafka stores share groups.
var foreign = regexp.MustCompile(`^"(kd\d{4}-|__share_group_state")`)

// normalizer converts the messages of one session to values that are equal on 2 servers that behave alike.
//
// It replaces generated ids, ports and readings of the server's clock with placeholders, drops error messages and the topics
// and groups of other runs, and identifies list elements by name rather than position. It keeps null distinct from empty.
type normalizer struct {
	prefix string
	start  time.Time
	ports  map[string]string
	// aliases has the placeholders of member ids and, as raw bytes, topic ids.
	aliases map[string]string
	// countPartitions reduces assignments to their sizes, for assignors that leave the choice of partitions unspecified.
	countPartitions bool
	// epochShift is subtracted from the positive epochs of consumer groups.
	epochShift int64
}

func newNormalizer(prefix string, start time.Time, s *server) *normalizer {
	n := &normalizer{prefix: prefix, start: start, ports: map[string]string{}, aliases: map[string]string{}, epochShift: s.epochShift}
	for address, alias := range map[string]string{s.client: "<client port>", s.sasl: "<SASL port>", s.controller: "<controller port>"} {
		if _, port, err := net.SplitHostPort(address); err == nil {
			n.ports[port] = alias
		}
	}
	return n
}

func (n *normalizer) aliasID(id [16]byte, name string) { n.alias(string(id[:]), "id of "+name) }

// alias sets the placeholder of a generated id, unless it has one.
func (n *normalizer) alias(id, name string) {
	if _, ok := n.aliases[id]; !ok && id != "" {
		n.aliases[id] = "<" + name + ">"
	}
}

func (n *normalizer) outcome(resp kmsg.Response, err error) *value {
	if err != nil {
		return leaf(err.Error())
	}
	return n.message(resp)
}

func (n *normalizer) message(m any) *value { return n.convert("", "", reflect.ValueOf(m)) }

// ignored reports whether a field is free text or, like the version of a request or response, not in the message's body.
func ignored(owner, field string) bool {
	return strings.HasSuffix(field, "ErrorMessage") || field == "Documentation" ||
		field == "Version" && (strings.HasSuffix(owner, "Request") || strings.HasSuffix(owner, "Response"))
}

// convert normalizes the field of a struct type named owner.
func (n *normalizer) convert(owner, field string, v reflect.Value) *value {
	switch x := v.Interface().(type) {
	case string:
		return leaf(n.text(field, x))
	case [16]byte:
		return leaf(n.id(x))
	case []byte:
		if owner == "ShareFetchResponseTopicPartition" {
			return n.batches(x)
		}
		return n.blob(field, x)
	case []acquiredRange:
		return leaf(formatAcquired(x))
	case kmsg.FetchResponseTopicPartition:
		v = reflect.ValueOf(withoutLaterAborts(x))
	case []int32:
		if x != nil && field == "Partitions" && !strings.Contains(owner, "Request") {
			return n.partitionSet(x)
		}
	case []string:
		if x != nil && strings.HasPrefix(field, "SubscribedTopic") {
			v = reflect.ValueOf(slices.Sorted(slices.Values(x)))
		}
	}
	switch kind := v.Kind(); {
	case (kind == reflect.Pointer || kind == reflect.Slice) && v.IsNil():
		return leaf("null")
	case kind == reflect.Pointer:
		return n.convert(owner, field, v.Elem())
	case kind == reflect.Struct:
		return n.fields(v)
	case kind == reflect.Slice:
		return n.list(owner, field, v)
	case v.CanInt():
		return leaf(n.number(owner, field, v.Int()))
	case v.CanUint():
		return leaf(n.number(owner, field, int64(v.Uint())))
	}
	return leaf(fmt.Sprint(v.Interface()))
}

func (n *normalizer) fields(v reflect.Value) *value {
	out := &value{}
	for i := range v.NumField() {
		name := v.Type().Field(i).Name
		if tags, ok := v.Field(i).Interface().(kmsg.Tags); ok {
			if tags.Len() > 0 {
				out.children = append(out.children, child{"." + name, leaf(strconv.Itoa(tags.Len()))})
			}
		} else if !ignored(v.Type().Name(), name) {
			out.children = append(out.children, child{"." + name, n.convert(v.Type().Name(), name, v.Field(i))})
		}
	}
	return out
}

func (n *normalizer) list(owner, field string, v reflect.Value) *value {
	out := &value{}
	for i := range v.Len() {
		element := n.convert(owner, field, v.Index(i))
		if name := identity(element); !foreign.MatchString(name) {
			out.children = append(out.children, child{strings.Trim(name, `"`), element})
		}
	}
	if v.Type().Elem().Kind() != reflect.Struct {
		return leaf(out.String())
	}
	// Synonyms are ordered by precedence, and a request is shown as it was sent.
	if field == "ConfigSynonyms" {
		for i := range out.children {
			out.children[i].name = strconv.Itoa(i)
		}
	} else if !strings.Contains(owner, "Request") {
		slices.SortFunc(out.children, func(a, b child) int {
			if a.name != b.name {
				return cmp.Compare(a.name, b.name)
			}
			return cmp.Compare(a.String(), b.String())
		})
		if field == "Topics" {
			out.children = mergeTopics(out.children)
		}
	}
	if len(out.children) == 0 && v.Len() > 0 {
		return leaf("null") // as kmsg decodes an empty list that is not nullable
	}
	seen := map[string]int{}
	for i, c := range out.children {
		if seen[c.name]++; seen[c.name] > 1 {
			c.name += fmt.Sprintf(" #%d", seen[c.name])
		}
		out.children[i].name = "[" + c.name + "]"
	}
	return out
}

// mergeTopics joins sorted entries that only group the partitions of one topic, and drops those without partitions. Clients
// do not depend on that grouping.
func mergeTopics(entries []child) []child {
	var merged []child
	for _, entry := range entries {
		last := len(merged) - 1
		partitions := entry.child(".Partitions")
		onlyGroups := partitions != nil && entry.child(errorCodeField) == nil
		if onlyGroups && partitions.text == "null" {
			continue
		}
		if !onlyGroups || partitions.text != "" || last < 0 || merged[last].name != entry.name {
			merged = append(merged, entry)
			continue
		}
		into := merged[last].child(".Partitions")
		for _, p := range partitions.children {
			for base, repeat := strings.TrimSuffix(p.name, "]"), 2; into.child(p.name) != nil; repeat++ {
				p.name = fmt.Sprintf("%s #%d]", base, repeat)
			}
			into.children = append(into.children, p)
		}
	}
	return merged
}

// identityFields name a list element. The first one that has a value counts.
var identityFields = []string{
	".Topic", ".TopicID", ".Partition", ".Group", ".GroupID", ".MemberID", ".InstanceID", ".Key", ".ResourceName",
	".Name", ".Feature", ".ApiKey", ".NodeID", ".ReplicaID", ".TransactionalID", ".ProducerID",
}

func identity(element *value) string {
	for _, field := range identityFields {
		if v := element.child(field); v != nil && v.text != `""` && v.text != "null" && v.text != zeroID {
			return v.text
		}
	}
	return ""
}

const zeroID = "<zero id>"

func (n *normalizer) id(id [16]byte) string {
	if id == [16]byte{} {
		return zeroID
	}
	return cmp.Or(n.aliases[string(id[:])], "<id>")
}

func (n *normalizer) text(field, s string) string {
	if alias, ok := n.aliases[s]; ok {
		return alias
	}
	if field == "Dir" && strings.HasPrefix(s, "/") {
		return "<path>"
	}
	s = strings.ReplaceAll(s, n.prefix, "")
	if len(s) > 100 && !foreign.MatchString(`"`+s) {
		return digest([]byte(s))
	}
	return strconv.Quote(s)
}

func digest(b []byte) string {
	sum := sha256.Sum256(b)
	return fmt.Sprintf("<%d bytes %x>", len(b), sum[:6])
}

func (n *normalizer) blob(field string, b []byte) *value {
	switch {
	case b == nil:
		return leaf("null")
	case field == "SASLAuthBytes" && len(b) > 0:
		return leaf("<token>")
	case field == "RecordBatches":
		return n.batches(b)
	case field == "MemberAssignment" || field == "ProtocolMetadata":
		// A coordinator that encodes these itself may order their topics and partitions in any way.
		if decoded := decodeConsumerProtocol(field, b); decoded != nil {
			return n.message(decoded)
		}
	}
	if len(b) <= 24 {
		return leaf(strconv.Quote(string(b)))
	}
	return leaf(digest(b))
}

func decodeConsumerProtocol(field string, b []byte) any {
	var m interface{ ReadFrom([]byte) error } = &kmsg.ConsumerMemberMetadata{}
	if field == "MemberAssignment" {
		m = &kmsg.ConsumerMemberAssignment{}
	}
	if m.ReadFrom(b) != nil {
		return nil
	}
	return m
}

func (n *normalizer) partitionSet(partitions []int32) *value {
	if n.countPartitions {
		return leaf(fmt.Sprintf("<%d partitions>", len(partitions)))
	}
	return leaf(fmt.Sprint(slices.Sorted(slices.Values(partitions))))
}

// unpredictable are fields whose positive values depend on the server's history or host, by name or as Type.Field.
var unpredictable = []string{
	"SessionID", "FinalizedFeaturesEpoch", "TotalBytes", "UsableBytes", "LogEndOffset",
	"DescribeQuorumResponseTopicPartition.LeaderEpoch", "DescribeQuorumResponseTopicPartition.HighWatermark",
}

func (n *normalizer) number(owner, field string, x int64) string {
	text := strconv.FormatInt(x, 10)
	switch {
	case strings.HasSuffix(field, "ErrorCode"):
		return errorName(int16(x))
	case field == "ApiKey":
		return apiName(kmsg.Key(x))
	case x > 0 && strings.HasPrefix(owner, "ConsumerGroup") && strings.HasSuffix(field, "Epoch"):
		return strconv.FormatInt(x-n.epochShift, 10)
	case x > 0 && strings.HasPrefix(owner, "ShareGroup") && strings.HasSuffix(field, "Epoch"):
		return "<positive>" // Kafka starts further epochs while it initializes partitions
	case field == "Port":
		return cmp.Or(n.ports[text], text)
	case field == "ProducerID" && x >= 0:
		return cmp.Or(n.aliases[producerAlias(x)], "<producer id>")
	case x > 0 && (slices.Contains(unpredictable, field) || slices.Contains(unpredictable, owner+"."+field)):
		return "<positive>"
	case strings.Contains(field, "Time") && x >= n.start.UnixMilli() && x < n.start.Add(clockWindow).UnixMilli():
		return "<now>"
	case strings.Contains(field, "Time") && x >= n.base() && x < n.start.UnixMilli():
		return fmt.Sprintf("<base+%d>", x-n.base())
	}
	return text
}

// base is the time from which cases count their record timestamps.
func (n *normalizer) base() int64 { return n.start.Add(-time.Hour).UnixMilli() }

// clockWindow is how long after the start a timestamp is taken for the server's clock. Cases use timestamps outside it.
const clockWindow = 24 * time.Hour

func producerAlias(id int64) string { return fmt.Sprint("producer ", id) }

func errorName(code int16) string {
	if code == 0 {
		return noError
	}
	if err := kerr.TypedErrorForCode(code); err.Code == code {
		return err.Message
	}
	return fmt.Sprint("error ", code)
}
