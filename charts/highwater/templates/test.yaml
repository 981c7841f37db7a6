{{- /* helm test. The pod is kept until the next test, so that --logs can read it. */ -}}
{{- $group := list "replication.highwater.dev" }}
{{- $rules := list (dict "apiGroups" $group "resources" (list "partitions") "verbs" (list "get" "create" "delete")) (dict "apiGroups" $group "resources" (list "hwreplicasets") "verbs" (list "get")) }}
{{- $args := list "test" (printf "--namespace=%s" (include "highwater.clusterNamespace" .)) (printf "--replicaset=%s" (include "highwater.replicaSet" .)) }}
{{- $hook := dict "root" . "component" "test" "events" "test" }}
{{- with include "highwater.replicaSet" . }}
{{- /* On a listener with authentication, the test connects as a temporary User and reads only that User's Secret. */}}
{{- $user := list "highwater-helm-test" }}
{{- $rules = concat $rules (list
  (dict "apiGroups" $group "resources" (list "hwusers") "verbs" (list "create"))
  (dict "apiGroups" $group "resources" (list "hwusers") "resourceNames" $user "verbs" (list "get" "delete"))
  (dict "apiGroups" (list "") "resources" (list "secrets") "resourceNames" $user "verbs" (list "get"))
  (dict "apiGroups" (list "") "resources" (list "configmaps") "resourceNames" (list (printf "%s-ca" .)) "verbs" (list "get"))) }}
{{- $args = concat $args (list (printf "--service-account=%s" (include "highwater.hook.serviceAccount" $hook)) (printf "--service-account-namespace=%s" $.Release.Namespace)) }}
{{- $_ := set $hook "audience" (printf "highwater://%s/%s" (include "highwater.clusterNamespace" $) .) }}
{{- end }}
{{- $hook = merge $hook (dict "rules" $rules "args" $args) }}
{{- include "highwater.hook.rbac" $hook }}
---
apiVersion: v1
kind: Pod
metadata:
  {{- include "highwater.hook.metadata" (merge (dict "namespace" .Release.Namespace "weight" "0" "deletePolicy" "before-hook-creation") $hook) | nindent 2 }}
spec:
  {{- include "highwater.hook.podSpec" $hook | nindent 2 }}
