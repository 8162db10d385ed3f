# Alert rules for Prometheus. Each description states the effect on the data.
groups:
  - name: fulcrum
    rules:
      # The second condition covers another job name, and service discovery that no longer lists the nodes.
      - alert: FulcrumClusterDown
        expr: max by (cluster) (up{job="fulcrum"}) == 0 or on () absent(fulcrum_ready)
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: No node of the cluster can be scraped.
          description: If the nodes have stopped, every call fails. If they run, check the network and the token and CA certificate of Prometheus.

      - alert: FulcrumNodeDown
        expr: up{job="fulcrum"} == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} has stopped, or cannot be scraped.'
          description: Its keys have one replica fewer, so another failure can leave them without a majority.

      - alert: FulcrumNodeNotReady
        expr: fulcrum_ready == 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} is not ready: it is recovering, or does not reach a majority of the nodes.'
          description: Its /readyz gives the reason. Without a majority, it refuses requests under PC and degrades them under PA.

      - alert: FulcrumLinkDown
        expr: fulcrum_peer_reachable == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} cannot reach {{ $labels.peer }}.'
          description: A node is down or the network is cut. ALL fails or is degraded for keys that live there.

      # The node must be reported in every minute. The alert names its most frequent cause, so that a short recovery or
      # a brief other cause does not restart the wait.
      - alert: FulcrumSlowNode
        expr: |
          topk by (cluster, peer) (1, sum by (cluster, peer, cause) (count_over_time(fulcrum_slow_node[10m])))
            and on (cluster, peer) max_over_time(fulcrum_slow_node[1m])
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.peer }} is slow, and the cause is: {{ $labels.cause }}.'
          description: It still votes, but does not coordinate and is asked last. Calls at ALL wait for it, and so does QUORUM if another replica fails.

      - alert: FulcrumDegraded
        expr: sum by (instance) (rate(fulcrum_degraded_requests_total[5m])) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} serves requests below the level that they ask for.'
          description: Such writes may lose against others when the partition heals; the conflict ledger then lists them.

      - alert: FulcrumErrors
        expr: |
          sum by (instance) (rate(fulcrum_request_duration_seconds_count{outcome!~"ok|CONDITION_FAILED|INVALID_ARGUMENT"}[5m]))
            / sum by (instance) (rate(fulcrum_request_duration_seconds_count[5m])) > 0.01
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} fails {{ $value | humanizePercentage }} of its requests.'
          description: See the errors by code; OUTCOME_UNKNOWN and LEVEL_NOT_MET may have been applied.

      - alert: FulcrumSlowQuorum
        expr: |
          histogram_quantile(0.99, sum by (le, operation) (rate(fulcrum_request_duration_seconds_bucket{level="QUORUM",outcome="ok"}[5m]))) > 0.5
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'QUORUM {{ $labels.operation }}: the p99 is {{ $value | humanizeDuration }}.'
          description: A client's attempt times out after 1 s. Compare the levels on the dashboard, the disk, and the links.

      - alert: FulcrumStaleReads
        expr: |
          sum by (level) (rate(fulcrum_checked_reads_total{result="stale"}[10m]))
            / sum by (level) (rate(fulcrum_checked_reads_total[10m])) > 0.01
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $value | humanizePercentage }} of the {{ $labels.level }} reads miss an acknowledged write.'
          description: Stale reads are expected at ONE; the dashboard shows what QUORUM would cost instead.

      - alert: FulcrumStalenessModelOff
        expr: fulcrum_staleness_calibration_error_ratio > 0.1
        for: 10m
        labels:
          severity: info
        annotations:
          summary: 'Predicted staleness at {{ $labels.level }} is off by {{ $value | humanizePercentage }} on {{ $labels.instance }}.'
          description: Replicas fall behind for another reason than the delays of messages, such as lost frames or repair.

      - alert: FulcrumHintsPileUp
        expr: sum by (target) (fulcrum_target_hints) > 10000
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $value }} hinted writes are queued for {{ $labels.target }}.'
          description: The target is unreachable. Past 128 MiB per node or 3 h, anti-entropy replaces hinted handoff.

      - alert: FulcrumConflicts
        expr: sum(increase(fulcrum_conflicts_total[10m])) > 0
        labels:
          severity: warning
        annotations:
          summary: Acknowledged writes were discarded by a merge.
          description: List them with `fulcrum conflicts`; each has the value that lost and the one that won.

      - alert: FulcrumClockSkew
        expr: abs(fulcrum_peer_clock_offset_seconds) > 0.1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: 'The clocks of {{ $labels.instance }} and {{ $labels.peer }} differ by {{ $value | humanizeDuration }}.'
          description: Beyond 0.5 s a node uses the majority's time, and writes with a TTL can fail while another node is down. Check NTP.

      - alert: FulcrumPolicyNotSettled
        expr: min(fulcrum_policy_settled) == 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: A change to a stronger policy has not finished after 10 minutes.
          description: The change needs every node. Until it finishes, no receipt says linearizable; see `fulcrum policy`.

      - alert: FulcrumPolicyDiffers
        expr: count(count by (policy) (fulcrum_policy == 1)) > 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: The nodes disagree on the policy.
          description: A node has missed a change; it learns of it when its links are up.

      - alert: FulcrumOverloaded
        expr: sum by (instance) (rate(fulcrum_request_duration_seconds_count{outcome="OVERLOADED"}[1m])) > 0 or fulcrum_in_flight_requests > 15000
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} is at or near its request limit.'
          description: The node sheds load with OVERLOADED, which is definite; clients back off. Writes that a full disk refuses count too.

      - alert: FulcrumQueueing
        expr: avg_over_time(fulcrum_queueing_delay_seconds[1m]) > 0.1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: 'Requests wait for {{ $value | humanizeDuration }} to be admitted on {{ $labels.instance }}.'
          description: Clients send more than the node can serve. The SDK fails excess calls itself, so the node may refuse none.

      - alert: FulcrumDiskLow
        expr: fulcrum_disk_low > fulcrum_disk_full or predict_linear(fulcrum_disk_free_bytes[1h], 4 * 3600) < fulcrum_disk_reserve_bytes unless fulcrum_disk_full == 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'The disk of {{ $labels.instance }} is nearly full, or will be full within four hours.'
          description: Delete data, enlarge the disk or add nodes. The replicas of a key usually fill at the same time.

      - alert: FulcrumDiskFull
        expr: fulcrum_disk_full == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'The disk of {{ $labels.instance }} is full.'
          description: The node refuses writes that add data. Reads and deletes continue, and writes resume once space is free.

      - alert: FulcrumDamageFound
        expr: increase(fulcrum_damaged_records_found_total[1h]) > 0 or fulcrum_damaged_records_found_total > 0 unless fulcrum_damaged_records_found_total offset 1h > 0
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} has found damaged records on its disk.'
          description: The node repairs them from other replicas. Check the disk, which may be failing.

      - alert: FulcrumDamageLeft
        expr: fulcrum_damaged_records > 0
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} cannot repair {{ $value }} damaged records.'
          description: No reachable replica has a copy, so calls on these keys may fail. Start all nodes, and list the keys with fulcrum scrub.

      - alert: FulcrumStoreDamaged
        expr: fulcrum_store_damaged == 1
        labels:
          severity: critical
        annotations:
          summary: 'The store of {{ $labels.instance }} needs a full recovery.'
          description: The node is copying its data from its peers, and serves no requests until then. Keep the other nodes running, and check the disk.

      - alert: FulcrumScrubOverdue
        expr: fulcrum_scrub_age_seconds > 14 * 24 * 3600
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} has not completed a scrub for two weeks.'
          description: Damage can accumulate unnoticed until several replicas lose the same key. Read the node's log, and run fulcrum scrub.

      - alert: FulcrumCompactionFails
        expr: increase(fulcrum_compactions_total{outcome="failed"}[10m]) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} cannot free the disk space of deleted data.'
          description: The usual cause is a nearly full disk. The node's log has the error.

      - alert: FulcrumCertificateEnds
        expr: fulcrum_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: 'The {{ $labels.certificate }} certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}.'
          description: Connections fail after that. Run `fulcrum certs renew`; nodes reload certificates automatically. An expiring authority must be replaced.
