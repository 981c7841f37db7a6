package main

import (
	"fmt"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/highwater-io/highwater/controllers/specs"
)

const defaultOwnLabels = "app.kubernetes.io/name=highwater,app.kubernetes.io/component=operator"

// ownPods identifies the operator's pods in NetworkPolicies. It returns nil without a namespace, that is, outside a pod.
func ownPods(namespace, selector string) (*specs.OperatorPods, error) {
	set, err := labels.ConvertSelectorToLabelsMap(selector)
	if err != nil || len(set) == 0 {
		return nil, fmt.Errorf("--operator-labels=%s: want at least one key=value label of the operator's pods", selector)
	}
	if namespace == "" {
		return nil, nil
	}
	return &specs.OperatorPods{Namespace: namespace, Labels: set}, nil
}
