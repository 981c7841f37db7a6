apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- bases/replication.highwater.dev_hwreplicasets.yaml
- bases/replication.highwater.dev_partitions.yaml
- bases/replication.highwater.dev_topics.yaml
- bases/replication.highwater.dev_hwusers.yaml
- bases/replication.highwater.dev_mirrors.yaml
# Pruning a CRD would delete every object of its kind.
commonAnnotations:
  argocd.argoproj.io/compare-options: IgnoreExtraneous
  argocd.argoproj.io/sync-options: Prune=false,Delete=false
  kustomize.toolkit.fluxcd.io/prune: disabled
