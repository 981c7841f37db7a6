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

// Static is a setting of the node under its name in Kafka.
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
	cluster := image.Config(metadata.ResourceBroker, metadata.ClusterDefault)
	entries := overlay(topicDefaults(topicconfig.Set{Cluster: cluster.Get}, defaults), cluster, kmsg.ConfigSourceDynamicDefaultBrokerConfig)
	entries = slices.DeleteFunc(entries, func(e Entry) bool { return e.Source != kmsg.ConfigSourceDynamicDefaultBrokerConfig })
	for i := range entries {
		entries[i].ConfigSynonyms = entries[i].ConfigSynonyms[:1]
	}
	return q.filter(entries)
}

// Broker describes the effective configs of one broker. static has the values of the node's own configuration.
func (q Query) Broker(image *metadata.Image, id ident.NodeID, defaults topicconfig.Defaults, static []Static) []Entry {
	broker, cluster := dynamic(image, id)
	static = slices.Clip(static)
	for name, s := range settings {
		if s.scope != hiddenScope && !slices.ContainsFunc(static, func(own Static) bool { return own.Name == name }) {
			static = append(static, NodeDefault(name, s.byDefault))
		}
	}
	entries := append(topicDefaults(topicconfig.Set{Broker: broker.Get, Cluster: cluster.Get}, defaults), staticEntries(static)...)
	return q.filter(overlay(overlay(entries, cluster, kmsg.ConfigSourceDynamicDefaultBrokerConfig), broker, kmsg.ConfigSourceDynamicBrokerConfig))
}

// Group describes the configs that are in effect for a group, which need not exist.
func (q Query) Group(image *metadata.Image, name string) []Entry {
	groups, own := GroupsIn(image), image.Config(metadata.ResourceGroup, name)
	var entries []Entry
	for _, c := range groupConfigs {
		s := settings[c.byDefault]
		e := Entry{Name: c.name, ConfigType: s.kind, Documentation: &s.doc}
		override(&e, c.byDefault, strconv.FormatInt(s.byDefault, 10), kmsg.ConfigSourceDefaultConfig)
		if value, set := stored(c.byDefault, groups.Cluster); set {
			override(&e, c.byDefault, value, kmsg.ConfigSourceDynamicDefaultBrokerConfig)
		}
		if _, set := own.Get(c.name); set {
			override(&e, c.name, strconv.FormatInt(groups.bounded(c, own.Get), 10), kmsg.ConfigSourceGroupConfig)
		}
		entries = append(entries, e)
	}
	for _, c := range textConfigs {
		e := Entry{Name: c.name, ConfigType: c.kind, Documentation: &c.doc}
		override(&e, c.name, c.byDefault, kmsg.ConfigSourceDefaultConfig)
		if value, set := own.Get(c.name); set {
			override(&e, c.name, value, kmsg.ConfigSourceGroupConfig)
		}
		entries = append(entries, e)
	}
	return q.filter(entries)
}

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

func topicDefaults(set topicconfig.Set, defaults topicconfig.Defaults) []Entry {
	var entries []Entry
	for _, e := range defaults.Describe(set, nil, true, true) {
		if key, _ := topicconfig.Lookup(e.Name); key.Synonym != "" {
			e.Name = key.Synonym
			entries = append(entries, e)
		}
	}
	return entries
}

// overlay applies the settings of one source. Throttles and configs without effect get an entry only if they are set.
func overlay(entries []Entry, config metadata.Config, source kmsg.ConfigSource) []Entry {
	for name, value := range config.All() {
		s, ok := lookupSetting(name)
		if !ok {
			continue
		}
		i := slices.IndexFunc(entries, func(e Entry) bool { return e.Name == name })
		if i < 0 {
			i, entries = len(entries), append(entries, Entry{Name: name, ConfigType: s.kind})
		}
		entries[i].Documentation = &s.doc
		override(&entries[i], name, value, source)
	}
	return entries
}

// override gives an entry a value that takes precedence over those it has.
func override(e *Entry, name, value string, source kmsg.ConfigSource) {
	e.Value, e.Source = &value, source
	e.ConfigSynonyms = slices.Insert(e.ConfigSynonyms, 0, synonym{Name: name, Value: &value, Source: source})
}

// staticEntries reports a value that differs from Kafka's default as STATIC_BROKER_CONFIG.
func staticEntries(static []Static) []Entry {
	entries := make([]Entry, 0, len(static))
	for _, s := range static {
		_, alterable := lookupSetting(s.Name)
		e := Entry{Name: s.Name, ReadOnly: !alterable || IsGroupSetting(s.Name), Source: kmsg.ConfigSourceDefaultConfig, ConfigType: s.Type, Documentation: &s.Doc}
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

// NodeDefault returns a live setting with the value that applies while the metadata log has none.
func NodeDefault(name string, value int64) Static {
	s := settings[name]
	return Int(name, value, s.byDefault, s.doc).As(s.kind)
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
