package main

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

const (
	ownNamespaceFile = "/var/run/secrets/kubernetes.io/serviceaccount/namespace"
	// accessInterval is the time between checks of a namespace that the operator had no access to at startup.
	accessInterval = 10 * time.Second
)

// namespacesAtRisk returns the namespaces whose deletion removes the operator's Role or its pod along with objects that
// it manages.
func namespacesAtRisk(watched []string) []string {
	if len(watched) > 0 {
		return watched
	}
	return strings.Fields(ownNamespace())
}

// ownNamespace returns the namespace of the operator's pod, or "" outside a pod.
func ownNamespace() string {
	own, _ := os.ReadFile(ownNamespaceFile)
	return strings.TrimSpace(string(own))
}

// splitByAccess separates the namespaces in which the operator has no permissions, usually because they were deleted.
// Watching one would keep the cache from syncing, and so stop the operator in all others. If every namespace is denied,
// they all count as usable, because an empty list would mean the whole cluster.
func splitByAccess(ctx context.Context, c client.Reader, namespaces []string) (usable, denied []string) {
	for _, namespace := range namespaces {
		if apierrors.IsForbidden(probe(ctx, c, namespace)) {
			denied = append(denied, namespace)
		} else {
			usable = append(usable, namespace)
		}
	}
	if len(usable) == 0 {
		return namespaces, nil
	}
	return usable, denied
}

// awaitAccess returns an error once a denied namespace is accessible, so that the operator restarts and watches it.
func awaitAccess(ctx context.Context, c client.Reader, denied []string) error {
	accessible := -1
	// The poll fails only when ctx ends.
	_ = wait.PollUntilContextCancel(ctx, accessInterval, true, func(ctx context.Context) (bool, error) {
		accessible = slices.IndexFunc(denied, func(namespace string) bool { return probe(ctx, c, namespace) == nil })
		return accessible >= 0, nil
	})
	if accessible < 0 {
		return nil
	}
	return fmt.Errorf("namespace %s has become accessible; restarting to watch it", denied[accessible])
}

func probe(ctx context.Context, c client.Reader, namespace string) error {
	return c.List(ctx, &hwv1alpha1.ReplicaSetList{}, client.InNamespace(namespace), client.Limit(1))
}
