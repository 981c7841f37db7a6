package share

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/topicname"
)

// Letter is a record that waits for its dead letter (KIP-1191).
type Letter struct {
	Offset     ident.Offset
	Deliveries int16
	// Exhausted is set if the record has reached the delivery limit, although a member may also have rejected it then.
	Exhausted bool
}

// HasLetters reports whether Letters has any for the dead-letter topic.
func (p *Partition) HasLetters() bool { return p.archiving > 0 && p.Config.DeadLetterTopic != "" }

// hasLettersToArchive reports whether Letters has any for the next write, because the group has no dead-letter topic.
func (p *Partition) hasLettersToArchive() bool { return p.archiving > 0 && !p.HasLetters() }

// Letters returns the first records that wait for their dead letters, at most limit.
func (p *Partition) Letters(limit int) (letters []Letter) {
	for i := 0; i < len(p.slots) && len(letters) < min(limit, p.archiving); i++ {
		if s := p.slots[i]; s.status == Archiving {
			exhausted := int(s.deliveries) >= p.Config.DeliveryLimit
			letters = append(letters, Letter{p.start + ident.Offset(i), s.deliveries, exhausted})
		}
	}
	return letters
}

// Archive finishes records from Letters, once their dead letters are stored. A write may have finished them meanwhile, if the
// group has lost its dead-letter topic.
func (p *Partition) Archive(letters []Letter) {
	for _, l := range letters {
		if l.Offset >= p.start && p.slot(l.Offset).status == Archiving {
			p.finish(p.slot(l.Offset))
			p.archiving--
		}
	}
	p.advance()
}

// MinLetterBytes is the size of a batch of dead letters that every topic accepts. It has room for 1 letter without a copy,
// with the longest group id and topic name in both its key and its headers.
const MinLetterBytes = 4 << 10

// LetterRules adapts a topic's rules to dead letters, so that none of its limits can block a queue. The timestamp of a dead
// letter is a broker's own time, and is not checked.
func LetterRules(rules batch.Rules) batch.Rules {
	if rules.MaxBytes > 0 {
		rules.MaxBytes = max(rules.MaxBytes, MinLetterBytes)
	}
	rules.TimestampAfterMaxMs, rules.LimitAge = -1, false
	return rules
}

// Origin is where dead letters come from.
type Origin struct {
	Group, Topic string
	Partition    int32
	// TopicID tells the topic from a later one with its name. It is zero in the letters of Kafka and of release 0.4.0.
	TopicID ident.UUID
}

// Key identifies a record in a compacted dead-letter topic, which rejects a dead letter without a key.
func (o Origin) Key(l Letter) []byte {
	return fmt.Appendf(nil, "%s/%s/%d/%d", o.Group, o.Topic, o.Partition, l.Offset)
}

// CopyOmittedHeader has the reason why a dead letter lacks the copy of its record. Kafka does not have it.
const CopyOmittedHeader = "__dlq.errors.copy.omitted"

// Kafka's header names start with headerPrefix. Consumers can tell the causes apart only by Kafka's messages.
const (
	headerPrefix     = "__dlq.errors."
	rejectedMessage  = "Offset rejected by client."
	exhaustedMessage = "Offset delivery count exceeded the threshold."
)

// Headers returns Kafka's headers of a dead letter, and one for the topic's id.
func (o Origin) Headers(l Letter) []batch.RecordHeader {
	message := rejectedMessage
	if l.Exhausted {
		message = exhaustedMessage
	}
	header := func(name, value string) batch.RecordHeader {
		return batch.RecordHeader{Key: headerPrefix + name, Value: []byte(value)}
	}
	headers := []batch.RecordHeader{
		header("topic", o.Topic),
		header("partition", strconv.Itoa(int(o.Partition))),
		header("offset", strconv.FormatInt(int64(l.Offset), 10)),
		header("group", o.Group),
		header("delivery.count", strconv.Itoa(int(l.Deliveries))),
		header("message", message),
	}
	if !o.TopicID.IsZero() {
		headers = append(headers, header("topic.id", o.TopicID.String()))
	}
	return headers
}

// ParseHeaders reverses Headers. own is the number of leading headers that belong to the copied record, which may have
// the same names. It returns false if the headers are not those of a dead letter.
func ParseHeaders(headers []batch.RecordHeader) (o Origin, l Letter, own int, ok bool) {
	values := map[string]string{}
	for own = len(headers); own > 0 && values["topic"] == ""; own-- {
		if name, found := strings.CutPrefix(headers[own-1].Key, headerPrefix); found {
			values[name] = string(headers[own-1].Value)
		}
	}
	partition, partitionErr := strconv.ParseUint(values["partition"], 10, 31)
	offset, offsetErr := strconv.ParseUint(values["offset"], 10, 63)
	deliveries, _ := strconv.ParseUint(values["delivery.count"], 10, 15) // Kafka may omit it.
	id, _ := ident.ParseUUID(values["topic.id"])
	o = Origin{values["group"], values["topic"], int32(partition), id}
	l = Letter{ident.Offset(offset), int16(deliveries), values["message"] == exhaustedMessage}
	return o, l, own, partitionErr == nil && offsetErr == nil && topicname.Check(o.Topic) == nil
}
