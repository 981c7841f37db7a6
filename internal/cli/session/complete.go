package session

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// completionTimeout keeps the shell responsive when the cluster is unreachable.
const completionTimeout = 5 * time.Second

// Complete turns a function that lists candidates into a completion function. An error yields no candidates.
func (s *Session) Complete(list func(context.Context) ([]string, error)) cobra.CompletionFunc {
	return func(cmd *cobra.Command, _ []string, prefix string) ([]string, cobra.ShellCompDirective) {
		s.timeout, s.completing = min(s.timeout, completionTimeout), true
		ctx, cancel := s.WithTimeout(cmd.Context())
		defer cancel()
		candidates, err := list(ctx)
		if err != nil {
			cobra.CompDebugln(err.Error(), false)
		}
		candidates = slices.DeleteFunc(candidates, func(c string) bool { return !strings.HasPrefix(c, prefix) || Text(c) != c })
		slices.Sort(candidates)
		return slices.Compact(candidates), cobra.ShellCompDirectiveNoFileComp
	}
}

// FirstArg restricts a completion function to a command's first argument.
func FirstArg(complete cobra.CompletionFunc) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return complete(cmd, args, prefix)
	}
}

// CompleteReplicaSet completes a first argument that names a ReplicaSet.
func (s *Session) CompleteReplicaSet() cobra.CompletionFunc { return FirstArg(s.completeReplicaSets) }

// CompletePartition completes a first argument that names a Partition object.
func (s *Session) CompletePartition() cobra.CompletionFunc {
	return FirstArg(s.completeNames(hwv1alpha1.GroupVersion.WithKind("PartitionList")))
}

// CompleteUsers completes the name of a User object.
func (s *Session) CompleteUsers() cobra.CompletionFunc {
	return s.completeNames(hwv1alpha1.GroupVersion.WithKind("UserList"))
}

func (s *Session) completeReplicaSets(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
	return s.completeNames(hwv1alpha1.GroupVersion.WithKind("ReplicaSetList"))(cmd, args, prefix)
}

func (s *Session) completeNamespaces(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
	return s.completeNames(corev1.SchemeGroupVersion.WithKind("NamespaceList"))(cmd, args, prefix)
}

func (s *Session) completeContexts(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
	return s.Complete(func(context.Context) ([]string, error) {
		raw, err := s.kube.ToRawKubeConfigLoader().RawConfig()
		return slices.Collect(maps.Keys(raw.Contexts)), err
	})(cmd, args, prefix)
}

func (s *Session) completeNames(listKind schema.GroupVersionKind) cobra.CompletionFunc {
	return s.Complete(func(ctx context.Context) ([]string, error) {
		kube, err := s.Client()
		if err != nil {
			return nil, err
		}
		namespace, err := s.Namespace()
		if err != nil {
			return nil, err
		}
		var list metav1.PartialObjectMetadataList
		list.SetGroupVersionKind(listKind)
		err = List(ctx, kube, &list, client.InNamespace(namespace))
		var names []string
		for i := range list.Items {
			names = append(names, list.Items[i].Name)
		}
		return names, err
	})
}

// CompleteValues makes the shell offer these values of each flag, and no files.
func CompleteValues(cmd *cobra.Command, flags map[string][]string) {
	for flag, values := range flags {
		utilruntime.Must(cmd.RegisterFlagCompletionFunc(flag, cobra.FixedCompletions(values, cobra.ShellCompDirectiveNoFileComp)))
	}
}
