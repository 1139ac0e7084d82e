{{/* Not empty if config.policy has a table that enforces images. */}}
{{- define "ringpull.enforcesImages" -}}
{{- $tables := .Values.config.policy }}
{{- range kindIs "slice" $tables | ternary $tables list }}
{{- if kindIs "map" . }}{{ if and .images (ne (toString .mode) "warn") }}true{{ end }}{{ end }}
{{- end }}
{{- end }}

{{/* off, allow or refuse. The verifier is a Bash script, which Talos and Bottlerocket cannot run. */}}
{{- define "ringpull.verifier" -}}
{{- if and (.Values.verifier).enabled (not (has (include "ringpull.distribution" .) (list "talos" "bottlerocket"))) }}
{{- .Values.verifier.whenDown | default "allow" }}
{{- else }}off{{ end }}
{{- end }}

{{- define "ringpull.verifierDir" -}}
{{- (.Values.verifier).directory | default "/opt/containerd/image-verifier/bin" }}
{{- end }}

{{/* The directory of containerd's configuration, unless the Pod mounts it anyway. It shows the settings that skip verifiers. */}}
{{- define "ringpull.verifierConfigDir" -}}
{{- $of := dict "k0s" "/etc/k0s" "k3s" "/var/lib/rancher/k3s/agent/etc/containerd" "rke2" "/var/lib/rancher/rke2/agent/etc/containerd" }}
{{- get $of (include "ringpull.distribution" .) | default (hasPrefix "/etc/containerd/" (include "ringpull.hostsDir" .) | ternary "" "/etc/containerd") }}
{{- end }}

{{- define "ringpull.verifierArgs" -}}
{{- $verifier := include "ringpull.verifier" . }}
{{- if or (ne $verifier "off") .Values.config.policy }}
- --verifier={{ $verifier }}
{{- end }}
{{- if ne $verifier "off" }}
- {{ print "--kubelet-dir=" (include "ringpull.kubeletDir" .) | quote }}
- {{ print "--image=" (include "ringpull.image" . | fromYaml).image | quote }}
{{- range .Values.verifier.exempt }}
- {{ print "--exempt=" . | quote }}
{{- end }}
{{- end }}
{{- end }}

{{- define "ringpull.verifierMounts" -}}
{{- if ne (include "ringpull.verifier" .) "off" }}
- {name: ringpull-verifier, mountPath: /run/ringpull-verifier, readOnly: true}
- {name: verifier-files, mountPath: {{ include "ringpull.verifierDir" . | dir | quote }}}
- {name: verifier-shell, mountPath: /host/bin, readOnly: true}
{{- with include "ringpull.verifierConfigDir" . }}
- {name: verifier-config, mountPath: {{ . }}, readOnly: true}
{{- end }}
{{- end }}
{{- end }}

{{/* Not empty if a node that does not enforce the policy keeps the startup taint. */}}
{{- define "ringpull.checksVerifier" -}}
{{- if and (.Values.startupTaint).enabled (include "ringpull.enforcesImages" .) (ne (include "ringpull.verifier" .) "off") }}true{{ end }}
{{- end }}

{{/* Reports its result in the Pod's status, and not through readiness, because a Pod that is not ready would stall an update. */}}
{{- define "ringpull.verifierCheckContainer" -}}
name: verifier-check
{{ include "ringpull.image" . }}
args: [setup, verifier-check, --report=/dev/termination-log]
resources:
  requests: {cpu: 10m}
securityContext: {{- include "ringpull.confined" 0 | nindent 2 }}
volumeMounts:
  - {name: tmp, mountPath: /tmp}
  {{- include "ringpull.verifierMounts" . | trim | nindent 2 }}
  {{- if hasPrefix "/etc/containerd/" (include "ringpull.hostsDir" .) }}
  - {name: containerd, mountPath: /etc/containerd, readOnly: true}
  {{- end }}
{{- end }}

{{- define "ringpull.verifierVolumes" -}}
{{- if ne (include "ringpull.verifier" .) "off" }}
{{- if and (eq (include "ringpull.distribution" .) "gke") (hasPrefix "/opt/" (include "ringpull.verifierDir" .)) }}
{{- fail "/opt is read-only on GKE's Container-Optimized OS, so no Pod would start: set verifier.directory and containerd's bin_dir to a writable directory without noexec, or set verifier.enabled=false. If all nodes run Ubuntu, set distribution=kubeadm and containerd.manage=false instead; see docs/reference/signatures.md#the-verifier" }}
{{- end }}
# The verifier stays installed while the kubelet has a volume of this name.
- {name: ringpull-verifier, emptyDir: {}}
# containerd runs every file in its directory, so the verifier's other files are in the parent.
- {name: verifier-files, hostPath: {path: {{ include "ringpull.verifierDir" . | dir | quote }}, type: DirectoryOrCreate}}
# Without bash on the node, the verifier would fail every pull.
- {name: verifier-shell, hostPath: {path: /bin}}
{{- with include "ringpull.verifierConfigDir" . }}
- {name: verifier-config, hostPath: {path: {{ . }}, type: DirectoryOrCreate}}
{{- end }}
{{- end }}
{{- end }}

{{/* The notes do not look up the nodes' versions, because rendering would fail for a user who may not list nodes. */}}
{{- define "ringpull.verifierNotes" -}}
{{- $verifier := include "ringpull.verifier" . }}
{{- $distribution := include "ringpull.distribution" . }}
{{- if and (include "ringpull.enforcesImages" .) (eq $verifier "off") }}
WARNING: config.policy enforces image signatures, but Pods with unsigned images still start.
{{- if has $distribution (list "talos" "bottlerocket") }}
containerd's verifier needs bash, which {{ $distribution }} does not have. Use an admission controller there.
{{- else }}
Set verifier.enabled=true, as described in docs/reference/signatures.md.
{{- end }}
{{ else if include "ringpull.enforcesImages" . }}
Image signatures are enforced only on nodes with containerd 2.1 or newer. To see the nodes' versions:
  kubectl get nodes -o wide
Nothing is enforced if containerd's CRI settings have use_local_image_pull, discard_unpacked_layers, image_pull_with_sync_fs,
disable_snapshot_annotations = false, max_concurrent_downloads other than 3, or registry.mirrors, configs or auths.
"ringpull status" reports these for its node.
{{- if eq $distribution "eks" }}
WARNING: EKS sets discard_unpacked_layers by default. Set it to false on the nodes, and also set
config_path = "/etc/containerd/certs.d": containerd then accepts no list there, and would stop using the mirror.
{{- end }}
{{- if eq $verifier "allow" }}
While a node's Ringpull Pod restarts, unsigned images start there. To prevent that, set verifier.whenDown=refuse.
{{- end }}
{{ end }}
{{- if ne $verifier "off" }}
After the chart is uninstalled, the verifier deletes itself at the first pull that comes two minutes or more later.
To remove it sooner, delete {{ include "ringpull.verifierDir" . }}/ringpull on the nodes.
{{ end }}
{{- end }}
