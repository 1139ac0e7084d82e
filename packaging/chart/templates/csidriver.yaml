{{- if and (.Values.csi).enabled (not (.Values.csi).existingDriver) }}
{{- /* The API server refuses to change the modes of an existing object, so each mode has a driver name of its own. */}}
{{- $modes := dict "ringpull" "Ephemeral" }}
{{- if .Values.csi.persistentVolumes }}{{ $_ := set $modes "ringpull-pv" "Persistent" }}{{ end }}
{{- range $driver, $mode := $modes }}
---
apiVersion: storage.k8s.io/v1
kind: CSIDriver
metadata:
  name: {{ $driver }}
  labels: {{- include "ringpull.labels" $ | nindent 4 }}
spec:
  attachRequired: false
  # The driver needs the Pod's namespace for csi.allow.
  podInfoOnMount: true
  volumeLifecycleModes: [{{ $mode }}]
  # The files belong to the store, and all Pods share them.
  fsGroupPolicy: None
  {{- with include "ringpull.tokenRequests" $ }}
  tokenRequests: {{- trim . | nindent 4 }}
  {{- end }}
{{- end }}
{{- end }}
