# Keeps a rollback of the operator from opening a cluster. Release 0.4.0 applies TLS, logins and ACLs only where a spec
# requests them. It tries each new pod in a dry run, so it leaves the running nodes alone and reports this message.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  annotations:
    kubernetes.io/description: Keeps an earlier Highwater operator from restarting a secured cluster as an open one.
  name: highwater-secure-defaults
spec:
  # An error must not keep a node from starting.
  failurePolicy: Ignore
  paramKind: {apiVersion: v1, kind: PersistentVolumeClaim}
  matchConstraints:
    resourceRules:
    - {apiGroups: [""], apiVersions: [v1], resources: [pods], operations: [CREATE]}
  matchConditions:
  - name: from-an-earlier-operator
    expression: "!object.metadata.?annotations[?'replication.highwater.dev/secure-defaults'].hasValue()"
  validations:
  - expression: "!object.spec.?volumes.orValue([]).exists(v, v.?persistentVolumeClaim.claimName.orValue('') == params.metadata.name)"
    reason: Forbidden
    messageExpression: >-
      'this operator would open ReplicaSet ' + params.metadata.labels['replication.highwater.dev/replicaset'] +
      ', which relies on the defaults of a later release; upgrade the operator again, and see Rollback in docs/upgrading.md'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  annotations:
    kubernetes.io/description: Applies the policy to the pods and PVCs of Highwater's nodes.
  name: highwater-secure-defaults
spec:
  policyName: highwater-secure-defaults
  validationActions: [Deny]
  matchResources:
    objectSelector:
      matchExpressions:
      - {key: replication.highwater.dev/replicaset, operator: Exists}
      - {key: replication.highwater.dev/node-id, operator: Exists}
  paramRef:
    parameterNotFoundAction: Allow
    selector:
      matchLabels: {replication.highwater.dev/secure-defaults: "true"}
