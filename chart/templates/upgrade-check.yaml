{{- /* A rolling update restarts a member even while another is down, which loses the quorum. */}}
{{- $name := include "keelson.name" . }}
{{- /* A revision overrides the check only once, although --reuse-values keeps the value. */}}
{{- $isOverridden := has (toJson .Values.upgradeWhileDown) (list "true" (toString .Release.Revision)) }}
{{- if and .Release.IsUpgrade (not $isOverridden) (lookup "apps/v1" "StatefulSet" .Release.Namespace $name) }}
  {{- $down := list }}
  {{- range until 3 }}
    {{- $member := printf "%s-%d" $name . }}
    {{- $pod := lookup "v1" "Pod" $.Release.Namespace $member }}
    {{- $isReady := false }}
    {{- range dig "status" "conditions" list $pod }}
      {{- if and (eq .type "Ready") (eq .status "True") }}{{ $isReady = true }}{{ end }}
    {{- end }}
    {{- if or (not $isReady) (dig "metadata" "deletionTimestamp" "" $pod) }}{{ $down = append $down $member }}{{ end }}
  {{- end }}
  {{- if $down }}
    {{- fail (printf "not ready: %s. An upgrade could restart another member and lose the quorum. Wait until all three are ready, or pass --set upgradeWhileDown=%d" (join ", " $down) .Release.Revision) }}
  {{- end }}
{{- end }}
