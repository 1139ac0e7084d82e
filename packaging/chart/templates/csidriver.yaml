{{- if (.Values.csi).enabled }}
apiVersion: storage.k8s.io/v1
kind: CSIDriver
metadata:
  name: ringpull
  labels: {{- include "ringpull.labels" . | nindent 4 }}
spec:
  attachRequired: false
  # The driver needs the Pod's namespace for csi.allow.
  podInfoOnMount: true
  volumeLifecycleModes: [Ephemeral]
  # The files belong to the store, and all Pods share them.
  fsGroupPolicy: None
{{- end }}
