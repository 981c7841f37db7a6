apiVersion: apps/v1
kind: Deployment
metadata:
  name: highwater-operator
  namespace: highwater-system
  labels:
    app.kubernetes.io/name: highwater
    app.kubernetes.io/component: operator
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: highwater
      app.kubernetes.io/component: operator
  template:
    metadata:
      labels:
        app.kubernetes.io/name: highwater
        app.kubernetes.io/component: operator
    spec:
      serviceAccountName: highwater-operator
      # Only used in full to release the finalizers in a namespace that is being deleted.
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      containers:
      - name: operator
        image: highwater:latest
        imagePullPolicy: IfNotPresent
        command: [/highwater-operator]
        args:
        - --leader-elect
        - --metrics-bind-address=:8080
        - --health-probe-bind-address=:8081
        env:
        # The default node image. The kustomization sets it to the operator's image.
        - name: HIGHWATER_NODE_IMAGE
          value: highwater:latest
        # The labels by which the NetworkPolicies of ReplicaSets admit this pod.
        - name: HIGHWATER_OPERATOR_LABELS
          value: app.kubernetes.io/name=highwater,app.kubernetes.io/component=operator
        ports:
        - name: metrics
          containerPort: 8080
        - name: health
          containerPort: 8081
        livenessProbe:
          httpGet:
            path: /healthz
            port: health
          periodSeconds: 10
        readinessProbe:
          httpGet:
            path: /readyz
            port: health
          periodSeconds: 5
        resources:
          requests:
            cpu: 50m
            memory: 64Mi
          limits:
            memory: 256Mi
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop: [ALL]
