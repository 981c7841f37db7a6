# Keeps the deletion of a namespace from deleting the PVCs of a ReplicaSet with the storage retention Retain, also without
# the operator and after the ReplicaSet is gone.
#
# The first binding passes each PVC as the parameter, and rejects the deletion of the namespace. After the policy has been
# deleted and recreated, an API server sees no new PVCs until it restarts. The second binding therefore needs no
# parameter: it rejects the deletion of each PVC in the terminating namespace.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  annotations:
    kubernetes.io/description: Keeps the deletion of a namespace from deleting the retained volumes of Highwater.
  name: highwater-retained-volumes
spec:
  # An error must not block the deletion of all other namespaces.
  failurePolicy: Ignore
  paramKind: {apiVersion: v1, kind: PersistentVolumeClaim}
  matchConstraints:
    resourceRules:
    - {apiGroups: [""], apiVersions: [v1], resources: [namespaces], operations: [DELETE]}
    - {apiGroups: [""], apiVersions: [v1], resources: [persistentvolumeclaims], operations: [DELETE]}
  variables:
  - name: ofNamespace
    expression: "request.resource.resource == 'namespaces'"
  - name: claim
    expression: "variables.ofNamespace ? dyn(params).metadata : dyn(oldObject).metadata"
  - name: space
    expression: "variables.ofNamespace ? dyn(oldObject).metadata : dyn(namespaceObject).metadata"
  - name: goesWithNamespace
    expression: "variables.ofNamespace ? !has(variables.space.deletionTimestamp) : has(variables.space.deletionTimestamp)"
  validations:
  - expression: >-
      !variables.goesWithNamespace || has(variables.claim.deletionTimestamp) ||
      variables.claim.?annotations[?'replication.highwater.dev/retention'].orValue('') == 'Delete' ||
      variables.space.?annotations[?'replication.highwater.dev/delete-volumes'].orValue('') == 'true'
    reason: Forbidden
    messageExpression: >-
      'the namespace has retained volumes of ReplicaSet ' + variables.claim.labels['replication.highwater.dev/replicaset'] +
      ', such as PVC ' + variables.claim.name + '; to delete all volumes with the namespace, first run: kubectl annotate namespace ' +
      variables.space.name + ' replication.highwater.dev/delete-volumes=true'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  annotations:
    kubernetes.io/description: Applies the policy to namespaces, with the PVCs of Highwater's nodes.
  name: highwater-retained-volumes
spec:
  policyName: highwater-retained-volumes
  validationActions: [Deny]
  matchResources:
    resourceRules:
    - {apiGroups: [""], apiVersions: [v1], resources: [namespaces], operations: [DELETE]}
  paramRef:
    parameterNotFoundAction: Allow
    selector:
      matchExpressions:
      - {key: replication.highwater.dev/replicaset, operator: Exists}
      - {key: replication.highwater.dev/node-id, operator: Exists}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  annotations:
    kubernetes.io/description: Applies the policy to the PVCs of Highwater's nodes.
  name: highwater-retained-claims
spec:
  policyName: highwater-retained-volumes
  validationActions: [Deny]
  matchResources:
    resourceRules:
    - {apiGroups: [""], apiVersions: [v1], resources: [persistentvolumeclaims], operations: [DELETE]}
    objectSelector:
      matchExpressions:
      - {key: replication.highwater.dev/replicaset, operator: Exists}
      - {key: replication.highwater.dev/node-id, operator: Exists}
---
# Rejects the deletion of a namespace for each ReplicaSet too, so that a running cluster never depends on the watch of PVCs.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  annotations:
    kubernetes.io/description: Keeps the deletion of a namespace from deleting a Highwater ReplicaSet that retains its volumes.
  name: highwater-retained-replicasets
spec:
  failurePolicy: Ignore
  paramKind: {apiVersion: replication.highwater.dev/v1alpha1, kind: ReplicaSet}
  matchConstraints:
    resourceRules:
    - {apiGroups: [""], apiVersions: [v1], resources: [namespaces], operations: [DELETE]}
  matchConditions:
  - name: not-terminating
    expression: "!has(oldObject.metadata.deletionTimestamp)"
  - name: not-confirmed
    expression: "oldObject.metadata.?annotations[?'replication.highwater.dev/delete-volumes'].orValue('') != 'true'"
  validations:
  - expression: >-
      params.spec.storage.?retention.orValue('Retain') == 'Delete' && params.spec.?tieredStorage.?provider.orValue('') != 'Directory'
    reason: Forbidden
    messageExpression: >-
      'ReplicaSet ' + params.metadata.name + ' retains its volumes; to delete all volumes with the namespace, first run: ' +
      'kubectl annotate namespace ' + oldObject.metadata.name + ' replication.highwater.dev/delete-volumes=true'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  annotations:
    kubernetes.io/description: Applies the policy to all ReplicaSets of the namespace.
  name: highwater-retained-replicasets
spec:
  policyName: highwater-retained-replicasets
  validationActions: [Deny]
  paramRef:
    parameterNotFoundAction: Allow
    selector: {}
