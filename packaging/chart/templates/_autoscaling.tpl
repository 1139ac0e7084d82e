{{- define "ringpull.startupTaint" -}}
{{- (.Values.startupTaint).key | default "startup-taint.cluster-autoscaler.kubernetes.io/ringpull" }}
{{- end }}

{{/* A list with the toleration of the startup taint, or an empty one. */}}
{{- define "ringpull.startupToleration" -}}
{{- if (.Values.startupTaint).enabled }}[{key: {{ include "ringpull.startupTaint" . | quote }}, operator: Exists}]{{ else }}[]{{ end }}
{{- end }}

{{/* The DaemonSet's tolerations. An update deletes the Pod of a marked node, so the next Pod must tolerate the mark. */}}
{{- define "ringpull.tolerations" -}}
{{- $marks := list "ToBeDeletedByClusterAutoscaler" }}
{{- /* Without the holder, only a Pod that does not tolerate Karpenter's taint makes it wait for a handover. */}}
{{- if or (.Values.drain).karpenter (not (or (.Values.drain).enabled (.Values.drain).onCordon)) }}
{{- $marks = concat $marks (list "karpenter.sh/disrupted" "karpenter.sh/disruption") }}
{{- end }}
{{- $all := concat (.Values.tolerations | default list) (include "ringpull.startupToleration" . | fromYamlArray) }}
{{- if not (has (dict "operator" "Exists") $all) }}
{{- range $marks }}{{ $all = append $all (dict "key" . "operator" "Exists" "effect" "NoSchedule") }}{{ end }}
{{- end }}
{{- toYaml $all }}
{{- end }}

{{/* The directory of the daemon's sockets. It is on the host if the holder's Pod needs it too. */}}
{{- define "ringpull.runVolume" -}}
{{- if (.Values.drain).karpenter -}}
{name: run, hostPath: {path: /run/ringpull-{{ .Release.Namespace }}-{{ .Release.Name }}, type: DirectoryOrCreate}}
{{- else -}}
{name: run, emptyDir: {}}
{{- end }}
{{- end }}

{{/* Gives a service account a role. The argument is a list: the context, the role's kind and name, the account's name, and optionally the role's namespace. */}}
{{- define "ringpull.binding" -}}
{{- $root := index . 0 }}
{{- $kind := index . 1 -}}
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}Binding
metadata:
  name: {{ index . 2 }}
  {{- if eq $kind "Role" }}
  namespace: {{ slice . 4 | first | default $root.Release.Namespace }}
  {{- end }}
  labels: {{- include "ringpull.labels" $root | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: {{ $kind }}, name: {{ index . 2 }}}
subjects:
  - {kind: ServiceAccount, name: {{ index . 3 }}, namespace: {{ $root.Release.Namespace | quote }}}
{{- end }}

{{/* Not empty if the daemon watches its Node. */}}
{{- define "ringpull.watchesNode" -}}
{{- if or (.Values.drain).onCordon .Values.labelsFromNode }}true{{ end }}
{{- end }}

{{/* Not empty if the daemon uses the Kubernetes API. */}}
{{- define "ringpull.usesApi" -}}
{{- if or (include "ringpull.watchesNode" .) .Values.events }}true{{ end }}
{{- end }}

{{/* The name of the daemon's service account, or empty if it needs none. */}}
{{- define "ringpull.account" -}}
{{- if (.Values.serviceAccount).name }}{{ .Values.serviceAccount.name }}
{{- else if or (include "ringpull.usesApi" .) (include "ringpull.identitySources" .) (.Values.serviceAccount).annotations }}{{ include "ringpull.name" . }}
{{- end }}
{{- end }}

{{/* The service account's token, which only the daemon's container mounts. */}}
{{- define "ringpull.accountVolume" -}}
name: account
projected:
  sources:
    - serviceAccountToken: {path: token}
    - configMap: {name: kube-root-ca.crt, items: [{key: ca.crt, path: ca.crt}]}
{{- end }}
