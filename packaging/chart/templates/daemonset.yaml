{{- $name := include "ringpull.name" . }}
{{- $hosts := include "ringpull.hostsDir" . }}
{{- $mirror := .Values.config.mirror.port }}
{{- $hub := .Values.config.hub.networks | empty | ternary 0 .Values.config.hub.port }}
{{- $drainSeconds := ternary (int (.Values.drain).timeoutSeconds) 0 (not (not (.Values.drain).enabled)) }}
{{- $asked := dict "httpGet" (dict "host" "127.0.0.1" "port" $mirror "path" "/v2/" "httpHeaders" (list (dict "name" "User-Agent" "value" "ringpull-watchdog"))) }}
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ $name }}
  labels: {{- include "ringpull.labels" . | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "ringpull.selector" . | nindent 6 }}
  updateStrategy: {{- toYaml .Values.updateStrategy | nindent 4 }}
  template:
    metadata:
      labels: {{- merge (include "ringpull.selector" . | fromYaml) .Values.podLabels | toYaml | nindent 8 }}
      annotations:
        ringpull/config: {{ include "ringpull.config" . | sha256sum }}
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      # containerd connects to the mirror on the node's own loopback.
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
      automountServiceAccountToken: false
      enableServiceLinks: false
      priorityClassName: {{ .Values.priorityClassName }}
      # Longer than [node] stop_grace.
      terminationGracePeriodSeconds: {{ add 30 $drainSeconds }}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.affinity }}
      affinity: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.podSecurityContext }}
      securityContext: {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: ringpull
          image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args:
            - daemon
            - --config=/etc/ringpull/ringpull.toml
            {{- if $hosts }}
            - --hosts-dir={{ $hosts }}
            {{- if .Values.containerd.force }}
            - --force
            {{- end }}
            {{- end }}
          {{- if or .Values.topology.rack .Values.topology.zone .Values.env }}
          env:
            {{- range $key, $label := .Values.topology }}
            {{- if $label }}
            - {name: RINGPULL_{{ upper $key }}, valueFrom: {fieldRef: {fieldPath: "metadata.labels['{{ $label }}']"}}}
            {{- end }}
            {{- end }}
            {{- with .Values.env }}{{ toYaml . | nindent 12 }}{{ end }}
          {{- end }}
          # Declaring the ports also reserves them against other Pods' hostPorts.
          ports:
            - {name: mirror, containerPort: {{ $mirror }}}
            {{- if $hub }}
            - {name: hub, containerPort: {{ $hub }}}
            {{- end }}
            - {name: control, containerPort: {{ .Values.config.peer.control_port }}}
            - {name: data, containerPort: {{ .Values.config.peer.data_port }}}
            - {name: metrics, containerPort: {{ .Values.config.metrics.port }}}
          # Startup can be slow if the index is damaged and the blobs must be verified again.
          startupProbe: {{- merge (dict "periodSeconds" 2 "failureThreshold" 300) $asked | toYaml | nindent 12 }}
          # Ready means that the mirror is serving and the node has joined the ring.
          readinessProbe:
            periodSeconds: 10
            timeoutSeconds: 5
            httpGet: {host: {{ include "ringpull.metricsHost" . | quote }}, port: {{ .Values.config.metrics.port }}, path: /readyz}
          livenessProbe: {{- merge (dict "periodSeconds" 10 "timeoutSeconds" 10 "failureThreshold" 6) $asked | toYaml | nindent 12 }}
          {{- if $drainSeconds }}
          lifecycle:
            preStop:
              exec:
                command: [/usr/bin/ringpull, drain, --until-restart, --timeout={{ $drainSeconds }}s]
          {{- end }}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            # Only root gets a capability in a container, and only root can write containerd's files.
            runAsUser: 0
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            seccompProfile: {type: RuntimeDefault}
            capabilities:
              drop: [ALL]
              {{- if or (lt (int $mirror) 1024) (and $hub (lt (int $hub) 1024)) }}
              add: [NET_BIND_SERVICE]
              {{- end }}
          volumeMounts:
            - {name: config, mountPath: /etc/ringpull/ringpull.toml, subPath: ringpull.toml, readOnly: true}
            - {name: secret, mountPath: /etc/ringpull/secret, readOnly: true}
            {{- if .Values.hubToken.existing }}
            - {name: hub-token, mountPath: /etc/ringpull/hub, readOnly: true}
            {{- end }}
            - {name: state, mountPath: /var/lib/ringpull}
            - {name: run, mountPath: /run/ringpull}
            - {name: tmp, mountPath: /tmp}
            {{- if $hosts }}
            {{- if hasPrefix "/etc/containerd/" $hosts }}
            # Lets the Pod log whether containerd is configured to read hosts.toml.
            - {name: containerd, mountPath: /etc/containerd, readOnly: true}
            {{- end }}
            - {name: hosts, mountPath: {{ $hosts }}}
            {{- end }}
            {{- if .Values.nodeLabels }}
            - {name: features, mountPath: {{ include "ringpull.features" . }}}
            {{- end }}
            {{- with .Values.volumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        - {name: config, configMap: {name: {{ $name }}}}
        - {name: secret, secret: {secretName: {{ .Values.secret.existing | default $name }}, defaultMode: 0400}}
        {{- with .Values.hubToken.existing }}
        # Optional, so that a missing Secret stops prefetching and not the mirror.
        - {name: hub-token, secret: {secretName: {{ . }}, defaultMode: 0400, optional: true}}
        {{- end }}
        - {name: state, hostPath: {path: {{ .Values.state }}, type: DirectoryOrCreate}}
        - {name: run, emptyDir: {}}
        - {name: tmp, emptyDir: {}}
        {{- if $hosts }}
        {{- if hasPrefix "/etc/containerd/" $hosts }}
        - {name: containerd, hostPath: {path: /etc/containerd, type: DirectoryOrCreate}}
        {{- end }}
        - {name: hosts, hostPath: {path: {{ $hosts }}, type: DirectoryOrCreate}}
        {{- end }}
        {{- if .Values.nodeLabels }}
        - {name: features, hostPath: {path: {{ include "ringpull.features" . }}, type: DirectoryOrCreate}}
        {{- end }}
        {{- with .Values.volumes }}{{ toYaml . | nindent 8 }}{{ end }}
