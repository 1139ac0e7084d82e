{{/* The CSI driver. It uses neither the ring's secret nor the node's credentials. */}}
{{- define "ringpull.csiContainer" -}}
{{- $kubelet := include "ringpull.kubeletDir" . -}}
name: csi
{{ include "ringpull.image" . }}
args:
  - csi
  - --kubelet-dir={{ $kubelet }}
  {{- range $namespace, $patterns := .Values.csi.allow }}
  {{- range $patterns }}
  {{- if regexMatch "^(az|azure|abfss?)://[^@/]*(/|$)" . }}
  {{- fail (printf "%s in csi.allow names no storage account: write az://CONTAINER@ACCOUNT.blob.core.windows.net/PATH" .) }}
  {{- end }}
  - {{ printf "--allow=%s=%s" $namespace . | quote }}
  {{- end }}
  {{- end }}
  {{- range $namespace, $size := .Values.csi.limits }}
  - {{ printf "--limit=%s=%s" $namespace $size | quote }}
  {{- end }}
  {{- range $namespace, $patterns := .Values.csi.publish }}
  {{- range $patterns }}
  - {{ printf "--publish=%s=%s" $namespace . | quote }}
  {{- end }}
  {{- end }}
  {{- range $namespace, $limits := .Values.csi.publishLimits }}
  {{- range $key, $value := $limits }}
  - {{ printf "--publish-limit=%s.%s=%v" $namespace $key $value | quote }}
  {{- end }}
  {{- end }}
  {{- with include "ringpull.identityArgs" . }}{{ trim . | nindent 2 }}{{ end }}
# The probe does not involve the daemon, which has its own. On busy cores, the driver can take minutes to start.
livenessProbe:
  exec: {command: [/usr/bin/ringpull, csi, --probe, --kubelet-dir={{ $kubelet }}]}
  initialDelaySeconds: 300
  periodSeconds: 60
  timeoutSeconds: 50
  failureThreshold: 3
env:
  - {name: RINGPULL_NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
  {{- if .Values.ca }}
  - {name: SSL_CERT_DIR, value: /etc/ringpull/added-ca}
  {{- end }}
  {{- range .Values.env }}
  {{- if has (upper .name) (list "HTTP_PROXY" "HTTPS_PROXY" "NO_PROXY" "TZ") }}
  - {{ toJson . }}
  {{- end }}
  {{- end }}
resources: {{- toYaml (.Values.csi.resources | default dict) | nindent 2 }}
# Kubernetes lets only a privileged container create mounts that other Pods see.
securityContext: {privileged: true, runAsUser: 0, readOnlyRootFilesystem: true}
volumeMounts:
  - {name: state, mountPath: /var/lib/ringpull}
  - {name: run, mountPath: /run/ringpull}
  - {name: csi-tmp, mountPath: /tmp}
  - {name: csi-requests, mountPath: /run/ringpull-csi{{ if .Values.csi.publish }}, mountPropagation: Bidirectional{{ end }}}
  - {name: kubelet-pods, mountPath: {{ $kubelet }}/pods, mountPropagation: Bidirectional}
  - {name: kubelet-plugins, mountPath: {{ $kubelet }}/plugins_registry}
  {{- if .Values.ca }}
  - {name: added-ca, mountPath: /etc/ringpull/added-ca, readOnly: true}
  {{- end }}
{{- end }}

{{/* The root helper, which gives the daemon access to containerd's content store. */}}
{{- define "ringpull.helperContainer" -}}
{{- $containerd := include "ringpull.containerdPaths" . | fromYaml -}}
name: helper
{{ include "ringpull.image" . }}
args: [helper, --user=root, --containerd=/run/containerd/{{ base $containerd.socket }}]
resources: {{- toYaml (.Values.containerd.resources | default dict) | nindent 2 }}
securityContext:
  runAsUser: 0
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  seccompProfile: {type: RuntimeDefault}
  capabilities: {drop: [ALL]}
volumeMounts:
  - {name: helper-run, mountPath: /run/ringpull-helper}
  - {name: helper-tmp, mountPath: /tmp}
  # The directory, because containerd creates a new socket when it restarts. The directory also has the root file systems of
  # containers, which stay mounted here unless their unmounts are propagated.
  - {name: containerd-run, mountPath: /run/containerd, readOnly: true, mountPropagation: HostToContainer}
  - {name: containerd-content, mountPath: /var/lib/containerd/io.containerd.content.v1.content, readOnly: true}
{{- end }}

{{/* The securityContext of a container without capabilities. The argument is its user. */}}
{{- define "ringpull.confined" -}}
runAsNonRoot: {{ ne . 0 }}
runAsUser: {{ . }}
runAsGroup: {{ . }}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
seccompProfile: {type: RuntimeDefault}
capabilities: {drop: [ALL]}
{{- end }}

{{/* Rules that exclude virtual Nodes. A DaemonSet's Pod never starts there, counts as unavailable, and so stops every update. */}}
{{- define "ringpull.realNodes" -}}
- {key: eks.amazonaws.com/compute-type, operator: NotIn, values: [fargate]}
- {key: type, operator: NotIn, values: [virtual-kubelet]}
- {key: liqo.io/type, operator: NotIn, values: [virtual-node]}
- {key: node-role.kubernetes.io/virtual-node, operator: DoesNotExist}
{{- end }}

{{/* The value affinity, with those rules in each of its required terms. An empty term selects no node, and stays empty. */}}
{{- define "ringpull.affinity" -}}
{{- $rules := include "ringpull.realNodes" . | fromYamlArray }}
{{- $affinity := deepCopy (.Values.affinity | default dict) }}
{{- $nodes := $affinity.nodeAffinity | default dict }}
{{- range ($nodes.requiredDuringSchedulingIgnoredDuringExecution).nodeSelectorTerms }}
{{- if or .matchExpressions .matchFields }}{{ $_ := set . "matchExpressions" (concat (.matchExpressions | default list) $rules) }}{{ end }}
{{- else }}
{{- $_ := set $nodes "requiredDuringSchedulingIgnoredDuringExecution" (dict "nodeSelectorTerms" (list (dict "matchExpressions" $rules))) }}
{{- end }}
{{- set $affinity "nodeAffinity" $nodes | toJson }}
{{- end }}

{{/* The start of the spec of a Pod that runs on the daemon's nodes. It needs neither the Pod network nor the cluster's DNS. */}}
{{- define "ringpull.besideDaemon" -}}
hostNetwork: true
dnsPolicy: Default
priorityClassName: {{ .Values.priorityClassName }}
affinity: {{ include "ringpull.affinity" . }}
{{- range $key := list "imagePullSecrets" "nodeSelector" }}
{{- with get $.Values $key }}
{{ $key }}: {{ toJson . }}
{{- end }}
{{- end }}
{{- end }}

{{/* The daemon's securityContext. A key in the value securityContext replaces the same key here. */}}
{{- define "ringpull.securityContext" -}}
{{- $hub := .Values.config.hub }}
{{- $add := list }}
{{- if or (lt (int .Values.config.mirror.port) 1024) (and $hub.networks (lt (int $hub.port) 1024)) }}{{ $add = append $add "NET_BIND_SERVICE" }}{{ end }}
{{- if (.Values.rdma).enabled }}{{ $add = append $add "IPC_LOCK" }}{{ end }}
{{- /* Only root gets a capability in a container, and only root can write containerd's files. */}}
{{- $context := dict "runAsUser" 0 "readOnlyRootFilesystem" true }}
{{- if or (and (.Values.rdma).enabled (not (.Values.rdma).resource)) (.Values.securityContext).privileged }}
{{- $_ := set $context "privileged" true }}
{{- else }}
{{- $_ := set $context "allowPrivilegeEscalation" false }}
{{- $_ := set $context "seccompProfile" (dict "type" "RuntimeDefault") }}
{{- $_ := set $context "capabilities" (dict "drop" (list "ALL") "add" $add) }}
{{- end }}
{{- range $key, $value := .Values.securityContext }}{{ $_ := set $context $key $value }}{{ end }}
{{- toYaml $context }}
{{- end }}

{{/* The daemon's resources, with an RDMA device if the values name a device plugin's resource. */}}
{{- define "ringpull.resources" -}}
{{- $resources := deepCopy (.Values.resources | default dict) }}
{{- if and (.Values.rdma).enabled (.Values.rdma).resource }}{{ $_ := merge $resources (dict "limits" (dict .Values.rdma.resource 1)) }}{{ end }}
{{- toYaml $resources }}
{{- end }}
