# promtool test rules packaging/alerts-test.yaml
rule_files: [chart/grafana/alerts.yaml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - {series: 'ringpull_members_live{instance="a"}', values: "3x60"}
      - {series: 'ringpull_members_live{instance="b"}', values: "3x10 1x50"}
      - {series: 'up{instance="a"}', values: "1x60"}
      - {series: 'up{instance="c"}', values: "0x60"}
      - {series: 'ringpull_members_live{instance="c"}', values: "3x5"}
      - {series: 'up{instance="another-program"}', values: "0x60"}
      - {series: 'ringpull_handoff_wrong_total{instance="a"}', values: "0x30 1x30"}
      - {series: 'ringpull_quarantines_total{instance="a"}', values: "0x60"}
      - {series: 'ringpull_store_damaged_chunks_total{instance="b"}', values: "0x30 2x30"}
      - {series: 'ringpull_mirror_answers_total{instance="a",status="404",reason="store_full"}', values: "0+1x60"}
      - {series: 'ringpull_mirror_answers_total{instance="b",status="404",reason="not_found"}', values: "0+1x60"}
      - {series: 'ringpull_certificate_expiry_timestamp_seconds{instance="a"}', values: "1000000x70"}
      - {series: 'ringpull_certificate_expiry_timestamp_seconds{instance="b"}', values: "253402300799x70"}
      - {series: 'ringpull_certificate_stale{instance="a"}', values: "0x30 1x30"}
      - {series: 'ringpull_problems{instance="a",kind="client"}', values: "0x10 1x60"}
      - {series: 'ringpull_problems{instance="b",kind="origin"}', values: "0x40 1x30"}
      # "slow": half of the images take up to a minute. "fast": one took as long. "few": five did, and no other came.
      - {series: 'ringpull_image_pull_seconds_bucket{job="slow",le="30"}', values: "0+1x70"}
      - {series: 'ringpull_image_pull_seconds_bucket{job="slow",le="60"}', values: "0+2x70"}
      - {series: 'ringpull_image_pull_seconds_bucket{job="slow",le="+Inf"}', values: "0+2x70"}
      - {series: 'ringpull_image_pull_seconds_count{job="slow"}', values: "0+2x70"}
      - {series: 'ringpull_image_pull_seconds_bucket{job="fast",le="30"}', values: "0+2x70"}
      - {series: 'ringpull_image_pull_seconds_bucket{job="fast",le="60"}', values: "0 3+2x69"}
      - {series: 'ringpull_image_pull_seconds_bucket{job="fast",le="+Inf"}', values: "0 3+2x69"}
      - {series: 'ringpull_image_pull_seconds_count{job="fast"}', values: "0 3+2x69"}
      - {series: 'ringpull_image_pull_seconds_bucket{job="few",le="30"}', values: "0x70"}
      - {series: 'ringpull_image_pull_seconds_bucket{job="few",le="60"}', values: "0 5x69"}
      - {series: 'ringpull_image_pull_seconds_bucket{job="few",le="+Inf"}', values: "0 5x69"}
      - {series: 'ringpull_image_pull_seconds_count{job="few"}', values: "0 5x69"}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples:
          - {labels: '{alertname="RingpullNodesMissing", instance="b"}', value: 1}
          - {labels: '{alertname="RingpullBypassed", instance="a"}', value: 1}
          - {labels: '{alertname="RingpullDown", instance="c"}', value: 1}
          - {labels: '{alertname="RingpullWrongBytes", instance="a"}', value: 1}
          - {labels: '{alertname="RingpullDiskDamaged", instance="b"}', value: 1}
          - {labels: '{alertname="RingpullRefusesPulls", instance="a"}', value: 1}
          - {labels: '{alertname="RingpullCertificateStale", instance="a"}', value: 1}
          - {labels: '{alertname="RingpullSlowPulls"}', value: 1}
      - expr: count by (job) (ALERTS{alertname="RingpullSlowPulls", alertstate="firing"})
        eval_time: 50m
        exp_samples:
          - {labels: '{job="slow"}', value: 1}
      - expr: count by (instance) (ALERTS{alertname="RingpullCertificateExpires", alertstate="firing"})
        eval_time: 65m
        exp_samples:
          - {labels: '{instance="a"}', value: 1}
  - interval: 1m
    input_series:
      - {series: 'ringpull_store_limit_bytes{instance="a"}', values: "100x1500"}
      - {series: 'ringpull_store_limit_bytes{instance="b"}', values: "100x1500"}
      - {series: 'ringpull_store_pinned_bytes{instance="a"}', values: "95x1500"}
      - {series: 'ringpull_store_pinned_bytes{instance="b"}', values: "50x1500"}
      - {series: 'ringpull_published_versions{instance="a",state="copies_missing"}', values: "0x1400 1x100"}
      - {series: 'ringpull_published_versions{instance="b",state="copies_missing"}', values: "0x1475 1x25"}
      - {series: 'ringpull_published_versions{instance="b",state="lost"}', values: "0x1480 1x20"}
      - {series: 'ringpull_pins_incomplete{instance="a"}', values: "1x1500"}
      - {series: 'ringpull_pins_incomplete{instance="b"}', values: "0x1000 1x500"}
      - {series: 'ringpull_store_evicted_bytes_total{instance="a",kind="pinned"}', values: "0x1480 5x20"}
      - {series: 'ringpull_store_evicted_bytes_total{instance="b",kind="replicated"}', values: "0+5x1500"}
      - {series: 'ringpull_mirror_bypassed_total{instance="a",reason="stalled"}', values: "0x1470 1+1x30"}
      - {series: 'ringpull_mirror_bypassed_total{instance="b",reason="stalled"}', values: "0x1470 1x30"}
      - {series: 'ringpull_mirror_bypassed_total{instance="b",reason="forbidden"}', values: "0+1x1500"}
      - {series: 'ringpull_build_info{instance="a",version="1"}', values: "1x1500"}
      - {series: 'ringpull_build_info{instance="b",version="2"}', values: "1x1500"}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 1490m
        exp_samples:
          - {labels: '{alertname="RingpullPinsFillStore", instance="a"}', value: 1}
          - {labels: '{alertname="RingpullPullsFallBack", instance="a"}', value: 1}
          - {labels: '{alertname="RingpullPinnedEvicted", instance="a"}', value: 1}
          - {labels: '{alertname="RingpullCopiesMissing", instance="a"}', value: 1}
          - {labels: '{alertname="RingpullVersionLost", instance="b"}', value: 1}
          - {labels: '{alertname="RingpullPinsIncomplete", instance="a"}', value: 1}
          - {labels: '{alertname="RingpullStoreTooSmall", instance="b"}', value: 1}
          - {labels: '{alertname="RingpullVersionsDiffer"}', value: 1}
  - interval: 1m
    input_series:
      - {series: 'ringpull_problems{instance="a",kind="volume"}', values: "0x20 1x10"}
      - {series: 'ringpull_volumes{instance="b",state="failing"}', values: "0x10 2x20"}
      - {series: 'ringpull_volumes{instance="c",state="failing"}', values: "0x25 1x5"}
      - {series: 'ringpull_volumes{instance="c",state="waiting"}', values: "3x30"}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="RingpullVolumeProblem", instance="a"}', value: 1}
          - {labels: '{alertname="RingpullVolumesFailing", instance="b"}', value: 1}
  - interval: 1m
    input_series:
      - {series: 'ringpull_problems{instance="misspelt",kind="prefetch"}', values: "1x20"}
      - {series: 'ringpull_problems{instance="retried",kind="prefetch"}', values: "1x5 0x15"}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="RingpullPrefetchFailing",alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{instance="misspelt"}', value: 1}]
  # Healthy rings of different sizes and versions, and two that share nothing.
  - interval: 1m
    input_series:
      - {series: 'ringpull_members_live{job="ring",namespace="one",instance="a"}', values: "5x90"}
      - {series: 'ringpull_members_live{job="ring",namespace="two",instance="b"}', values: "2x90"}
      - {series: 'ringpull_members_live{job="single",namespace="one",instance="c"}', values: "1x90"}
      - {series: 'ringpull_members_live{job="split",namespace="one",instance="d"}', values: "1x90"}
      - {series: 'ringpull_members_live{job="split",namespace="one",instance="e"}', values: "1x90"}
      - {series: 'ringpull_build_info{job="ring",namespace="one",version="1"}', values: "1x90"}
      - {series: 'ringpull_build_info{job="ring",namespace="two",version="2"}', values: "1x90"}
      - {series: 'ringpull_problems{job="broken",kind="store"}', values: "1x90"}
      - {series: 'ringpull_problems{job="closed",kind="transport"}', values: "1x90"}
      - {series: 'ringpull_origin_received_bytes_total{job="closed",reason="unreachable_holder"}', values: "0+1000x90"}
      - {series: 'ringpull_origin_received_bytes_total{job="once",reason="unreachable_holder"}', values: "0x70 1000x20"}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"} or ALERTS{alertname="RingpullVersionsDiffer"})
        eval_time: 90m
        exp_samples:
          - {labels: '{alertname="RingpullNodesAlone", job="split"}', value: 1}
          - {labels: '{alertname="RingpullStoreProblem", job="broken"}', value: 1}
          - {labels: '{alertname="RingpullTransportProblem", job="closed"}', value: 1}
          - {labels: '{alertname="RingpullHoldersUnreachable", job="closed"}', value: 1}
