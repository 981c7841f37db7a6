{{- /* Here and not in crds/, so that an upgrade of the release upgrades them. The files are copies of config/prerequisites. */ -}}
{{- if .Values.crds.enabled }}
{{- range $path, $_ := .Files.Glob "files/{crds,policy}/*.yaml" }}
{{- $crd := $.Files.Get $path }}
{{- if $.Values.crds.keep }}
{{- $crd = $crd | replace "\nmetadata:\n  annotations:\n" "\nmetadata:\n  annotations:\n    helm.sh/resource-policy: keep\n" }}
{{- end }}
---
{{ $crd }}
{{- end }}
{{- end }}
