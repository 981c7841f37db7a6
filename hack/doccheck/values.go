package main

import (
	"errors"
	"fmt"

	"sigs.k8s.io/yaml"
)

// checkValues reports the keys of example that the chart's default values do not have.
func checkValues(example, defaults []byte) error {
	var given, known map[string]any
	if err := errors.Join(yaml.Unmarshal(example, &given), yaml.Unmarshal(defaults, &known)); err != nil {
		return err
	}
	return unknownValues("", given, known)
}

// unknownValues accepts any key below a default that is an empty map, such as labels, and below replicaSet.spec.
func unknownValues(prefix string, given, known map[string]any) (err error) {
	for key, value := range given {
		fallback, exists := known[key]
		if !exists {
			err = errors.Join(err, fmt.Errorf("the chart has no value %s%s", prefix, key))
		}
		nested, _ := value.(map[string]any)
		if nestedKnown, _ := fallback.(map[string]any); len(nestedKnown) > 0 && prefix+key != "replicaSet.spec" {
			err = errors.Join(err, unknownValues(prefix+key+".", nested, nestedKnown))
		}
	}
	return err
}
