# Prometheus alert rules for Weir. docs/reference/monitoring.md says what to do about each alert.
# Scrape all nodes of one cluster in one job, and give every Weir job a name that starts with "weir".
groups:
  # This group needs a job that scrapes /api/v1/metrics of a console.
  - name: weir-findings
    rules:
      - alert: WeirFinding
        expr: max by (job, kind, object, severity) (weir_finding{severity=~"critical|warning"})
        for: 2m
        annotations:
          summary: "{{ $labels.object }} has the finding {{ $labels.kind }}; `weir status` shows the next step."

  - name: weir-availability
    rules:
      - alert: WeirTargetDown
        expr: up{job=~"weir.*"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer; the process may have exited."
      - alert: WeirNoController
        expr: sum by (job) (weir_controller_active_controllers) != 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has {{ $value }} active controllers instead of one."
      - alert: WeirNodeFenced
        expr: max by (job) (weir_controller_fenced_brokers) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} nodes of {{ $labels.job }} are fenced."
      - alert: WeirOfflinePartitions
        expr: max by (job, topic) (weir_topic_offline_partitions) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.topic }} are offline."
      - alert: WeirUnderMinIsr
        expr: weir_replica_under_min_isr_partitions > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions on {{ $labels.instance }} refuse writes with acks=all."
      # A partition whose minimum equals its replication factor is always at the minimum.
      - alert: WeirAtMinIsr
        expr: weir_replica_at_min_isr_partitions > 0 and weir_replica_under_replicated_partitions > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "One more failure stops writes to {{ $value }} partitions on {{ $labels.instance }}."
      - alert: WeirUnderReplicated
        expr: weir_replica_under_replicated_partitions > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions on {{ $labels.instance }} have replicas that are out of sync."
      # One restart shrinks many ISRs at once, so this counts the scrapes that saw a change.
      - alert: WeirIsrShrinking
        expr: changes(weir_replica_isr_shrinks_total[30m]) > 4
        labels: {severity: warning}
        annotations:
          summary: "Followers keep leaving the ISRs of {{ $labels.instance }}."
      # Clients routinely retry the two excluded errors.
      - alert: WeirProduceErrors
        expr: >-
          sum by (job, error) (rate(
            weir_broker_produce_errors_total{error!="NOT_LEADER_OR_FOLLOWER", error!="CONCURRENT_TRANSACTIONS"}[2m]
          )) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} refuses writes with {{ $labels.error }}."
      - alert: WeirSlowProduce
        expr: >-
          histogram_quantile(0.99,
            sum by (job, instance, le) (rate(weir_broker_request_duration_seconds_bucket{api="Produce"}[5m]))
          ) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "One in 100 Produce requests to {{ $labels.instance }} takes {{ $value | humanizeDuration }}."
      - alert: WeirTooManyPartitions
        expr: weir_log_replicas > 4000
        for: 10m
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.instance }} hosts {{ $value }} replicas, which slows failover and recovery."

  - name: weir-durability
    rules:
      - alert: WeirUncleanElection
        expr: increase(weir_controller_unclean_leader_elections_total[30m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "An unclean election in {{ $labels.job }} may have lost acknowledged records."
      # With one replica, acks=1 is as durable as acks=all.
      - alert: WeirLowAcksProducer
        expr: >-
          max by (job, client_id, topic, acks) (
            weir_broker_low_acks_requests_total{acks="0"}
            or (weir_broker_low_acks_requests_total{acks="1"} and on (job, topic) weir_topic_replication_factor > 1)
          )
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.client_id }} writes to {{ $labels.topic }} with acks={{ $labels.acks }}."
      - alert: WeirMinIsrOfOne
        expr: >-
          max by (job, topic) (weir_topic_min_insync_replicas) == 1
          and on (job) weir_controller_active_brokers + weir_controller_fenced_brokers > 1
        for: 10m
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.topic }} acknowledges records that only one node has."
      - alert: WeirPartitionsAdded
        expr: max by (job, topic) (weir_topic_partitions - min_over_time(weir_topic_partitions[30m])) > 0
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.topic }} has {{ $value }} new partitions, so keys may be read out of order."
      - record: weir:partition_bytes_in:rate5m
        expr: sum by (job, topic, partition) (rate(weir_partition_bytes_in_total{topic!~"__.*"}[5m]))
      # More than 100 kB/s, and four times the average of the topic's other partitions.
      - alert: WeirHotPartition
        expr: >-
          weir:partition_bytes_in:rate5m > 100000
          > on (job, topic) group_left () (
            4 * (sum by (job, topic) (weir:partition_bytes_in:rate5m)
                 - max by (job, topic) (weir:partition_bytes_in:rate5m))
            / (count by (job, topic) (weir:partition_bytes_in:rate5m) - 1)
          )
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.topic }}-{{ $labels.partition }} gets far more than the other partitions."

  - name: weir-groups
    rules:
      - alert: WeirGroupLagging
        expr: max by (job, group, topic) (weir_group_lag_seconds) > 300
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.group }} is {{ $value | humanizeDuration }} behind in {{ $labels.topic }}."
      # Any scrape without lag restarts the wait.
      - alert: WeirGroupStalled
        expr: >-
          count by (job, group, topic) (weir_group_lag_records > 0 and changes(weir_group_committed_offset[5m]) == 0)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.group }} makes no progress in {{ $value }} partitions of {{ $labels.topic }}."
      - alert: WeirLagUnknown
        expr: weir_group_lag_unknown_partitions > 0 or weir_group_coordinator_up == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot report the lag of some groups."
      # A single offset can be the marker that ended the last transaction.
      - alert: WeirRecordsDeletedUnread
        expr: sum by (job, group, topic) (weir_group_deleted_unread_records > 1)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} records of {{ $labels.topic }} were deleted before {{ $labels.group }} read them."
      - alert: WeirOffsetsExpiring
        expr: weir_group_expiring_offsets > 0
        for: 10m
        labels: {severity: info}
        annotations:
          summary: "{{ $value }} committed offsets of {{ $labels.group }} will expire soon."
      - alert: WeirOffsetsExpired
        expr: increase(weir_group_expired_offsets_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "Committed offsets have expired; the log of {{ $labels.instance }} names the groups."
      - alert: WeirRebalanceStorm
        expr: sum by (job, group) (increase(weir_group_rebalances_total[5m])) > 3
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.group }} keeps rebalancing."
      - alert: WeirRebalanceStuck
        expr: max by (job, group) (weir_group_info{state!="Stable", state!="Empty"})
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The rebalance of {{ $labels.group }} does not finish."

  - name: weir-storage
    rules:
      - alert: WeirDiskLow
        expr: weir_log_disk_available_bytes / weir_log_disk_capacity_bytes < 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the disk of {{ $labels.instance }} is free."
      - alert: WeirDiskUnwritable
        expr: weir_log_disk_full + weir_log_disk_failed > 0
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} is full or has failed."
      - alert: WeirDamagedData
        expr: weir_log_damaged_ranges > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} damaged ranges of records."
      - alert: WeirCompactionFailed
        expr: weir_cleaner_uncleanable_partitions > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} no longer compacts {{ $value }} partitions."
      - alert: WeirTieringFailing
        expr: >-
          weir_tiered_bucket_up == 0
          or rate(weir_tiered_task_errors_total[5m]) + rate(weir_tiered_read_errors_total[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Requests of {{ $labels.instance }} to its bucket fail."
      - alert: WeirTieringBehind
        expr: max by (job, instance, topic) (weir_tiered_upload_lag_segments) > 2
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} closed segments of a partition of {{ $labels.topic }} are not uploaded."

  - name: weir-applications
    rules:
      - alert: WeirApplicationFailed
        expr: weir_app_state{state="ERROR"} == 1
        labels: {severity: critical}
        annotations:
          summary: "The application at {{ $labels.instance }} has stopped with an error."
      - alert: WeirApplicationNotRunning
        expr: weir_app_state{state="REBALANCING"} == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The application at {{ $labels.instance }} is still restoring or waits for a topic."
      - alert: WeirTasksRestarting
        expr: sum by (job, instance) (increase(weir_app_revivals_total[15m])) > 3
        labels: {severity: warning}
        annotations:
          summary: "The application at {{ $labels.instance }} keeps restarting its tasks."
      - alert: WeirThreadBlocked
        expr: weir_app_thread_silence_seconds > 120 or weir_poll_silence_seconds > 120
        labels: {severity: critical}
        annotations:
          summary: "A thread at {{ $labels.instance }} has not polled for {{ $value | humanizeDuration }}."
      - alert: WeirRecordsDropped
        expr: >-
          sum by (job, reason) (
            rate(weir_task_dropped_records_by_reason_total{reason!="null_key", reason!="null_value"}[5m])
          ) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} keeps dropping records for the reason {{ $labels.reason }}."
      - alert: WeirSessionStuck
        expr: weir_gap_age_seconds > 300
        labels: {severity: warning}
        annotations:
          summary: "A record blocks {{ $labels.group }} in {{ $labels.topic }}-{{ $labels.partition }}."
      - alert: WeirDeadLetters
        expr: sum by (job, group, reason) (increase(weir_dlq_total[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.group }} has written dead letters for the reason {{ $labels.reason }}."
      - alert: WeirSessionOrderViolated
        expr: weir_order_violations_total > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.group }} has handled records of a session out of order."
