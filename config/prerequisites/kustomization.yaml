# What must outlive the operator: the CRDs, its namespace, and the admission policies.
# Apply this before config/operator, also in an upgrade. Deleting it deletes every ReplicaSet.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- ../crd
- namespace.yaml
- retained_volumes.yaml
