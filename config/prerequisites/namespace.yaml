apiVersion: v1
kind: Namespace
metadata:
  name: highwater-system
  labels:
    app.kubernetes.io/name: highwater
    pod-security.kubernetes.io/enforce: restricted
