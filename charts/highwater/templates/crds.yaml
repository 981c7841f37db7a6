{{- /* Here and not in crds/, so that an upgrade of the release upgrades them. The files are copies of config/prerequisites. */ -}}
{{- define "highwater.keep" }}
metadata:
  annotations:
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
{{ end }}
{{- if .Values.crds.enabled }}
{{- range $path, $_ := .Files.Glob "files/{crds,policy}/*.yaml" }}
{{- $crd := $.Files.Get $path }}
{{- if $.Values.crds.keep }}
{{- $crd = $crd | replace "\nmetadata:\n  annotations:\n" (include "highwater.keep" $) }}
{{- end }}
---
{{ $crd }}
{{- end }}
{{- end }}
