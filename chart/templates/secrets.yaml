{{- $name := include "keelson.name" . }}
{{- $wanted := dict
  "root" (and .Values.auth.enabled (not .Values.auth.existingSecret))
  "server" (and .Values.tls.enabled (not .Values.tls.serverSecret))
  "peer" (not .Values.tls.peerSecret) }}
{{- range $use, $isWanted := $wanted }}
{{- if $isWanted }}
{{- $secret := printf "%s-%s" $name $use }}
{{- $existing := lookup "v1" "Secret" $.Release.Namespace $secret }}
{{- $authority := dig "data" "ca.crt" "" $existing | b64dec }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $secret }}
  labels: {{ include "keelson.labels" $ }}
  # The volumes outlive the release, and their data needs the same password.
  annotations: { helm.sh/resource-policy: keep }
{{- if eq $use "root" }}
# Under helm template, lookup finds nothing. A new password must not replace the store's only copy.
immutable: true
{{- end }}
data:
  {{- if $existing }}
  {{- toYaml $existing.data | nindent 2 }}
  {{- else if eq $use "root" }}
  {{ quote $.Values.auth.passwordKey }}: {{ randAlphaNum 32 | b64enc }}
  {{- else }}
  {{- $hosts := list }}
  {{- range until 3 }}{{ $hosts = append $hosts (printf "%s-%d.%s" $name . (include "keelson.domain" $)) }}{{ end }}
  {{- if eq $use "server" }}
  {{- $service := printf "%s.%s" $name $.Release.Namespace }}
  {{- $hosts = concat $hosts (list "localhost" $name $service (print $service ".svc") (print $service ".svc." $.Values.clusterDomain)) }}
  {{- end }}
  {{- /* Each side has its own CA, whose key is dropped, so no other certificate can be a peer's. */}}
  {{- $ca := genCA (print $secret "-ca") 3650 }}
  {{- $pair := genSignedCert $secret nil $hosts 3650 $ca }}
  {{- $authority = $ca.Cert }}
  ca.crt: {{ b64enc $ca.Cert }}
  tls.crt: {{ b64enc $pair.Cert }}
  tls.key: {{ b64enc $pair.Key }}
  {{- end }}
{{- if eq $use "server" }}
---
# For clients, which must not get the server's key.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-ca
  labels: {{ include "keelson.labels" $ }}
data:
  ca.crt: {{ quote $authority }}
{{- end }}
{{- end }}
{{- end }}
