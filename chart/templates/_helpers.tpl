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

{{- /*
Writes .value as JSON in which numbers and booleans are text, as Kubernetes needs them in labels and
annotations. Only the fields in .numbers stay numbers. .path names the value in an error.
*/}}
{{- define "keelson.asText" -}}
{{- $path := .path }}
{{- $numbers := .numbers | default list }}
{{- if kindIs "map" .value -}}
  { {{- range $i, $key := keys .value | sortAlpha }}
    {{- $item := get $.value $key }}
    {{- if $i }},{{ end }}{{ toJson $key }}:
    {{- if has $key $numbers }}{{ toJson $item }}
    {{- else }}{{ include "keelson.asText" (dict "value" $item "path" (print $path "." $key) "numbers" (ternary list $numbers (eq $key "matchLabels"))) }}
    {{- end }}
  {{- end -}} }
{{- else if kindIs "slice" .value -}}
  [ {{- range $i, $item := .value }}
    {{- if $i }},{{ end }}{{ include "keelson.asText" (dict "value" $item "path" $path "numbers" $numbers) }}
  {{- end -}} ]
{{- else if or (kindIs "string" .value) (kindIs "invalid" .value) }}
  {{- toJson .value }}
{{- else if contains "." (toJson .value) }}
  {{- fail (printf "%s must be in quotes: as a number, 1.10 would become 1.1" $path) }}
{{- else }}
  {{- toJson .value | quote }}
{{- end }}
{{- end }}

{{- /* Is empty unless keelson takes the text as an interval: Go's syntax with days, from 1s to 365d. */}}
{{- define "keelson.isInterval" -}}
{{- $text := regexReplaceAll "([0-9]) (\\pL)" (trim .) "${1}${2}" }}
{{- $text = regexReplaceAll "(\\pL) ([0-9])" $text "${1}${2}" }}
{{- $term := "([0-9]+[.]?[0-9]*|[.][0-9]+)([nuµμm]?s|m|h)|[0-9]+([.][0-9]+)?d" }}
{{- $unitMs := dict "ns" 1e-6 "us" 1e-3 "µs" 1e-3 "μs" 1e-3 "ms" 1 "s" 1e3 "m" 6e4 "h" 36e5 "d" 864e5 }}
{{- $ms := 0.0 }}
{{- range regexFindAll $term $text -1 }}
  {{- $ms = addf $ms (mulf (regexFind "[0-9.]+" .) (get $unitMs (regexFind "\\pL+" .))) }}
{{- end }}
{{- if and (regexMatch (printf "^[+]?(%s)+$" $term) $text) (ge $ms 1e3) (le $ms (mulf 365 864e5)) }}true{{ end }}
{{- end }}
