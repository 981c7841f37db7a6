# What must outlive the operator: the CRDs, its namespace, and the admission policies.
# Apply this before config/operator, also in an upgrade. Deleting it deletes every ReplicaSet.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- ../crd
- namespace.yaml
- retained_volumes.yaml
# Argo CD and Flux must not prune these objects, whether a revert drops one or the whole application is deleted.
commonAnnotations:
  argocd.argoproj.io/compare-options: IgnoreExtraneous
  argocd.argoproj.io/sync-options: Prune=false,Delete=false
  kustomize.toolkit.fluxcd.io/prune: disabled
