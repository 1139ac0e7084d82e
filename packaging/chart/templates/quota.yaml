{{- if and (eq (include "ringpull.distribution" .) "gke") (ne .Release.Namespace "kube-system") (hasPrefix "system-" (toString .Values.priorityClassName)) }}
# GKE creates Pods of the system's priority classes only in a namespace that has a quota for them.
apiVersion: v1
kind: ResourceQuota
metadata:
  name: {{ include "ringpull.name" . }}-priority
  namespace: {{ .Release.Namespace }}
  labels: {{- include "ringpull.labels" . | nindent 4 }}
spec:
  hard: {pods: 1M}
  scopeSelector:
    matchExpressions:
      - {scopeName: PriorityClass, operator: In, values: [{{ .Values.priorityClassName }}]}
{{- end }}
