# Lets a Cluster Autoscaler whose flags cannot be set, as on AKS, drain Highwater's pods. See docs/platforms.md.
# Give it the name and the namespace of your ReplicaSet. It creates no pods.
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
