package main

import "testing"

func TestOwnPodsNeverSelectAWholeNamespace(t *testing.T) {
	for _, selector := range []string{"", "app", "app in (a)", "a=b c"} {
		if own, err := ownPods("system", selector); err == nil {
			t.Errorf("%q selects %+v", selector, own)
		}
	}
	if own, err := ownPods("", defaultOwnLabels); own != nil || err != nil {
		t.Errorf("outside a pod: got %+v, %v", own, err)
	}
	own, err := ownPods("system", defaultOwnLabels)
	if err != nil || own.Namespace != "system" || own.Labels["app.kubernetes.io/component"] != "operator" {
		t.Errorf("got %+v, %v", own, err)
	}
}
