{{- $name := include "ringpull.name" . }}
{{- $hosts := include "ringpull.hostsDir" . }}
{{- $bypass := .Values.containerd.bypass }}
{{- $crio := (.Values.crio).registries }}
{{- /* containerd's config_path on EKS also lists Docker's directory, which the Pod's _default would hide. */}}
{{- $dockerCerts := and (eq (include "ringpull.distribution" .) "eks") (eq $hosts "/etc/containerd/certs.d") }}
{{- $unpack := and .Values.containerd.unpack (not $bypass) }}
{{- $mirror := .Values.config.mirror.port }}
{{- $hub := .Values.config.hub.networks | empty | ternary 0 .Values.config.hub.port }}
{{- $drainSeconds := ternary (int (.Values.drain).timeoutSeconds) 0 (not (not (or (.Values.drain).enabled (.Values.drain).onCordon))) }}
{{- $csiIsSidecar := and (.Values.csi).enabled (semverCompare ">=1.29.0-0" .Capabilities.KubeVersion.Version) }}
{{- $podsPublish := and (.Values.csi).enabled (.Values.csi).publish }}
{{- if and (.Values.rdma).enabled (not .Values.config.peer.rdma) }}
{{- fail "rdma.enabled needs config.peer.rdma, the adapters' networks or interfaces, and config.peer.data=plain; see docs/reference/rdma.md" }}
{{- end }}
{{- if and $crio (or .Values.containerd.unpack .Values.containerd.shareImages (.Values.verifier).enabled) }}
{{- fail "containerd.unpack, containerd.shareImages and verifier.enabled need containerd, and crio.registries is for nodes with CRI-O" }}
{{- end }}
{{- $asked := dict "httpGet" (dict "host" (include "ringpull.bypassAddress" . | default "127.0.0.1") "port" $mirror "path" "/v2/" "httpHeaders" (list (dict "name" "User-Agent" "value" "ringpull-watchdog"))) }}
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "ringpull.labels" . | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "ringpull.selector" . | nindent 6 }}
  updateStrategy: {{- toYaml .Values.updateStrategy | nindent 4 }}
  template:
    metadata:
      labels: {{- merge (include "ringpull.selector" . | fromYaml) .Values.podLabels (.Values.commonLabels | default dict) | toYaml | nindent 8 }}
      annotations:
        ringpull/config: {{ include "ringpull.configChecksum" . }}
        kubectl.kubernetes.io/default-container: ringpull
        {{- with include "ringpull.googleAccount" . }}
        ringpull/google-account: {{ squote . }}
        {{- end }}
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      # containerd connects to the mirror on the node's own loopback.
      hostNetwork: true
      dnsPolicy: {{ include "ringpull.dnsPolicy" . }}
      automountServiceAccountToken: false
      {{- with include "ringpull.account" . }}
      serviceAccountName: {{ . }}
      {{- end }}
      # For the address of the seed's Service.
      enableServiceLinks: true
      priorityClassName: {{ .Values.priorityClassName }}
      terminationGracePeriodSeconds: {{ add (int (.Values.stopTimeoutSeconds | default 210)) $drainSeconds }}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      tolerations: {{- include "ringpull.tolerations" . | nindent 8 }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      affinity: {{ include "ringpull.affinity" . }}
      {{- with .Values.podSecurityContext }}
      securityContext: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- if or .Values.initContainers $csiIsSidecar (include "ringpull.checksVerifier" .) }}
      initContainers:
        {{- with .Values.initContainers }}{{ toYaml . | nindent 8 }}{{ end }}
        {{- if include "ringpull.checksVerifier" . }}
        - {{ include "ringpull.verifierCheckContainer" . | nindent 10 | trim }}
        {{- end }}
        {{- if $csiIsSidecar }}
        # kubelet stops a sidecar last, so the driver keeps working while the daemon drains the node or finishes loads.
        - restartPolicy: Always
          {{- include "ringpull.csiContainer" . | nindent 10 }}
        {{- end }}
      {{- end }}
      containers:
        {{- if .Values.containerd.shareImages }}
        # First, so that its socket is usually there when the daemon starts.
        - {{ include "ringpull.helperContainer" . | nindent 10 | trim }}
        {{- end }}
        {{- if $unpack }}
        - {{ include "ringpull.unpackerContainer" . | nindent 10 | trim }}
        {{- end }}
        - name: ringpull
          {{- include "ringpull.image" . | nindent 10 }}
          args:
            - daemon
            - --config=/etc/ringpull/ringpull.toml
            {{- if and $hosts (not $bypass) }}
            - --hosts-dir={{ $hosts }}
            {{- if .Values.containerd.force }}
            - --force
            {{- end }}
            {{- end }}
            {{- if not $bypass }}
            {{- range $crio }}
            - --crio-registry={{ . }}
            {{- end }}
            {{- end }}
            {{- with include "ringpull.verifierArgs" . }}{{ trim . | nindent 12 }}{{ end }}
          env:
            {{- if not (.Values.config.ring).seeds }}
            - {name: RINGPULL_ADDRESS, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}
            - {name: RINGPULL_SEED, value: "lb://[$({{ $name | upper | replace "-" "_" }}_SEED_SERVICE_HOST)]:{{ .Values.config.peer.control_port }}"}
            {{- end }}
            {{- if ne (include "ringpull.verifier" .) "off" }}
            - {name: RINGPULL_VERIFIER_SERVICE, value: "$({{ $name | upper | replace "-" "_" }}_VERIFIER_SERVICE_HOST)/{{ .Values.config.peer.control_port }}"}
            {{- end }}
            {{- if .Values.ca }}
            - {name: SSL_CERT_DIR, value: /etc/ringpull/added-ca}
            {{- end }}
            {{- if (.Values.drain).onCordon }}
            - {name: RINGPULL_KUBERNETES_NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            {{- end }}
            {{- with .Values.labelsFromNode }}
            - {name: RINGPULL_NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            - {name: RINGPULL_KUBERNETES_LABELS, value: {{ join "," . | quote }}}
            {{- end }}
            {{- if .Values.events }}
            - {name: RINGPULL_KUBERNETES_EVENTS, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            {{- end }}
            {{- if $bypass }}
            - {name: RINGPULL_BYPASS, value: "true"}
            {{- end }}
            {{- if .Values.hubService }}
            - {name: RINGPULL_BEHIND_SERVICE, value: "true"}
            {{- end }}
            - {name: RINGPULL_PREFETCH_FILE, value: /etc/ringpull/prefetch/lists.toml}
            {{- range $key, $label := .Values.topology }}
            {{- if $label }}
            - {name: RINGPULL_{{ upper $key }}, valueFrom: {fieldRef: {fieldPath: "metadata.labels['{{ $label }}']"}}}
            {{- end }}
            {{- end }}
            {{- /* The value env takes precedence, and server-side apply refuses a name that appears twice. */}}
            {{- $credentials := include "ringpull.credentialVariables" . | fromYaml }}
            {{- range .Values.env }}{{ $_ := unset $credentials .name }}{{ end }}
            {{- range $variable, $value := $credentials }}
            {{- if $value }}
            - {name: {{ $variable }}, value: {{ quote $value }}}
            {{- end }}
            {{- end }}
            {{- with .Values.env }}{{ toYaml . | nindent 12 }}{{ end }}
          # Declaring the ports also reserves them against other Pods' hostPorts.
          ports:
            - {name: mirror, containerPort: {{ $mirror }}}
            {{- if $hub }}
            - {name: hub, containerPort: {{ $hub }}}
            {{- end }}
            - {name: control, containerPort: {{ .Values.config.peer.control_port }}}
            - {name: data, containerPort: {{ .Values.config.peer.data_port }}}
            - {name: metrics, containerPort: {{ .Values.config.metrics.port }}}
          # Startup can be slow on busy cores, or if the index is damaged and the blobs must be verified again.
          startupProbe: {{- merge (dict "periodSeconds" 2 "timeoutSeconds" 10 "failureThreshold" 300) $asked | toYaml | nindent 12 }}
          # Ready means that the mirror is serving and the node has joined the ring.
          readinessProbe:
            periodSeconds: 3
            timeoutSeconds: 5
            httpGet: {host: {{ include "ringpull.metricsHost" . | quote }}, port: {{ .Values.config.metrics.port }}, path: /readyz}
          livenessProbe: {{- merge (dict "periodSeconds" 10 "timeoutSeconds" 10 "failureThreshold" 6) $asked | toYaml | nindent 12 }}
          {{- if $drainSeconds }}
          lifecycle:
            preStop:
              exec:
                command: [/usr/bin/ringpull, drain, {{ if .Values.drain.enabled }}--until-restart{{ else }}--wait, --if-cordoned{{ end }}, --timeout={{ $drainSeconds }}s]
          {{- end }}
          resources: {{- include "ringpull.resources" . | nindent 12 }}
          securityContext: {{- include "ringpull.securityContext" . | nindent 12 }}
          volumeMounts:
            - {name: config, mountPath: /etc/ringpull/ringpull.toml, subPath: ringpull.toml, readOnly: true}
            - {name: prefetch, mountPath: /etc/ringpull/prefetch, readOnly: true}
            - {name: secret, mountPath: /etc/ringpull/secret, readOnly: true}
            {{- if .Values.hubToken.existing }}
            - {name: hub-token, mountPath: /etc/ringpull/hub, readOnly: true}
            {{- end }}
            {{- if (.Values.prefetchPullSecret).existing }}
            - {name: prefetch-pull-secret, mountPath: /etc/ringpull/pull-secret, readOnly: true}
            {{- end }}
            {{- if include "ringpull.usesApi" . }}
            - {name: account, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
            {{- end }}
            {{- if include "ringpull.identitySources" . }}
            - {name: prefetch-identity, mountPath: /etc/ringpull/identity, readOnly: true}
            {{- end }}
            - {name: state, mountPath: /var/lib/ringpull}
            - {name: run, mountPath: /run/ringpull}
            - {name: tmp, mountPath: /tmp}
            {{- if $podsPublish }}
            - {name: csi-sockets, mountPath: /run/ringpull-csi/sockets, mountPropagation: HostToContainer}
            {{- end }}
            {{- with .Values.containerd.snapshotterDir }}
            - {name: snapshotter, mountPath: {{ . }}, readOnly: true}
            {{- end }}
            {{- if $hosts }}
            {{- if hasPrefix "/etc/containerd/" $hosts }}
            # Lets the Pod log whether containerd is configured to read hosts.toml.
            - {name: containerd, mountPath: /etc/containerd, readOnly: true}
            {{- end }}
            - {name: hosts, mountPath: {{ $hosts }}{{ if $bypass }}, readOnly: true{{ end }}}
            {{- end }}
            {{- if $dockerCerts }}
            - {name: docker-certs, mountPath: /etc/docker/certs.d, readOnly: true}
            {{- end }}
            {{- if $crio }}
            # The Pod reads the node's rules, and writes only drop-in files.
            - {name: crio, mountPath: /etc/crio, readOnly: true}
            - {name: containers, mountPath: /etc/containers, readOnly: true}
            {{- if not $bypass }}
            - {name: registries, mountPath: /etc/containers/registries.conf.d}
            - {name: signatures, mountPath: /etc/containers/registries.d}
            {{- end }}
            {{- end }}
            {{- if .Values.nodeLabels }}
            - {name: features, mountPath: {{ include "ringpull.features" . }}}
            {{- end }}
            {{- if .Values.ca }}
            - {name: added-ca, mountPath: /etc/ringpull/added-ca, readOnly: true}
            {{- end }}
            {{- if .Values.containerd.shareImages }}
            - {name: helper-run, mountPath: /run/ringpull-helper, readOnly: true}
            {{- end }}
            {{- with include "ringpull.verifierMounts" . }}{{ trim . | nindent 12 }}{{ end }}
            {{- if $unpack }}
            - {name: unpacker-run, mountPath: /run/ringpull-unpacker, readOnly: true}
            {{- end }}
            {{- with .Values.volumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
        {{- if and (.Values.csi).enabled (not $csiIsSidecar) }}
        - {{ include "ringpull.csiContainer" . | nindent 10 | trim }}
        {{- end }}
      volumes:
        {{- if include "ringpull.hasPassword" . }}
        - {name: config, secret: {secretName: {{ $name }}-config, defaultMode: 0400}}
        {{- else }}
        - {name: config, configMap: {name: {{ $name }}}}
        {{- end }}
        - {name: prefetch, configMap: {name: {{ $name }}-prefetch, optional: true}}
        - {name: secret, secret: {secretName: {{ .Values.secret.existing | default $name }}, defaultMode: 0400}}
        {{- with .Values.hubToken.existing }}
        # Optional, so that a missing Secret stops prefetching and not the mirror.
        - {name: hub-token, secret: {secretName: {{ . }}, defaultMode: 0400, optional: true}}
        {{- end }}
        {{- with (.Values.prefetchPullSecret).existing }}
        - {name: prefetch-pull-secret, secret: {secretName: {{ . }}, defaultMode: 0400, optional: true}}
        {{- end }}
        {{- if include "ringpull.usesApi" . }}
        - {{ include "ringpull.accountVolume" . | nindent 10 | trim }}
        {{- end }}
        {{- with include "ringpull.identitySources" . }}
        - name: prefetch-identity
          projected:
            sources: {{- trim . | nindent 14 }}
        {{- end }}
        - {name: state, hostPath: {path: {{ .Values.state }}, type: DirectoryOrCreate}}
        - {{ include "ringpull.runVolume" . }}
        - {name: tmp, emptyDir: {}}
        {{- with .Values.containerd.snapshotterDir }}
        - {name: snapshotter, hostPath: {path: {{ . }}, type: DirectoryOrCreate}}
        {{- end }}
        {{- if $hosts }}
        {{- if hasPrefix "/etc/containerd/" $hosts }}
        - {name: containerd, hostPath: {path: /etc/containerd, type: DirectoryOrCreate}}
        {{- end }}
        - {name: hosts, hostPath: {path: {{ $hosts }}, type: DirectoryOrCreate}}
        {{- end }}
        {{- if $dockerCerts }}
        - {name: docker-certs, hostPath: {path: /etc/docker/certs.d, type: DirectoryOrCreate}}
        {{- end }}
        {{- if $crio }}
        - {name: crio, hostPath: {path: /etc/crio, type: DirectoryOrCreate}}
        - {name: containers, hostPath: {path: /etc/containers, type: DirectoryOrCreate}}
        {{- if not $bypass }}
        - {name: registries, hostPath: {path: /etc/containers/registries.conf.d, type: DirectoryOrCreate}}
        - {name: signatures, hostPath: {path: /etc/containers/registries.d, type: DirectoryOrCreate}}
        {{- end }}
        {{- end }}
        {{- if .Values.nodeLabels }}
        - {name: features, hostPath: {path: {{ include "ringpull.features" . }}, type: DirectoryOrCreate}}
        {{- end }}
        {{- if .Values.ca }}
        - {name: added-ca, configMap: {name: {{ $name }}, items: [{key: ca.crt, path: ca.crt}]}}
        {{- end }}
        {{- if (.Values.csi).enabled }}
        - {name: csi-tmp, emptyDir: {}}
        # The next Pod continues the downloads of early volumes with these secrets. The host's /run is in memory.
        - {name: csi-requests, hostPath: {path: /run/ringpull-csi, type: DirectoryOrCreate}}
        {{- if $podsPublish }}
        # The driver mounts a folder here for each Pod that publishes, and the daemon puts its sockets there.
        - {name: csi-sockets, hostPath: {path: /run/ringpull-csi/sockets, type: DirectoryOrCreate}}
        {{- end }}
        # With a wrong csi.kubeletDir the Pod still starts, so the mirror works and ringpull status reports the problem.
        - {name: kubelet-pods, hostPath: {path: {{ include "ringpull.kubeletDir" . }}/pods, type: DirectoryOrCreate}}
        - {name: kubelet-plugins, hostPath: {path: {{ include "ringpull.kubeletDir" . }}/plugins_registry, type: DirectoryOrCreate}}
        {{- end }}
        {{- if .Values.containerd.shareImages }}
        {{- $containerd := include "ringpull.containerdPaths" . | fromYaml }}
        - {name: helper-run, emptyDir: {}}
        - {name: helper-tmp, emptyDir: {}}
        # On a node without containerd the Pod still starts, so volumes work and ringpull status reports the problem.
        - {name: containerd-run, hostPath: {path: {{ dir $containerd.socket }}, type: DirectoryOrCreate}}
        - {name: containerd-content, hostPath: {path: {{ $containerd.root }}/io.containerd.content.v1.content, type: DirectoryOrCreate}}
        {{- end }}
        {{- with include "ringpull.verifierVolumes" . }}{{ trim . | nindent 8 }}{{ end }}
        {{- if $unpack }}{{ include "ringpull.unpackerVolumes" . | nindent 8 }}{{ end }}
        {{- with .Values.volumes }}{{ toYaml . | nindent 8 }}{{ end }}
