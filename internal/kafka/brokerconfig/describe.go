package brokerconfig

import (
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

type (
	// Entry is one config in a DescribeConfigs response.
	Entry   = kmsg.DescribeConfigsResponseResourceConfig
	synonym = kmsg.DescribeConfigsResponseResourceConfigConfigSynonym
)

// Static is a read-only setting under its name in Kafka.
type Static struct {
	Name string
	Type kmsg.ConfigType
	// Value is in effect, and Default is Kafka's. An empty one is null.
	Value, Default string
	Doc            string
}

// Query selects what DescribeConfigs reports. Its methods return entries sorted by name.
type Query struct {
	// Names is nil for all configs. Unknown names are ignored.
	Names                   []string
	Synonyms, Documentation bool
}

// Cluster describes the cluster default, which has only the configs that are set for it.
func (q Query) Cluster(image *metadata.Image, defaults topicconfig.Defaults) []Entry {
	entries := dynamicEntries(topicconfig.Set{Cluster: image.Config(metadata.ResourceBroker, metadata.ClusterDefault).Get}, defaults)
	entries = slices.DeleteFunc(entries, func(e Entry) bool { return e.Source != kmsg.ConfigSourceDynamicDefaultBrokerConfig })
	for i := range entries {
		entries[i].ConfigSynonyms = entries[i].ConfigSynonyms[:1]
	}
	return q.filter(entries)
}

// Broker describes the effective configs of one broker.
func (q Query) Broker(image *metadata.Image, id ident.NodeID, defaults topicconfig.Defaults, static []Static) []Entry {
	broker, cluster := dynamic(image, id)
	return q.filter(append(dynamicEntries(topicconfig.Set{Broker: broker.Get, Cluster: cluster.Get}, defaults), staticEntries(static)...))
}

// Static describes a resource that has only read-only settings.
func (q Query) Static(static []Static) []Entry { return q.filter(staticEntries(static)) }

func (q Query) filter(entries []Entry) []Entry {
	if q.Names != nil {
		entries = slices.DeleteFunc(entries, func(e Entry) bool { return !slices.Contains(q.Names, e.Name) })
	}
	for i := range entries {
		if !q.Synonyms {
			entries[i].ConfigSynonyms = nil
		}
		if !q.Documentation {
			entries[i].Documentation = nil
		}
	}
	slices.SortFunc(entries, func(a, b Entry) int { return strings.Compare(a.Name, b.Name) })
	return entries
}

// dynamicEntries describes all topic defaults and, like Kafka, only the throttles that are set.
func dynamicEntries(set topicconfig.Set, defaults topicconfig.Defaults) []Entry {
	var entries []Entry
	for _, e := range defaults.Describe(set, nil, true, true) {
		if key, _ := topicconfig.Lookup(e.Name); key.Synonym != "" {
			e.Name = key.Synonym
			entries = append(entries, e)
		}
	}
	for _, rate := range rates {
		var values []synonym
		add := func(get topicconfig.Get, source kmsg.ConfigSource) {
			if get == nil {
				return
			}
			if value, ok := get(rate.name); ok {
				values = append(values, synonym{Name: rate.name, Value: &value, Source: source})
			}
		}
		add(set.Broker, kmsg.ConfigSourceDynamicBrokerConfig)
		add(set.Cluster, kmsg.ConfigSourceDynamicDefaultBrokerConfig)
		if len(values) > 0 {
			entries = append(entries, Entry{
				Name: rate.name, Value: values[0].Value, Source: values[0].Source, ConfigSynonyms: values, ConfigType: kmsg.ConfigTypeLong, Documentation: &rate.doc,
			})
		}
	}
	return entries
}

// staticEntries reports a value that differs from Kafka's default as STATIC_BROKER_CONFIG.
func staticEntries(static []Static) []Entry {
	entries := make([]Entry, 0, len(static))
	for _, s := range static {
		e := Entry{Name: s.Name, ReadOnly: true, Source: kmsg.ConfigSourceDefaultConfig, ConfigType: s.Type, Documentation: &s.Doc}
		if s.Value != "" {
			e.Value = &s.Value
		}
		if s.Value != s.Default {
			e.Source = kmsg.ConfigSourceStaticBrokerConfig
			e.ConfigSynonyms = append(e.ConfigSynonyms, synonym{Name: s.Name, Value: e.Value, Source: e.Source})
		}
		if s.Default != "" {
			e.ConfigSynonyms = append(e.ConfigSynonyms, synonym{Name: s.Name, Value: &s.Default, Source: kmsg.ConfigSourceDefaultConfig})
		}
		entries = append(entries, e)
	}
	return entries
}

// Int returns a setting of type INT.
func Int[T ~int | ~int16 | ~int32 | ~int64](name string, value T, kafkaDefault int64, doc string) Static {
	return Static{name, kmsg.ConfigTypeInt, strconv.FormatInt(int64(value), 10), strconv.FormatInt(kafkaDefault, 10), doc}
}

// Long returns a setting of type LONG.
func Long(name string, value, kafkaDefault int64, doc string) Static {
	return Int(name, value, kafkaDefault, doc).As(kmsg.ConfigTypeLong)
}

// Bool returns a setting of type BOOLEAN.
func Bool(name string, value, kafkaDefault bool, doc string) Static {
	return Static{name, kmsg.ConfigTypeBoolean, strconv.FormatBool(value), strconv.FormatBool(kafkaDefault), doc}
}

// String returns a setting of type STRING.
func String(name, value, kafkaDefault, doc string) Static {
	return Static{name, kmsg.ConfigTypeString, value, kafkaDefault, doc}
}

// As returns the setting with another type.
func (s Static) As(kind kmsg.ConfigType) Static {
	s.Type = kind
	return s
}
