{{- define "keelson.name" -}}
{{ .Values.fullnameOverride | default (printf "%s-%s" .Release.Name .Chart.Name) }}
{{- end }}

{{- /* The claims inherit these labels. With app.kubernetes.io/instance, Argo CD could prune them. */}}
{{- define "keelson.labels" -}}
{ app.kubernetes.io/name: keelson, keelson-cluster: {{ include "keelson.name" . | quote }} }
{{- end }}

{{- /* A member's host name is its Pod's name in this domain. */}}
{{- define "keelson.domain" -}}
{{ include "keelson.name" . }}-headless.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}
