{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "ringpull.name" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "ringpull.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "ringpull.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        {{- range required "networkPolicy.nodes: name the networks of the nodes, such as 10.0.0.0/16" .Values.networkPolicy.nodes }}
        - {ipBlock: {cidr: {{ . }}}}
        {{- end }}
      ports:
        - {port: {{ .Values.config.peer.control_port }}}
        - {port: {{ .Values.config.peer.data_port }}}
    {{- with .Values.config.hub }}
    {{- if .networks }}
    - from:
        {{- range .networks }}
        - {ipBlock: {cidr: {{ . }}}}
        {{- end }}
      ports:
        - {port: {{ .port }}}
    {{- end }}
    {{- end }}
    - ports:
        - {port: {{ .Values.config.metrics.port }}}
{{- end }}
