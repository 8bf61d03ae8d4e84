# For `promtool test rules`. The samples of a series are one minute apart.
rule_files: [../../../apps/lib/console/monitoring/alerts.yml]
evaluation_interval: 1m
tests:
  - name: healthy
    interval: 1m
    input_series:
      # A short restart of a node.
      - series: 'weir_finding{job="weir", instance="c", kind="nodeDown", object="node 1", severity="critical"}'
        values: _x10 1 stale
      - series: 'weir_finding{job="weir", instance="c", kind="minIsrOne", object="topic t", severity="notice"}'
        values: 1+0x60
      - {series: 'up{job="weir", instance="n1"}', values: 1+0x9 0 1+0x49}
      - {series: 'weir_controller_active_controllers{job="weir", instance="n1"}', values: 1+0x9 0 1+0x49}
      - {series: 'weir_controller_active_controllers{job="weir", instance="n2"}', values: 0+0x60}
      - {series: 'weir_controller_active_brokers{job="weir", instance="n1"}', values: 3+0x9 2+0x2 3+0x49}
      - {series: 'weir_controller_fenced_brokers{job="weir", instance="n1"}', values: 0+0x9 1+0x2 0+0x49}
      - {series: 'weir_topic_offline_partitions{job="weir", instance="n1", topic="t"}', values: 0+0x9 1 0+0x49}
      - {series: 'weir_replica_under_min_isr_partitions{job="weir", instance="n1"}', values: 0+0x9 1 0+0x49}
      - {series: 'weir_replica_under_replicated_partitions{job="weir", instance="n1"}', values: 0+0x9 40+0x3 0+0x49}
      - {series: 'weir_replica_isr_shrinks_total{job="weir", instance="n1"}', values: 0+0x19 40+0x40}
      - series: 'weir_broker_produce_errors_total{job="weir", instance="n1", error="NOT_ENOUGH_REPLICAS"}'
        values: 0+0x19 9+0x40
      - {series: 'weir_group_lag_unknown_partitions{job="weir", instance="n1", group="g"}', values: 0+0x9 4+0x2 0+0x49}
      - {series: 'weir_group_coordinator_up{job="weir", instance="n1"}', values: 1+0x9 0+0x2 1+0x49}
      - {series: 'weir_group_rebalances_total{job="weir", instance="n1", group="g"}', values: 7+0x19 27+0x40}
      - series: 'weir_group_info{job="weir", instance="n1", group="g", state="PreparingRebalance"}'
        values: _x10 1+0x2 stale
      - {series: 'weir_group_info{job="weir", instance="n1", group="h", state="Stable"}', values: 1+0x60}
      - {series: 'weir_group_info{job="weir", instance="n1", group="i", state="Empty"}', values: 1+0x60}
      - {series: 'weir_app_state{job="weir", instance="n1", state="REBALANCING"}', values: 0+0x9 1+0x5 0+0x49}
      - {series: 'weir_app_revivals_total{job="weir", instance="n1"}', values: 0+0x19 1+0x40}
      # Other jobs, routine errors, and topics that are always at their minimum ISR.
      - {series: 'up{job="other", instance="x"}', values: 0+0x60}
      - series: 'weir_broker_produce_errors_total{job="weir", instance="n1", error="CONCURRENT_TRANSACTIONS"}'
        values: 0+5x60
      - {series: 'weir_replica_at_min_isr_partitions{job="weir", instance="n1"}', values: 3+0x60}
      - series: 'weir_task_dropped_records_by_reason_total{job="weir", instance="n1", reason="null_key"}'
        values: 0+5x60
      - series: 'weir_task_dropped_records_by_reason_total{job="weir", instance="n1", reason="late"}'
        values: 0+0x19 2+0x40
      # A standalone directory, where acks=1 and a minimum ISR of 1 are safe.
      - series: 'weir_broker_low_acks_requests_total{job="weir-alone", instance="a", client_id="c", topic="t", acks="1"}'
        values: 1+1x60
      - {series: 'weir_topic_replication_factor{job="weir-alone", instance="a", topic="t"}', values: 1+0x60}
      - {series: 'weir_topic_min_insync_replicas{job="weir-alone", instance="a", topic="t"}', values: 1+0x60}
      # Busy topics: one that is uneven within bounds, and one with a single partition. A quiet one may be skewed.
      - series: 'weir_partition_bytes_in_total{job="weir", instance="n1", topic="t", partition="0"}'
        values: 0+18000000x60
      - series: 'weir_partition_bytes_in_total{job="weir", instance="n2", topic="t", partition="1"}'
        values: 0+6000000x60
      - series: 'weir_partition_bytes_in_total{job="weir", instance="n1", topic="one", partition="0"}'
        values: 0+60000000x60
      - series: 'weir_partition_bytes_in_total{job="weir", instance="n1", topic="quiet", partition="0"}'
        values: 0+600000x60
      - series: 'weir_partition_bytes_in_total{job="weir", instance="n1", topic="quiet", partition="1"}'
        values: 0+0x60
      - {series: 'weir_topic_replication_factor{job="weir", instance="n1", topic="t"}', values: 3+0x60}
      - {series: 'weir_topic_min_insync_replicas{job="weir", instance="n1", topic="t"}', values: 2+0x60}
      - {series: 'weir_topic_partitions{job="weir", instance="n1", topic="t"}', values: 2+0x60}
      - series: 'weir_broker_request_duration_seconds_bucket{job="weir", instance="n1", api="Produce", le="1"}'
        values: 0+1000x60
      - series: 'weir_broker_request_duration_seconds_bucket{job="weir", instance="n1", api="Produce", le="2.5"}'
        values: 0+1005x60
      - series: 'weir_broker_request_duration_seconds_bucket{job="weir", instance="n1", api="Produce", le="+Inf"}'
        values: 0+1005x60
      # A group that keeps up, and an idle one.
      - series: 'weir_group_lag_records{job="weir", instance="n1", group="g", topic="t", partition="0"}'
        values: 5000+0x60
      - series: 'weir_group_lag_seconds{job="weir", instance="n1", group="g", topic="t", partition="0"}'
        values: 200+0x60
      - series: 'weir_group_committed_offset{job="weir", instance="n1", group="g", topic="t", partition="0"}'
        values: 0+900x60
      - series: 'weir_group_lag_records{job="weir", instance="n1", group="i", topic="t", partition="0"}'
        values: 0+0x60
      - series: 'weir_group_committed_offset{job="weir", instance="n1", group="i", topic="t", partition="0"}'
        values: 7+0x60
      - series: 'weir_group_deleted_unread_records{job="weir", instance="n1", group="g", topic="t", partition="0"}'
        values: 1+0x60
      - {series: 'weir_group_expiring_offsets{job="weir", instance="n1", group="i"}', values: 0+0x60}
      # Values within their limits, and counters that rose long ago.
      - {series: 'weir_log_replicas{job="weir", instance="n1"}', values: 4000+0x60}
      - {series: 'weir_controller_unclean_leader_elections_total{job="weir", instance="n1"}', values: 1+0x60}
      - {series: 'weir_group_expired_offsets_total{job="weir", instance="n1"}', values: 8+0x60}
      - {series: 'weir_log_disk_available_bytes{job="weir", instance="n1"}', values: 11+0x60}
      - {series: 'weir_log_disk_capacity_bytes{job="weir", instance="n1"}', values: 100+0x60}
      - {series: 'weir_log_disk_full{job="weir", instance="n1"}', values: 0+0x60}
      - {series: 'weir_log_disk_failed{job="weir", instance="n1"}', values: 0+0x60}
      - {series: 'weir_log_damaged_ranges{job="weir", instance="n1"}', values: 0+0x9 1 0+0x49}
      - {series: 'weir_cleaner_uncleanable_partitions{job="weir", instance="n1"}', values: 0+0x60}
      - {series: 'weir_tiered_bucket_up{job="weir", instance="n1"}', values: 1+0x9 0 1+0x49}
      - {series: 'weir_tiered_task_errors_total{job="weir", instance="n1"}', values: 0+0x19 1+0x40}
      - {series: 'weir_tiered_read_errors_total{job="weir", instance="n1"}', values: 0+0x60}
      - {series: 'weir_tiered_upload_lag_segments{job="weir", instance="n1", topic="t", partition="0"}', values: 1+0x60}
      - {series: 'weir_app_state{job="weir", instance="n1", state="ERROR"}', values: 0+0x60}
      - {series: 'weir_app_thread_silence_seconds{job="weir", instance="n1"}', values: 1+0x60}
      - {series: 'weir_poll_silence_seconds{job="weir", instance="n1"}', values: 1+0x60}
      - series: 'weir_gap_age_seconds{job="weir", instance="n1", group="g", topic="t", partition="0"}'
        values: 200+0x60
      - {series: 'weir_dlq_total{job="weir", instance="n1", group="g", reason="exhausted"}', values: 3+0x60}
      - {series: 'weir_order_violations_total{job="weir", instance="n1", group="g"}', values: 0+0x60}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[1h])', eval_time: 55m, exp_samples: []}

  # Each job has one failure.
  - name: failing
    interval: 1m
    input_series:
      # WeirTargetDown
      - {series: 'up{job="weir1", instance="n1"}', values: 1+0x19 0+0x40}
      # WeirNoController
      - {series: 'weir_controller_active_controllers{job="weir2", instance="n1"}', values: 1+0x19 0+0x40}
      - {series: 'weir_controller_active_controllers{job="weir2", instance="n2"}', values: 0+0x60}
      # WeirNodeFenced
      - {series: 'weir_controller_fenced_brokers{job="weir3", instance="n1"}', values: 0+0x19 1+0x40}
      # WeirOfflinePartitions
      - {series: 'weir_topic_offline_partitions{job="weir4", instance="n1", topic="t"}', values: 0+0x19 2+0x40}
      - {series: 'weir_topic_offline_partitions{job="weir4", instance="n2", topic="t"}', values: 0+0x19 2+0x40}
      # WeirUnderMinIsr
      - {series: 'weir_replica_under_min_isr_partitions{job="weir5", instance="n1"}', values: 0+0x19 1+0x40}
      # WeirAtMinIsr, WeirUnderReplicated
      - {series: 'weir_replica_at_min_isr_partitions{job="weir6", instance="n1"}', values: 0+0x19 4+0x40}
      - {series: 'weir_replica_under_replicated_partitions{job="weir6", instance="n1"}', values: 0+0x19 4+0x40}
      # WeirIsrShrinking
      - {series: 'weir_replica_isr_shrinks_total{job="weir7", instance="n1"}', values: 0+1x60}
      # WeirProduceErrors
      - series: 'weir_broker_produce_errors_total{job="weir8", instance="n1", error="NOT_ENOUGH_REPLICAS"}'
        values: 0+1x60
      # WeirSlowProduce
      - series: 'weir_broker_request_duration_seconds_bucket{job="weir9", instance="n1", api="Produce", le="1"}'
        values: 0+1000x60
      - series: 'weir_broker_request_duration_seconds_bucket{job="weir9", instance="n1", api="Produce", le="2.5"}'
        values: 0+1020x60
      - series: 'weir_broker_request_duration_seconds_bucket{job="weir9", instance="n1", api="Produce", le="+Inf"}'
        values: 0+1020x60
      # WeirTooManyPartitions
      - {series: 'weir_log_replicas{job="weir10", instance="n1"}', values: 4001+0x60}
      # WeirUncleanElection
      - {series: 'weir_controller_unclean_leader_elections_total{job="weir11", instance="n1"}', values: 0+0x19 1+0x40}
      # WeirLowAcksProducer
      - series: 'weir_broker_low_acks_requests_total{job="weir12", instance="n1", client_id="c", topic="t", acks="1"}'
        values: 1+0x60
      - {series: 'weir_topic_replication_factor{job="weir12", instance="n1", topic="t"}', values: 3+0x60}
      # WeirLowAcksProducer
      - series: 'weir_broker_low_acks_requests_total{job="weir13", instance="n1", client_id="c", topic="t", acks="0"}'
        values: 1+0x60
      - {series: 'weir_topic_replication_factor{job="weir13", instance="n1", topic="t"}', values: 1+0x60}
      # WeirMinIsrOfOne
      - {series: 'weir_topic_min_insync_replicas{job="weir14", instance="n1", topic="t"}', values: 1+0x60}
      - {series: 'weir_controller_active_brokers{job="weir14", instance="n1"}', values: 3+0x60}
      - {series: 'weir_controller_fenced_brokers{job="weir14", instance="n1"}', values: 0+0x60}
      # WeirPartitionsAdded
      - {series: 'weir_topic_partitions{job="weir15", instance="n1", topic="t"}', values: 4+0x19 6+0x40}
      # WeirHotPartition
      - series: 'weir_partition_bytes_in_total{job="weir16", instance="n1", topic="t", partition="0"}'
        values: 0+30000000x60
      - {series: 'weir_partition_bytes_in_total{job="weir16", instance="n2", topic="t", partition="0"}', values: 0+0x60}
      - series: 'weir_partition_bytes_in_total{job="weir16", instance="n2", topic="t", partition="1"}'
        values: 0+6000000x60
      # WeirGroupLagging
      - series: 'weir_group_lag_seconds{job="weir17", instance="n1", group="g", topic="t", partition="0"}'
        values: 0+30x60
      # WeirGroupStalled
      - series: 'weir_group_lag_records{job="weir18", instance="n1", group="g", topic="t", partition="0"}'
        values: 1+0x60
      - series: 'weir_group_committed_offset{job="weir18", instance="n1", group="g", topic="t", partition="0"}'
        values: 0+5x19 95+0x40
      # WeirLagUnknown
      - {series: 'weir_group_lag_unknown_partitions{job="weir19", instance="n1", group="g"}', values: 0+0x19 1+0x40}
      # WeirLagUnknown
      - {series: 'weir_group_coordinator_up{job="weir20", instance="n1"}', values: 1+0x19 0+0x40}
      # WeirRecordsDeletedUnread
      - series: 'weir_group_deleted_unread_records{job="weir21", instance="n1", group="g", topic="t", partition="0"}'
        values: 9+0x60
      # WeirOffsetsExpiring
      - {series: 'weir_group_expiring_offsets{job="weir22", instance="n1", group="g"}', values: 0+0x19 4+0x40}
      # WeirOffsetsExpired
      - {series: 'weir_group_expired_offsets_total{job="weir23", instance="n1"}', values: 0+0x19 4+0x40}
      # WeirRebalanceStorm
      - {series: 'weir_group_rebalances_total{job="weir24", instance="n1", group="g"}', values: 0+1x60}
      # WeirRebalanceStuck
      - {series: 'weir_group_info{job="weir25", instance="n1", group="g", state="PreparingRebalance"}', values: 1+0x60}
      # WeirDiskLow
      - {series: 'weir_log_disk_available_bytes{job="weir26", instance="n1"}', values: 50+0x19 9+0x40}
      - {series: 'weir_log_disk_capacity_bytes{job="weir26", instance="n1"}', values: 100+0x60}
      # WeirDiskUnwritable
      - {series: 'weir_log_disk_full{job="weir27", instance="n1"}', values: 0+0x19 1+0x40}
      - {series: 'weir_log_disk_failed{job="weir27", instance="n1"}', values: 0+0x60}
      # WeirDamagedData
      - {series: 'weir_log_damaged_ranges{job="weir28", instance="n1"}', values: 0+0x19 1+0x40}
      # WeirCompactionFailed
      - {series: 'weir_cleaner_uncleanable_partitions{job="weir29", instance="n1"}', values: 0+0x19 1+0x40}
      # WeirTieringFailing
      - {series: 'weir_tiered_bucket_up{job="weir30", instance="n1"}', values: 1+0x19 0+0x40}
      - {series: 'weir_tiered_task_errors_total{job="weir30", instance="n1"}', values: 0+1x60}
      - {series: 'weir_tiered_read_errors_total{job="weir30", instance="n1"}', values: 0+0x60}
      # WeirTieringFailing
      - {series: 'weir_tiered_bucket_up{job="weir31", instance="n1"}', values: 1+0x60}
      - {series: 'weir_tiered_task_errors_total{job="weir31", instance="n1"}', values: 0+0x60}
      - {series: 'weir_tiered_read_errors_total{job="weir31", instance="n1"}', values: 0+1x60}
      # WeirTieringBehind
      - series: 'weir_tiered_upload_lag_segments{job="weir32", instance="n1", topic="t", partition="0"}'
        values: 0+1x60
      # WeirApplicationFailed
      - {series: 'weir_app_state{job="weir33", instance="n1", state="ERROR"}', values: 0+0x19 1+0x40}
      # WeirApplicationNotRunning
      - {series: 'weir_app_state{job="weir34", instance="n1", state="REBALANCING"}', values: 0+0x19 1+0x40}
      # WeirTasksRestarting
      - {series: 'weir_app_revivals_total{job="weir35", instance="n1", thread="0"}', values: 0+1x60}
      # WeirThreadBlocked
      - {series: 'weir_app_thread_silence_seconds{job="weir36", instance="n1", thread="0"}', values: 0+60x60}
      # WeirThreadBlocked
      - {series: 'weir_poll_silence_seconds{job="weir37", instance="n1", group="g"}', values: 0+60x60}
      # WeirRecordsDropped
      - series: 'weir_task_dropped_records_by_reason_total{job="weir38", instance="n1", reason="late"}'
        values: 0+1x60
      # WeirSessionStuck
      - series: 'weir_gap_age_seconds{job="weir39", instance="n1", group="g", topic="t", partition="0"}'
        values: 0+60x60
      # WeirDeadLetters
      - {series: 'weir_dlq_total{job="weir40", instance="n1", group="g", reason="exhausted"}', values: 0+0x34 1+0x25}
      # WeirFinding
      - series: 'weir_finding{job="weir42", instance="c", kind="diskFull", object="node 1", severity="critical"}'
        values: _x20 1+0x40
      # WeirSessionOrderViolated
      - {series: 'weir_order_violations_total{job="weir41", instance="n1", group="g"}', values: 0+0x19 1+0x40}
    promql_expr_test:
      - expr: count by (job, alertname) (count_over_time(ALERTS{alertstate="firing"}[1h]))
        eval_time: 40m
        exp_samples:
          - {labels: '{job="weir1", alertname="WeirTargetDown"}', value: 1}
          - {labels: '{job="weir2", alertname="WeirNoController"}', value: 1}
          - {labels: '{job="weir3", alertname="WeirNodeFenced"}', value: 1}
          - {labels: '{job="weir4", alertname="WeirOfflinePartitions"}', value: 1}
          - {labels: '{job="weir5", alertname="WeirUnderMinIsr"}', value: 1}
          - {labels: '{job="weir6", alertname="WeirAtMinIsr"}', value: 1}
          - {labels: '{job="weir6", alertname="WeirUnderReplicated"}', value: 1}
          - {labels: '{job="weir7", alertname="WeirIsrShrinking"}', value: 1}
          - {labels: '{job="weir8", alertname="WeirProduceErrors"}', value: 1}
          - {labels: '{job="weir9", alertname="WeirSlowProduce"}', value: 1}
          - {labels: '{job="weir10", alertname="WeirTooManyPartitions"}', value: 1}
          - {labels: '{job="weir11", alertname="WeirUncleanElection"}', value: 1}
          - {labels: '{job="weir12", alertname="WeirLowAcksProducer"}', value: 1}
          - {labels: '{job="weir13", alertname="WeirLowAcksProducer"}', value: 1}
          - {labels: '{job="weir14", alertname="WeirMinIsrOfOne"}', value: 1}
          - {labels: '{job="weir15", alertname="WeirPartitionsAdded"}', value: 1}
          - {labels: '{job="weir16", alertname="WeirHotPartition"}', value: 1}
          - {labels: '{job="weir17", alertname="WeirGroupLagging"}', value: 1}
          - {labels: '{job="weir18", alertname="WeirGroupStalled"}', value: 1}
          - {labels: '{job="weir19", alertname="WeirLagUnknown"}', value: 1}
          - {labels: '{job="weir20", alertname="WeirLagUnknown"}', value: 1}
          - {labels: '{job="weir21", alertname="WeirRecordsDeletedUnread"}', value: 1}
          - {labels: '{job="weir22", alertname="WeirOffsetsExpiring"}', value: 1}
          - {labels: '{job="weir23", alertname="WeirOffsetsExpired"}', value: 1}
          - {labels: '{job="weir24", alertname="WeirRebalanceStorm"}', value: 1}
          - {labels: '{job="weir25", alertname="WeirRebalanceStuck"}', value: 1}
          - {labels: '{job="weir26", alertname="WeirDiskLow"}', value: 1}
          - {labels: '{job="weir27", alertname="WeirDiskUnwritable"}', value: 1}
          - {labels: '{job="weir28", alertname="WeirDamagedData"}', value: 1}
          - {labels: '{job="weir29", alertname="WeirCompactionFailed"}', value: 1}
          - {labels: '{job="weir30", alertname="WeirTieringFailing"}', value: 1}
          - {labels: '{job="weir31", alertname="WeirTieringFailing"}', value: 1}
          - {labels: '{job="weir32", alertname="WeirTieringBehind"}', value: 1}
          - {labels: '{job="weir33", alertname="WeirApplicationFailed"}', value: 1}
          - {labels: '{job="weir34", alertname="WeirApplicationNotRunning"}', value: 1}
          - {labels: '{job="weir35", alertname="WeirTasksRestarting"}', value: 1}
          - {labels: '{job="weir36", alertname="WeirThreadBlocked"}', value: 1}
          - {labels: '{job="weir37", alertname="WeirThreadBlocked"}', value: 1}
          - {labels: '{job="weir38", alertname="WeirRecordsDropped"}', value: 1}
          - {labels: '{job="weir39", alertname="WeirSessionStuck"}', value: 1}
          - {labels: '{job="weir40", alertname="WeirDeadLetters"}', value: 1}
          - {labels: '{job="weir41", alertname="WeirSessionOrderViolated"}', value: 1}
          - {labels: '{job="weir42", alertname="WeirFinding"}', value: 1}
    alert_rule_test:
      - alertname: WeirHotPartition
        eval_time: 40m
        exp_alerts:
          - exp_labels: {job: weir16, topic: t, partition: "0", severity: warning}
            exp_annotations: {summary: t-0 gets far more than the other partitions.}
