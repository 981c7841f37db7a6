# Lets a Cluster Autoscaler whose flags cannot be set, as on AKS, drain Highwater's pods. See docs/pods.md.
# Give it the name and the namespace of your ReplicaSet. It creates no pods.
#
# The autoscaler's ReplicaCount rule compares only the kind of a pod's owner, looks for an apps/v1 ReplicaSet of that name, and
# blocks with ControllerNotFound. The safe-to-evict annotation is checked after that rule and before the PodDisruptionBudget, so
# it does not lift the block, and would make the autoscaler choose nodes that it cannot drain.
apiVersion: apps/v1
kind: ReplicaSet
metadata:
  name: logs
spec:
  replicas: 0
  selector:
    matchLabels: {app.kubernetes.io/name: highwater-placeholder}
  template:
    metadata:
      labels: {app.kubernetes.io/name: highwater-placeholder}
    spec:
      containers:
      - name: unused
        image: registry.k8s.io/pause:3.10
