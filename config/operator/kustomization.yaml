# The operator and its RBAC rules. It needs config/prerequisites. Deleting it leaves all clusters running.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- ../rbac
- ../manager
