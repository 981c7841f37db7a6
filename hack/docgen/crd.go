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
)

type schema = apiextensionsv1.JSONSchemaProps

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
		field := parent.Properties[name]
		traits := append([]string{typeOf(field)}, constraints(field)...)
		if slices.Contains(parent.Required, name) {
			traits = append(traits, "required")
		}
		out.row(code(prefix+name), strings.Join(traits, ", "), field.Description)
		switch {
		case name == "conditions": // metav1.Condition, which Kubernetes documents
		case field.Items != nil:
			writeFields(out, prefix+name+"[].", *field.Items.Schema)
		default:
			writeFields(out, prefix+name+".", field)
		}
	}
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
