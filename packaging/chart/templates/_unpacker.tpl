{{/* The unpacker, which turns layers into containerd's snapshots. It has neither the ring's secret nor the daemon's files. */}}
{{- define "ringpull.unpackerContainer" -}}
{{- $containerd := include "ringpull.containerdPaths" . | fromYaml -}}
name: unpacker
{{ include "ringpull.image" . }}
args:
  - unpacker
  - --user=root
  {{- with .Values.containerd.unpackMinFree }}
  - --min-free={{ . }}
  {{- end }}
  - --containerd=/run/containerd/{{ base $containerd.socket }}
  {{- if not (include "ringpull.unpackerReadsConfig" .) }}
  - --sync
  {{- end }}
resources: {{- toYaml (.Values.containerd.resources | default dict) | nindent 2 }}
# The process that parses archives gives up SYS_ADMIN and MKNOD, and confines itself with chroot and seccomp.
securityContext:
  runAsUser: 0
  readOnlyRootFilesystem: true
  seccompProfile: {type: RuntimeDefault}
  capabilities: {drop: [ALL], add: [CHOWN, DAC_OVERRIDE, FOWNER, FSETID, SETFCAP, SYS_CHROOT, SYS_ADMIN, MKNOD]}
volumeMounts:
  - {name: unpacker-run, mountPath: /run/ringpull-unpacker}
  - {name: unpacker-tmp, mountPath: /tmp}
  - {name: unpacker-containerd, mountPath: /run/containerd, readOnly: true, mountPropagation: HostToContainer}
  # At the host's path, which containerd reports for each snapshot.
  - {name: unpacker-snapshots, mountPath: {{ $containerd.root }}/io.containerd.snapshotter.v1.overlayfs}
  {{- if include "ringpull.unpackerReadsConfig" . }}
  - {name: unpacker-config, mountPath: /etc/containerd, readOnly: true}
  {{- end }}
{{- end }}

{{- define "ringpull.unpackerVolumes" -}}
{{- $containerd := include "ringpull.containerdPaths" . | fromYaml -}}
- {name: unpacker-run, emptyDir: {}}
- {name: unpacker-tmp, emptyDir: {}}
- {name: unpacker-containerd, hostPath: {path: {{ dir $containerd.socket }}, type: DirectoryOrCreate}}
- {name: unpacker-snapshots, hostPath: {path: {{ $containerd.root }}/io.containerd.snapshotter.v1.overlayfs, type: DirectoryOrCreate}}
{{- if include "ringpull.unpackerReadsConfig" . }}
- {name: unpacker-config, hostPath: {path: /etc/containerd, type: DirectoryOrCreate}}
{{- end }}
{{- end }}

{{/* Not empty if /etc/containerd says whether containerd syncs its snapshots. Elsewhere the unpacker always syncs. */}}
{{- define "ringpull.unpackerReadsConfig" -}}
{{- if has (include "ringpull.distribution" .) (list "kubeadm" "aks" "eks" "gke") }}yes{{ end }}
{{- end }}
