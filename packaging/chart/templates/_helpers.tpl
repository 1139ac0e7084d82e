{{/*
"helm upgrade --reuse-values" keeps the defaults of the installed chart, so any value that was added since may be missing.
*/}}

{{- define "ringpull.name" -}}
{{- if contains "ringpull" .Release.Name }}{{ .Release.Name | trunc 52 | trimSuffix "-" }}{{ else }}{{ printf "%s-ringpull" (.Release.Name | trunc 43 | trimSuffix "-") }}{{ end -}}
{{- end }}

{{- define "ringpull.selector" -}}
app.kubernetes.io/name: ringpull
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{/* A version as the value of a label. Flux appends "+" and a digest to the chart's. */}}
{{- define "ringpull.versionLabel" -}}
{{ replace "+" "_" . | trunc 63 | trimAll "-_." | quote }}
{{- end }}

{{- define "ringpull.labels" -}}
{{ include "ringpull.selector" . }}
app.kubernetes.io/version: {{ include "ringpull.versionLabel" .Chart.AppVersion }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | include "ringpull.versionLabel" }}
{{- with omit (.Values.commonLabels | default dict) "app.kubernetes.io/name" "app.kubernetes.io/instance" "app.kubernetes.io/version" "app.kubernetes.io/managed-by" "helm.sh/chart" }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{- define "ringpull.image" -}}
{{- with .Values.image -}}
image: {{ .repository }}{{ if .digest }}@{{ .digest }}{{ else }}:{{ .tag | default $.Chart.AppVersion }}{{ end }}
imagePullPolicy: {{ .pullPolicy }}
{{- end }}
{{- end }}

{{/* The node's resolver, unless the values name a Service. */}}
{{- define "ringpull.dnsPolicy" -}}
{{- $names := list (omit .Values.config "mirror") (.Values.csi).allow (.Values.identity).tokenServers }}
{{- range .Values.env }}{{ if ne (upper .name) "NO_PROXY" }}{{ $names = append $names . }}{{ end }}{{ end }}
{{- $namesService := regexMatch "[a-z0-9]\\.svc\\b" (toJson $names) }}
{{- .Values.dnsPolicy | default ($namesService | ternary "ClusterFirstWithHostNet" "Default") }}
{{- end }}

{{/* containerd's socket and root directory. */}}
{{- define "ringpull.containerdPaths" -}}
{{- $of := dict "k0s" "/run/k0s/containerd.sock /var/lib/k0s/containerd" "k3s" "/run/k3s/containerd/containerd.sock /var/lib/rancher/k3s/agent/containerd" "rke2" "/run/k3s/containerd/containerd.sock /var/lib/rancher/rke2/agent/containerd" }}
{{- $usual := get $of (include "ringpull.distribution" .) | default "/run/containerd/containerd.sock /var/lib/containerd" | splitList " " }}
{{- dict "socket" (.Values.containerd.socket | default (first $usual)) "root" (.Values.containerd.root | default (last $usual)) | toYaml }}
{{- end }}

{{- define "ringpull.kubeletDir" -}}
{{- (.Values.csi).kubeletDir | default (eq (include "ringpull.distribution" .) "k0s" | ternary "/var/lib/k0s/kubelet" "/var/lib/kubelet") | trimSuffix "/" }}
{{- end }}

{{/* The distribution, detected from the suffix of the Kubernetes version. Argo CD drops that, but passes the API groups. */}}
{{- define "ringpull.distribution" -}}
{{- $version := .Capabilities.KubeVersion.Version }}
{{- if .Values.distribution }}{{ .Values.distribution }}
{{- else if contains "+k3s" $version }}k3s
{{- else if contains "+rke2" $version }}rke2
{{- else if contains "+k0s" $version }}k0s
{{- else if contains "-eks-" $version }}eks
{{- else if contains "-gke." $version }}gke
{{- else if .Capabilities.APIVersions.Has "helm.k0sproject.io/v1beta1" }}k0s
{{- else if .Capabilities.APIVersions.Has "vpcresources.k8s.aws/v1beta1" }}eks
{{- else if and (.Capabilities.APIVersions.Has "k3s.cattle.io/v1") .Values.containerd.manage (not .Values.containerd.hostsDir) }}
{{- fail "this cluster is K3s or RKE2, and its version does not say which: set distribution to k3s or rke2" }}
{{- else }}kubeadm
{{- end }}
{{- end }}

{{/* containerd's hosts.toml directory, or empty if the Pods write no such file. */}}
{{- define "ringpull.hostsDir" -}}
{{- $of := dict "k0s" "/etc/k0s/containerd.d/certs.d" "k3s" "/var/lib/rancher/k3s/agent/etc/containerd/certs.d" "rke2" "/var/lib/rancher/rke2/agent/etc/containerd/certs.d" "talos" "/etc/cri/conf.d/hosts" "bottlerocket" "" "gke" "" }}
{{- $distribution := include "ringpull.distribution" . }}
{{- if and .Values.containerd.manage (not (.Values.crio).registries) }}
{{- .Values.containerd.hostsDir | default (hasKey $of $distribution | ternary (get $of $distribution) "/etc/containerd/certs.d") }}
{{- end }}
{{- end }}

{{/*
The mirror's address with containerd.bypass, and otherwise empty. containerd may still be configured for 127.0.0.1: by the node's own
settings, or by the hosts.toml of a Pod that was killed. Its connections are then refused, whatever state the daemon is in.
*/}}
{{- define "ringpull.bypassAddress" -}}
{{- if .Values.containerd.bypass }}127.0.0.2{{ end }}
{{- end }}

{{/* The address at which the node reaches its own metrics port. */}}
{{- define "ringpull.metricsHost" -}}
{{- $address := .Values.config.metrics.address }}
{{- has $address (list "" "0.0.0.0" "::") | ternary "127.0.0.1" $address }}
{{- end }}

{{/* Where Node Feature Discovery looks for files. */}}
{{- define "ringpull.features" -}}
/etc/kubernetes/node-feature-discovery/features.d
{{- end }}

{{/* ringpull.toml as a tree, including the values that the chart derives, and without the lists of [prefetch]. */}}
{{- define "ringpull.config" -}}
{{- $metrics := .Values.config.metrics.address | default (.Values.serviceMonitor.enabled | ternary "0.0.0.0" "127.0.0.1") }}
{{- $own := dict "peer" (dict "secret_file" "/etc/ringpull/secret/secret") }}
{{- $hosts := include "ringpull.hostsDir" . }}
{{- if not (has $hosts (list "" "/etc/containerd/certs.d")) }}{{ $_ := set $own "mirror" (dict "certs_dirs" (list $hosts)) }}{{ end }}
{{- if (.Values.crio).registries }}{{ $_ := set $own "mirror" (dict "certs_dirs" (list "/etc/containers/certs.d")) }}{{ end }}
{{- if .Values.containerd.shareImages }}{{ $_ := set $own "containerd" (dict "share" "known") }}{{ end }}
{{- if .Values.nodeLabels }}{{ $_ := set $own "prefetch" (dict "labels" (include "ringpull.features" .)) }}{{ end }}
{{- if .Values.hubToken.existing }}{{ $_ := merge $own (dict "prefetch" (dict "token_file" "/etc/ringpull/hub/token")) }}{{ end }}
{{- if (.Values.prefetchPullSecret).existing }}{{ $_ := merge $own (dict "prefetch" (dict "docker_config" "/etc/ringpull/pull-secret/.dockerconfigjson")) }}{{ end }}
{{- $all := mergeOverwrite $own (deepCopy .Values.config) (dict "metrics" (dict "address" $metrics)) }}
{{- with include "ringpull.bypassAddress" . }}
{{- $_ := set $all.mirror "address" . }}
{{- /* The verifier would report each pull that bypasses the mirror. Its other checks do not depend on this key. */}}
{{- if ne (include "ringpull.verifier" $) "off" }}{{ $_ := set $all.mirror "check_runtime" false }}{{ end }}
{{- end }}
{{- set $all "prefetch" (omit ($all.prefetch | default dict) "group" "images" "models") | toYaml }}
{{- end }}

{{/* Writes a tree of tables as TOML. */}}
{{- define "ringpull.toml" -}}
{{- range $table, $keys := . }}
{{- $several := kindIs "slice" $keys }}
{{- range $each := $several | ternary $keys (list $keys) }}
{{ $several | ternary (printf "[[%s]]" $table) (printf "[%s]" $table) }}
{{- range $key, $value := $each }}
{{- if and (kindIs "slice" $value) $value (kindIs "map" (first $value)) }}
{{ $key }} = [
  {{- range $row := $value }}
  { {{ range $i, $name := keys $row | sortAlpha }}{{ if $i }}, {{ end }}{{ $name }} = {{ get $row $name | toRawJson }}{{ end }} },
  {{- end }}
]
{{- else if kindIs "map" $value }}
{{ $key }} = { {{ range $i, $name := keys $value | sortAlpha }}{{ if $i }}, {{ end }}{{ toRawJson $name }} = {{ get $value $name | toRawJson }}{{ end }} }
{{- else }}
{{ $key }} = {{ toRawJson $value }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
