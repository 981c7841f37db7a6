# Rejects the deletion of a namespace that has PVCs of a ReplicaSet with the storage retention Retain. The API server
# evaluates this for each PVC in the namespace, so it also holds without the operator and after the ReplicaSet is gone.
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
  matchConditions:
  - name: not-terminating
    expression: "!has(oldObject.metadata.deletionTimestamp)"
  - name: not-confirmed
    expression: "oldObject.metadata.?annotations[?'replication.highwater.dev/delete-volumes'].orValue('') != 'true'"
  validations:
  - expression: >-
      has(params.metadata.deletionTimestamp) ||
      params.metadata.?annotations[?'replication.highwater.dev/retention'].orValue('') == 'Delete'
    reason: Forbidden
    messageExpression: >-
      'the namespace has retained volumes of ReplicaSet ' + params.metadata.labels['replication.highwater.dev/replicaset'] +
      ', such as PVC ' + params.metadata.name + '; to delete all volumes with the namespace, first run: kubectl annotate namespace ' +
      oldObject.metadata.name + ' replication.highwater.dev/delete-volumes=true'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  annotations:
    kubernetes.io/description: Applies the policy to the PVCs of Highwater's nodes.
  name: highwater-retained-volumes
spec:
  policyName: highwater-retained-volumes
  validationActions: [Deny]
  paramRef:
    parameterNotFoundAction: Allow
    selector:
      matchExpressions:
      - {key: replication.highwater.dev/replicaset, operator: Exists}
      - {key: replication.highwater.dev/node-id, operator: Exists}
---
# The same for each ReplicaSet. After the policy above has been deleted and recreated, an API server sees no new PVCs
# until it restarts, because it does not restart its watch of a built-in parameter kind.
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
  - expression: "params.spec.storage.?retention.orValue('Retain') == 'Delete'"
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
