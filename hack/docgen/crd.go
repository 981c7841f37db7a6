package main

import (
	"fmt"
	"maps"
	"math"
	"os"
	"slices"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"sigs.k8s.io/yaml"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

type schema = apiextensionsv1.JSONSchemaProps

// commonFields has the fields of each kind's spec that most users set, in the order in which they meet them.
var commonFields = map[string][]string{
	hwv1alpha1.KindReplicaSet: {"replicas", "quorum.voters", "storage.size", "storage.storageClassName", "resources", "rack", "listeners", "tieredStorage", "config"},
	hwv1alpha1.KindTopic:      {"replicaSetRef.name", "partitions", "replicationFactor", "retention.time", "retention.size", "config", "deletionPolicy"},
	hwv1alpha1.KindPartition:  {"replicaSetRef.name", "topic", "index", "replicationFactor", "assignment"},
	hwv1alpha1.KindUser:       {"replicaSetRef.name", "authentication.type", "acls", "quotas"},
	hwv1alpha1.KindMirror:     {"replicaSetRef.name", "source.bootstrapServers", "source.tls", "source.sasl", "topics.include", "promotion"},
}

func crdPage(plural string) func(*markdown) error {
	return func(out *markdown) error {
		raw, err := os.ReadFile("config/crd/bases/replication.highwater.dev_" + plural + ".yaml")
		if err != nil {
			return err
		}
		var crd apiextensionsv1.CustomResourceDefinition
		if err := yaml.Unmarshal(raw, &crd); err != nil {
			return err
		}
		for _, version := range crd.Spec.Versions {
			root := version.Schema.OpenAPIV3Schema
			out.block(root.Description)
			out.block(fmt.Sprintf("API version `%s/%s`, short name `%s`. See also [units](../topics.md#units) and [conditions](conditions.md).",
				crd.Spec.Group, version.Name, strings.Join(crd.Spec.Names.ShortNames, "`, `")))
			out.block("## Common fields")
			out.block("Most manifests need only these fields of the spec. [spec](#spec) has all, with their nested fields.")
			out.table("Field", "Type", "Description")
			for _, path := range commonFields[crd.Spec.Names.Kind] {
				if err := writePath(out, root.Properties["spec"], path); err != nil {
					return err
				}
			}
			for _, section := range []string{"spec", "status"} {
				out.block("## " + section)
				out.table("Field", "Type", "Description")
				writeFields(out, "", root.Properties[section])
			}
		}
		return nil
	}
}

// writeFields writes a row for every field below parent, depth first.
func writeFields(out *markdown, prefix string, parent schema) {
	for _, name := range slices.Sorted(maps.Keys(parent.Properties)) {
		writeField(out, prefix+name, parent, name)
		switch field := parent.Properties[name]; {
		case name == "conditions": // metav1.Condition, which Kubernetes documents
		case field.Items != nil:
			writeFields(out, prefix+name+"[].", *field.Items.Schema)
		default:
			writeFields(out, prefix+name+".", field)
		}
	}
}

// writePath writes the row of one field below root, such as storage.size.
func writePath(out *markdown, root schema, path string) error {
	names := strings.Split(path, ".")
	parent, last := root, names[len(names)-1]
	for _, name := range names[:len(names)-1] {
		parent = parent.Properties[name]
	}
	if _, exists := parent.Properties[last]; !exists {
		return fmt.Errorf("the spec has no field %s; correct commonFields", path)
	}
	writeField(out, path, parent, last)
	return nil
}

func writeField(out *markdown, path string, parent schema, name string) {
	field := parent.Properties[name]
	traits := append([]string{typeOf(field)}, constraints(field)...)
	if slices.Contains(parent.Required, name) {
		traits = append(traits, "required")
	}
	out.row(code(path), strings.Join(traits, ", "), field.Description)
}

func typeOf(field schema) string {
	switch {
	case len(field.Enum) > 0:
		var values []string
		for _, value := range field.Enum {
			values = append(values, literal(value))
		}
		return strings.Join(values, " or ")
	case field.XIntOrString:
		return "quantity"
	case field.Items != nil:
		return "list of " + typeOf(*field.Items.Schema)
	case field.AdditionalProperties != nil, field.XPreserveUnknownFields != nil:
		return "map"
	case field.Format == "date-time":
		return "timestamp"
	}
	return field.Type
}

func constraints(field schema) []string {
	var all []string
	// The range of an int32 is not worth a mention on every such field.
	if field.Minimum != nil && (field.Format != "int32" || *field.Minimum != math.MinInt32) {
		all = append(all, fmt.Sprintf("min %.0f", *field.Minimum))
	}
	if field.Maximum != nil && (field.Format != "int32" || *field.Maximum != math.MaxInt32) {
		all = append(all, fmt.Sprintf("max %.0f", *field.Maximum))
	}
	for _, limit := range []*int64{field.MaxItems, field.MaxProperties} {
		if limit != nil {
			all = append(all, fmt.Sprintf("up to %d entries", *limit))
		}
	}
	if field.Default != nil {
		all = append(all, "default "+literal(*field.Default))
	}
	return all
}

func literal(value apiextensionsv1.JSON) string { return code(strings.Trim(string(value.Raw), `"`)) }
