# Keeps a rollback of the operator from opening a cluster. Release 0.4.0 applies TLS, logins and ACLs only where a spec
# requests them. It tries each new pod in a dry run, so it leaves the running nodes alone and reports this message.
# It also ignores spec.removedBrokers, so the policy keeps it from removing the brokers with the highest IDs.
#
# The parameter is a custom resource, because an API server does not resume its watch of a built-in kind after the
# policy has been deleted and recreated.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  annotations:
    kubernetes.io/description: Keeps an earlier Highwater operator from restarting a secured cluster as an open one.
  name: highwater-secure-defaults
spec:
  # An error must not keep a node from starting.
  failurePolicy: Ignore
  paramKind: {apiVersion: replication.highwater.dev/v1alpha1, kind: ReplicaSet}
  matchConstraints:
    resourceRules:
    - {apiGroups: [""], apiVersions: [v1], resources: [pods], operations: [CREATE]}
    - {apiGroups: [""], apiVersions: [v1], resources: [persistentvolumeclaims], operations: [UPDATE]}
    - {apiGroups: [replication.highwater.dev], apiVersions: ["*"], resources: [hwreplicasets, hwreplicasets/status], operations: [UPDATE]}
  variables:
  - name: set
    expression: "object.metadata.?labels[?'replication.highwater.dev/replicaset'].orValue(object.metadata.name)"
  - name: mark
    expression: "object.metadata.?labels[?'replication.highwater.dev/secure-defaults'].orValue('')"
  validations:
  - expression: >-
      request.resource.resource != 'pods' || variables.set != params.metadata.name ||
      object.metadata.?annotations[?'replication.highwater.dev/secure-defaults'].hasValue()
    reason: Forbidden
    messageExpression: >-
      'this operator would open ReplicaSet ' + variables.set +
      ' or change its brokers, because it relies on a later release; upgrade the operator again, and see Rollback in docs/upgrading.md'
  # An operator that adopts a PVC changes its replicaset-uid. Only a later one changes the mark with it.
  - expression: >-
      request.resource.resource != 'persistentvolumeclaims' || variables.mark == '' ||
      object.metadata.labels['replication.highwater.dev/replicaset-uid'] in
      [dyn(variables.mark), oldObject.metadata.labels['replication.highwater.dev/replicaset-uid']]
    reason: Forbidden
    messageExpression: >-
      'this operator would open the volumes of ReplicaSet ' + variables.set +
      ', which rely on the defaults of a later release; upgrade the operator again, and see Rollback in docs/upgrading.md'
  # 0.4.0 erases status.clientAccess, and would not put back a mark that kubectl replace removes.
  - expression: >-
      request.resource.resource != 'hwreplicasets' || variables.mark != '' || dyn(oldObject).?status.?clientAccess.hasValue() ||
      !dyn(oldObject).?status.?conditions.hasValue()
    reason: Forbidden
    message: >-
      the label replication.highwater.dev/secure-defaults keeps this operator from opening the ReplicaSet; use kubectl apply, which keeps it
  # 0.4.0 reassigns nothing until the status marks a broker as being removed.
  - expression: >-
      request.?subResource.orValue('') != 'status' || dyn(object).?status.?clientAccess.hasValue() ||
      !dyn(object).?status.?nodes.orValue([]).exists(node, node.?removing.orValue(false))
    reason: Forbidden
    messageExpression: >-
      'this operator could remove the wrong broker of ReplicaSet ' + variables.set +
      ', which relies on a later release; upgrade the operator again, and see Rollback in docs/upgrading.md'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  annotations:
    kubernetes.io/description: Applies the policy to the pods of Highwater's nodes.
  name: highwater-secure-defaults
spec:
  policyName: highwater-secure-defaults
  validationActions: [Deny]
  matchResources:
    resourceRules:
    - {apiGroups: [""], apiVersions: [v1], resources: [pods], operations: [CREATE]}
    objectSelector:
      matchExpressions:
      - {key: replication.highwater.dev/replicaset, operator: Exists}
      - {key: replication.highwater.dev/node-id, operator: Exists}
  paramRef:
    parameterNotFoundAction: Allow
    selector:
      matchExpressions:
      - {key: replication.highwater.dev/secure-defaults, operator: Exists}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  annotations:
    kubernetes.io/description: Applies the policy to the ReplicaSets and PVCs that rely on the secure defaults.
  name: highwater-secure-defaults-marks
spec:
  policyName: highwater-secure-defaults
  validationActions: [Deny]
  matchResources:
    resourceRules:
    - {apiGroups: ["*"], apiVersions: ["*"], resources: [persistentvolumeclaims, hwreplicasets, hwreplicasets/status], operations: [UPDATE]}
    objectSelector:
      matchExpressions:
      - {key: replication.highwater.dev/secure-defaults, operator: Exists}
