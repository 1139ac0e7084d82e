{{- if not .Values.secret.existing }}
{{- $name := include "ringpull.name" . }}
{{- $present := lookup "v1" "Secret" .Release.Namespace $name }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "ringpull.labels" . | nindent 4 }}
type: Opaque
data:
  secret: {{ dig "data" "secret" "" $present | default (randAlphaNum 64 | sha256sum | b64enc) }}
{{- end }}
