package topicconfig

import (
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Describe returns a topic's configs as DescribeConfigs (32) answers them: those of the given names, or all when
// names is nil, sorted by name. A name that is not in the table is left out, as in Kafka.
func (d Defaults) Describe(set Set, names []string, synonyms, documentation bool) []kmsg.DescribeConfigsResponseResourceConfig {
	wanted := func(string) bool { return true }
	if names != nil {
		set := make(map[string]bool, len(names))
		for _, n := range names {
			set[n] = true
		}
		wanted = func(name string) bool { return set[name] }
	}
	var out []kmsg.DescribeConfigsResponseResourceConfig
	for _, key := range table {
		if !wanted(key.Name) {
			continue
		}
		value, source := d.Value(key, set)
		if key.hidden(source) {
			continue
		}
		value = key.canonical(value)
		entry := kmsg.NewDescribeConfigsResponseResourceConfig()
		entry.Name, entry.Value, entry.Source, entry.ConfigType = key.Name, &value, source, key.Type
		entry.IsDefault = source == kmsg.ConfigSourceDefaultConfig
		if documentation {
			entry.Documentation = &key.Doc
		}
		if synonyms {
			entry.ConfigSynonyms = d.synonyms(key, set)
		}
		out = append(out, entry)
	}
	return out
}

// hidden keeps an unused config that Kafka lacks from the tools that copy all of a topic's configs to another cluster.
func (k Key) hidden(source kmsg.ConfigSource) bool {
	return k.Name == RelayEnable && source == kmsg.ConfigSourceDefaultConfig
}

// canonical spells a value as Kafka reports it: parsed and printed again. A value that can't be parsed is unchanged.
func (k Key) canonical(value string) string {
	switch k.Type {
	case configTypeBoolean:
		if b, ok := parseBool(value); ok {
			return strconv.FormatBool(b)
		}
	case configTypeInt, configTypeLong:
		if n, err := parseNumber(value); err == nil {
			return strconv.FormatInt(n, 10)
		}
	case configTypeDouble:
		if f, err := parseRatio(value); err == nil {
			text := strconv.FormatFloat(f, 'f', -1, 64)
			if f == 0 || f == 1 {
				text += ".0"
			}
			return text
		}
	case configTypeList:
		return strings.Join(SplitList(value), ",")
	default:
		return strings.TrimSpace(value)
	}
	return value
}

// synonyms lists every place that gives the key a value, the one that counts first (KIP-226).
func (d Defaults) synonyms(key Key, set Set) []kmsg.DescribeConfigsResponseResourceConfigConfigSynonym {
	var out []kmsg.DescribeConfigsResponseResourceConfigConfigSynonym
	for s := range d.settings(key, set) {
		if s.source == kmsg.ConfigSourceDynamicTopicConfig {
			s.value = key.canonical(s.value)
		}
		overridden := len(out) > 0 && out[len(out)-1].Name == key.Synonym
		if s.name != "" && (s.source != kmsg.ConfigSourceDefaultConfig || !key.synonymUnset || overridden) {
			out = append(out, kmsg.DescribeConfigsResponseResourceConfigConfigSynonym{Name: s.name, Value: &s.value, Source: s.source})
		}
	}
	return out
}

// Created returns a new topic's configs as CreateTopics answers them from version 5 on (KIP-525), sorted by name.
func (d Defaults) Created(set Set) []kmsg.CreateTopicsResponseTopicConfig {
	out := make([]kmsg.CreateTopicsResponseTopicConfig, 0, len(table))
	for _, key := range table {
		value, source := d.Value(key, set)
		if key.hidden(source) {
			continue
		}
		value = key.canonical(value)
		entry := kmsg.NewCreateTopicsResponseTopicConfig()
		entry.Name, entry.Value, entry.Source = key.Name, &value, int8(source)
		out = append(out, entry)
	}
	return out
}
