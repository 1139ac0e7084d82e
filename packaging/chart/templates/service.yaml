# A headless service. Its name resolves to all nodes, and is the ring's seed.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "ringpull.name" . }}
  labels: {{- include "ringpull.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "ringpull.selector" . | nindent 4 }}
  ports:
    - {name: control, port: {{ .Values.config.peer.control_port }}}
    - {name: data, port: {{ .Values.config.peer.data_port }}}
    - {name: metrics, port: {{ .Values.config.metrics.port }}}
