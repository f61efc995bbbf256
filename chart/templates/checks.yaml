{{- /* Rejects what values.schema.json cannot check, or cannot explain. */}}
{{- $name := include "keelson.name" . }}
{{- $tls := .Values.tls }}
{{- if not .Values.image }}
  {{- fail "image is required: build keelson's Dockerfile, push it, and pass --set image=REPOSITORY:TAG" }}
{{- else if not (regexMatch "^[a-z]([-a-z0-9]{0,50}[a-z0-9])?$" $name) }}
  {{- fail (printf "the name %q must be a DNS label of up to 52 characters that starts with a letter: set fullnameOverride" $name) }}
{{- else if not (include "keelson.isInterval" .Values.backup.interval) }}
  {{- fail (printf "backup.interval must be a duration such as 30m, 6h or 1d, from 1s to 365d, got %q" .Values.backup.interval) }}
{{- else if and (or $tls.clientCertAuth $tls.serverSecret) (not (and $tls.enabled $tls.serverSecret)) }}
  {{- fail "tls.clientCertAuth requires tls.serverSecret, which requires tls.enabled" }}
{{- else if and $tls.serverSecret (eq $tls.serverSecret ($tls.peerSecret | default (print $name "-peer"))) }}
  {{- fail "tls.serverSecret and tls.peerSecret must differ: a peer's certificate gives access to all data" }}
{{- else if and .Values.auth.existingSecret (not .Values.auth.enabled) }}
  {{- fail "auth.existingSecret requires auth.enabled" }}
{{- end }}
{{- range $flag, $value := .Values.settings }}
  {{- if regexMatch "^(name|data-dir|self-heal|force-new-cluster|client-cert-auth|peer-cert-allowed-cn|peer-client-cert-auth|initial-cluster|initial-cluster-token|backup-.*|.*-(urls|file))$" $flag }}
    {{- fail (printf "settings.%s is not allowed: the chart manages the members, their URLs and their files" $flag) }}
  {{- end }}
{{- end }}
