# Alert rules for Prometheus: add this file to rule_files. The chart installs them as a PrometheusRule. docs/reference/status-and-alerts.md#alerts
# says how. A ring is the nodes with the same labels job and namespace.
groups:
  - name: ringpull
    rules:
      - alert: RingpullNodesMissing
        expr: ringpull_members_live < on (job, namespace) group_left max by (job, namespace) (ringpull_members_live)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} sees only {{ $value }} nodes in the ring, fewer than other nodes do"
          description: "The node downloads more from the registries than necessary. Run ringpull status on it; see docs/reference/troubleshooting.md#a-node-is-missing-from-the-ring."
      - alert: RingpullNodesAlone
        expr: count by (job, namespace) (ringpull_members_live) > 1 and max by (job, namespace) (ringpull_members_live) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "None of the {{ $value }} nodes of {{ $labels.job }} sees another, so they share nothing"
          description: "Run ringpull status on one of them; see docs/reference/troubleshooting.md#a-node-is-missing-from-the-ring."
      - alert: RingpullTransportProblem
        expr: ringpull_problems{kind="transport"} > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot use a data connection to other nodes"
          description: "Run ringpull status on this node: it names the port or the transport, and the fix."
      - alert: RingpullHoldersUnreachable
        # The wait is longer than the range, so one node that fails during a download raises no alert.
        expr: increase(ringpull_origin_received_bytes_total{reason="unreachable_holder"}[30m]) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps downloading from origins, because it cannot reach the nodes that have the content"
          description: "Open the data port between the nodes, and run ringpull status on this one."
      - alert: RingpullDown
        expr: up == 0 and on (job, instance) last_over_time(ringpull_members_live[1d])
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The daemon on {{ $labels.instance }} is not responding"
          description: "containerd on this node pulls directly from the registries. See docs/reference/troubleshooting.md#the-daemon-does-not-run."
      - alert: RingpullWrongBytes
        expr: increase(ringpull_handoff_wrong_total[1h]) > 0 or increase(ringpull_quarantines_total[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} received corrupt data from another node or a registry"
          description: "Run ringpull members and ringpull status on this node; see docs/reference/troubleshooting.md#a-node-sent-corrupt-data."
      - alert: RingpullDiskDamaged
        expr: increase(ringpull_store_damaged_chunks_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} returned corrupt data"
          description: "Corrupt chunks are downloaded again. Run ringpull verify --all on this node, and check its disk."
      - alert: RingpullStoreProblem
        expr: ringpull_problems{kind="store"} > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The store of {{ $labels.instance }} has failed, or has another problem"
          description: "Run ringpull status on this node; see docs/reference/troubleshooting.md#disk."
      - alert: RingpullPinsFillStore
        expr: ringpull_store_pinned_bytes > 0 and ringpull_store_pinned_bytes >= 0.9 * ringpull_store_limit_bytes
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Pinned content fills the store of {{ $labels.instance }}"
          description: "Other pulls are not cached. Run ringpull ls on this node; see docs/reference/troubleshooting.md#disk."
      - alert: RingpullPinnedEvicted
        expr: increase(ringpull_store_evicted_bytes_total{kind="pinned"}[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} evicted pinned content, because its disk is nearly full"
          description: "Free disk space on this node; see docs/reference/troubleshooting.md#disk."
      - alert: RingpullPinsIncomplete
        expr: ringpull_pins_incomplete > 0
        for: 1d
        labels: {severity: warning}
        annotations:
          summary: "Pinned or prefetched content has been incomplete on {{ $labels.instance }} for a day"
          description: "Run ringpull status on this node; see docs/reference/troubleshooting.md#disk."
      - alert: RingpullCopiesMissing
        expr: ringpull_published_versions{state="copies_missing"} > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "A published version has too few copies, as {{ $labels.instance }} reports"
          description: "Run ringpull status on this node; see docs/guide/models.md#copies-and-deltas."
      - alert: RingpullVersionLost
        expr: ringpull_published_versions{state="lost"} > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "No live node has a copy of a published version, as {{ $labels.instance }} reports"
          description: "Run ringpull status on this node; see docs/guide/models.md#copies-and-deltas."
      - alert: RingpullPrefetchFailing
        expr: ringpull_problems{kind="prefetch"} > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot prefetch or unpack all that it should"
          description: "Run ringpull status on this node; see docs/reference/troubleshooting.md#prefetch."
      - alert: RingpullStoreTooSmall
        expr: sum without (kind) (increase(ringpull_store_evicted_bytes_total[1h])) > ringpull_store_limit_bytes
        for: 30m
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.instance }} evicts more than its whole store in an hour"
          description: "ringpull status shows whether [store] quota or min_free limits the store; see docs/reference/troubleshooting.md#disk."
      - alert: RingpullVersionsDiffer
        expr: count by (job, namespace) (count by (job, namespace, version) (ringpull_build_info)) > 1
        for: 1d
        labels: {severity: info}
        annotations:
          summary: "The nodes have run {{ $value }} different versions for a day"
          description: "ringpull members shows each node's version. See docs/reference/update-and-roll-back.md."
      - alert: RingpullRefusesPulls
        expr: sum by (job, instance, reason) (increase(ringpull_mirror_answers_total{reason=~"store_full|store_failed|defect"}[30m])) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot cache or serve blobs: {{ $labels.reason }}"
          description: "See docs/reference/troubleshooting.md#reasons."
      - alert: RingpullBypassed
        expr: ringpull_problems{kind=~"client|origin"} > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Pulls on {{ $labels.instance }} bypass the ring, or its container runtime is misconfigured"
          description: "Run ringpull status on this node, or read its /readyz: both name the cause and the fix."
      - alert: RingpullVolumeProblem
        expr: ringpull_problems{kind="volume"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The CSI driver on {{ $labels.instance }} cannot mount volumes"
          description: "Run ringpull status on this node: it names the cause and the fix. See docs/reference/volumes.md#find-out-why-a-pod-does-not-start."
      - alert: RingpullVolumesFailing
        expr: ringpull_volumes{state="failing"} > 0
        for: 15m
        labels: {severity: info}
        annotations:
          summary: "{{ $value }} volumes on {{ $labels.instance }} keep failing, so their Pods do not start"
          description: "The node's status page lists the Pods, and their FailedMount events name the cause. See docs/reference/volumes.md."
      - alert: RingpullPullsFallBack
        # The reason "forbidden" includes the registries that are excluded on purpose, and "xet" the files that no ring can share.
        expr: sum by (job, instance, reason) (increase(ringpull_mirror_bypassed_total{reason!~"forbidden|xet"}[1h])) >= 5
        labels: {severity: warning}
        annotations:
          summary: "Pulls on {{ $labels.instance }} fall back to the registry: {{ $labels.reason }}"
          description: "See docs/reference/troubleshooting.md#reasons."
      - alert: RingpullSlowPulls
        expr: histogram_quantile(0.9, sum by (job, le) (rate(ringpull_image_pull_seconds_bucket[1h]))) > 30 and on (job) sum by (job) (increase(ringpull_image_pull_seconds_count[1h])) >= 10
        for: 30m
        labels: {severity: info}
        annotations:
          summary: "One image in ten takes longer than {{ $value | humanizeDuration }}"
          description: "The 90th percentile of the image download time exceeds 30 s. See docs/reference/troubleshooting.md#a-pull-is-slow."
      - alert: RingpullCertificateExpires
        expr: ringpull_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: "Other nodes will refuse this node once it has expired. See docs/reference/secrets-and-certificates.md#renew-a-certificate."
      - alert: RingpullCertificateStale
        expr: ringpull_certificate_stale == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot load its new certificate files"
          description: "The previous ones stay in use until they expire. Run ringpull status on this node."
