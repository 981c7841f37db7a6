apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "highwater.operator" . }}
  namespace: {{ .Release.Namespace }}
  {{- include "highwater.metadata" . | nindent 2 }}
spec:
  replicas: {{ .Values.replicaCount }}
  selector:
    matchLabels:
      {{- include "highwater.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "highwater.selector" . | nindent 8 }}
        {{- with merge (dict) .Values.podLabels .Values.commonLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with merge (dict) .Values.podAnnotations .Values.commonAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: {{ include "highwater.serviceAccount" . }}
      # Only used in full to release the finalizers in a namespace that is being deleted.
      terminationGracePeriodSeconds: 60
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      securityContext:
        {{- toYaml .Values.podSecurityContext | nindent 8 }}
      containers:
      - name: operator
        image: {{ include "highwater.image" . | quote }}
        imagePullPolicy: {{ .Values.image.pullPolicy }}
        command: [/highwater-operator]
        args:
        - --leader-elect
        - --metrics-bind-address={{ if .Values.metrics.port }}:{{ .Values.metrics.port }}{{ else }}0{{ end }}
        - --health-probe-bind-address=:8081
        {{- if ne .Values.logging.level "info" }}
        - --log-level={{ .Values.logging.level }}
        {{- end }}
        {{- if ne (default "auto" .Values.podIDs) "auto" }}
        - --pod-ids={{ .Values.podIDs }}
        {{- end }}
        {{- with .Values.watchNamespaces }}
        - --watch-namespaces={{ join "," . }}
        {{- end }}
        {{- with .Values.extraArgs }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        env:
        - name: HIGHWATER_NODE_IMAGE
          value: {{ default (include "highwater.image" .) .Values.nodeImage | quote }}
        - name: HIGHWATER_OPERATOR_LABELS
          value: app.kubernetes.io/name={{ get (include "highwater.selector" . | fromYaml) "app.kubernetes.io/name" }},app.kubernetes.io/component=operator
        ports:
        {{- if .Values.metrics.port }}
        - name: metrics
          containerPort: {{ .Values.metrics.port }}
        {{- end }}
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
        {{- with .Values.resources }}
        resources:
          {{- toYaml . | nindent 10 }}
        {{- end }}
        securityContext:
          {{- toYaml .Values.securityContext | nindent 10 }}
      {{- with .Values.nodeSelector }}
      nodeSelector:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.affinity }}
      affinity:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.topologySpreadConstraints }}
      topologySpreadConstraints:
        {{- toYaml . | nindent 8 }}
      {{- end }}
