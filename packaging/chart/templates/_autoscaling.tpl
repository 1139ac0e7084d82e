{{- define "ringpull.startupTaint" -}}
{{- (.Values.startupTaint).key | default "startup-taint.cluster-autoscaler.kubernetes.io/ringpull" }}
{{- end }}

{{/* A list with the toleration of the startup taint, or an empty one. */}}
{{- define "ringpull.startupToleration" -}}
{{- if (.Values.startupTaint).enabled }}[{key: {{ include "ringpull.startupTaint" . | quote }}, operator: Exists}]{{ else }}[]{{ end }}
{{- end }}

{{/* Gives a service account a role. The argument is a list: the context, the role's kind and name, and the account's name. */}}
{{- define "ringpull.binding" -}}
{{- $root := index . 0 }}
{{- $kind := index . 1 -}}
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}Binding
metadata:
  name: {{ index . 2 }}
  {{- if eq $kind "Role" }}
  namespace: {{ $root.Release.Namespace }}
  {{- end }}
  labels: {{- include "ringpull.labels" $root | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: {{ $kind }}, name: {{ index . 2 }}}
subjects:
  - {kind: ServiceAccount, name: {{ index . 3 }}, namespace: {{ $root.Release.Namespace | quote }}}
{{- end }}

{{/* The service account's token, which only the daemon's container mounts. */}}
{{- define "ringpull.accountVolume" -}}
name: account
projected:
  sources:
    - serviceAccountToken: {path: token}
    - configMap: {name: kube-root-ca.crt, items: [{key: ca.crt, path: ca.crt}]}
{{- end }}
