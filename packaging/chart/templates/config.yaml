apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "ringpull.name" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "ringpull.labels" . | nindent 4 }}
data:
  {{- with .Values.ca }}
  ca.crt: {{ toJson . }}
  {{- end }}
  ringpull.toml: |
    {{- range $table, $keys := include "ringpull.config" . | fromYaml }}
    {{- $several := kindIs "slice" $keys }}
    {{- range $each := $several | ternary $keys (list $keys) }}
    {{ $several | ternary (printf "[[%s]]" $table) (printf "[%s]" $table) }}
    {{- range $key, $value := $each }}
    {{- if and (kindIs "slice" $value) $value (kindIs "map" (first $value)) }}
    {{ $key }} = [
      {{- range $row := $value }}
      { {{ range $i, $name := keys $row | sortAlpha }}{{ if $i }}, {{ end }}{{ $name }} = {{ get $row $name | toRawJson }}{{ end }} },
      {{- end }}
    ]
    {{- else }}
    {{ $key }} = {{ toRawJson $value }}
    {{- end }}
    {{- end }}
    {{- end }}
    {{- end }}
