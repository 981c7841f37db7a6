apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- manager.yaml
# `kustomize edit set image highwater=registry/name:tag` sets both the operator's image and the nodes'.
images:
- name: highwater
  newName: highwater
  newTag: latest
replacements:
- source:
    kind: Deployment
    name: highwater-operator
    fieldPath: spec.template.spec.containers.[name=operator].image
  targets:
  - select:
      kind: Deployment
      name: highwater-operator
    fieldPaths:
    - spec.template.spec.containers.[name=operator].env.[name=HIGHWATER_NODE_IMAGE].value
