{{- define "keelson.name" -}}
{{ .Values.fullnameOverride | default (printf "%s-%s" .Release.Name .Chart.Name) }}
{{- end }}

{{- define "keelson.labels" -}}
{ app.kubernetes.io/name: keelson, app.kubernetes.io/instance: {{ include "keelson.name" . | quote }} }
{{- end }}

{{- /* A member's host name is its Pod's name in this domain. */}}
{{- define "keelson.domain" -}}
{{ include "keelson.name" . }}-headless.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}
