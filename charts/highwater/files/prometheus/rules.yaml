# Prometheus alerts for the nodes and the operator. They require the jobs and the target labels that scrape.yaml and the
# chart's PodMonitors configure. Every alert about nodes keeps the labels namespace and replicaset, by which the chart and
# the dashboards select it. Each runbook_url is relative to the repository; the chart can replace it.
groups:
  - name: highwater-partitions
    rules:
      - alert: HighwaterOfflinePartitions
        expr: max by (namespace, replicaset) (highwater_controller_offline_partitions) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions have no leader"
          description: Clients cannot produce to or consume from these partitions. Find them with `kubectl get hwp` (READY is False); their Ready condition names the brokers to restore.
          runbook_url: docs/runbooks.md#highwaterofflinepartitions
      - alert: HighwaterUnderMinISR
        expr: sum by (namespace, replicaset) (highwater_under_min_isr_partitions) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions are below min.insync.replicas"
          description: Writes with acks=all are rejected. The affected Partitions have MinISRSatisfied=False, and their InSync condition gives the out-of-sync replicas and the cause.
          runbook_url: docs/runbooks.md#highwaterunderminisr
      - alert: HighwaterUncleanElection
        # After a power loss, the election precedes the voter's first scrape, so increase() alone would miss it.
        expr: |
          max by (namespace, replicaset) (
            increase(highwater_controller_leader_elections_total{from=~"last_known|unclean"}[10m]) > 0
            or last_over_time(highwater_controller_leader_elections_total{from=~"last_known|unclean"}[10m]) > 0
              unless last_over_time(highwater_controller_leader_elections_total{from=~"last_known|unclean"}[10m] offset 10m)
          )
        labels: {severity: critical}
        annotations:
          summary: "An unclean leader election may have lost acknowledged records"
          description: See the UncleanLeaderElected events for the affected partitions and the cause.
          runbook_url: docs/runbooks.md#highwateruncleanelection
      - alert: HighwaterAtMinISR
        expr: sum by (namespace, replicaset) (highwater_at_min_isr_partitions) > 0 and sum by (namespace, replicaset) (highwater_under_replicated_partitions) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions are at min.insync.replicas while the cluster is under-replicated"
          description: Losing one more replica stops writes with acks=all. Restore the out-of-sync replicas before restarting another broker.
          runbook_url: docs/runbooks.md#highwateratminisr
      - alert: HighwaterUnderReplicated
        expr: sum by (namespace, replicaset) (highwater_under_replicated_partitions) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions are under-replicated"
          description: See highwater_out_of_sync_replicas for the broker, and the InSync condition of the Partitions for the cause.
          runbook_url: docs/runbooks.md#highwaterunderreplicated
      - alert: HighwaterReplicasFlap
        expr: max by (namespace, replicaset, node_id) (highwater_operator_flapping_replicas) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} replicas on broker {{ $labels.node_id }} repeatedly leave and rejoin the ISR"
          description: The broker has a slow disk or network, or keeps restarting. See the ISRFlapping events for the cause.
          runbook_url: docs/runbooks.md#highwaterreplicasflap
      - alert: HighwaterHighWatermarkStands
        expr: max by (namespace, replicaset, pod) (highwater_high_watermark_stall_seconds) > 60
        labels: {severity: warning}
        annotations:
          summary: "A high watermark on {{ $labels.pod }} has been stalled for {{ $value | humanizeDuration }}"
          description: An in-sync follower has stopped fetching, or the ISR is below min.insync.replicas. Consumers cannot read the uncommitted records.
          runbook_url: docs/runbooks.md#highwaterhighwatermarkstands
      - alert: HighwaterProducesExpire
        expr: sum by (namespace, replicaset, pod) (rate(highwater_produce_expirations_total[5m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Produce requests are timing out on {{ $labels.pod }}"
          description: The in-sync replicas did not replicate the records within the request timeout. Check follower lag.
          runbook_url: docs/runbooks.md#highwaterproducesexpire
      - alert: HighwaterISRChangeWaits
        expr: max by (namespace, replicaset, pod) (highwater_isr_change_in_flight_seconds) > 60
        labels: {severity: warning}
        annotations:
          summary: "An ISR change on {{ $labels.pod }} has been pending for {{ $value | humanizeDuration }}"
          description: The controller is not responding to AlterPartition or is rejecting it; see highwater_alter_partition_errors_total. The leader cannot shrink or expand that ISR until then.
          runbook_url: docs/runbooks.md#highwaterisrchangewaits
      - alert: HighwaterSlowLeader
        expr: highwater_slow_leader == 1
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.pod }} is much slower than its followers' disks"
          description: Check the volume. The broker transfers leadership to other in-sync replicas, and can regain it 5 minutes after its last slow append. See the LeaderTooSlow events for the latencies.
          runbook_url: docs/runbooks.md#highwaterslowleader
      - alert: HighwaterDamagedReplicas
        expr: sum by (namespace, replicaset, pod) (highwater_log_damaged_replicas) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} replicas on {{ $labels.pod }} have corrupt records"
          description: Check the disk. The broker copies the records if another replica or the bucket has them. See the Intact condition of the Partitions for the offsets.
          runbook_url: docs/runbooks.md#highwaterdamagedreplicas
      - alert: HighwaterLeadersImbalanced
        expr: max by (namespace, replicaset) (highwater_controller_preferred_replica_imbalance) > 0
        for: 30m
        labels: {severity: info}
        annotations:
          summary: "{{ $value }} partitions are not led by their preferred replica"
          description: Preferred leader election runs every 5 minutes. Check that the preferred replicas are in sync.
          runbook_url: docs/runbooks.md#highwaterleadersimbalanced
      - alert: HighwaterBrokerOverloaded
        expr: max by (namespace, replicaset) (highwater_operator_broker_overload_ratio) > 1
        for: 1h
        labels: {severity: info}
        annotations:
          summary: "A broker of {{ $labels.replicaset }} has {{ $value }} times the mean traffic or bytes"
          description: It will reach its limits before the others. The ReplicaSet's Balanced condition names the broker and the partitions.
          runbook_url: docs/runbooks.md#highwaterbrokeroverloaded
  # A group's series move to another pod with its coordinator, so these rules aggregate the pod away.
  - name: highwater-groups
    rules:
      - alert: HighwaterConsumerLagGrowing
        expr: |
          max by (namespace, replicaset, group, topic) (highwater_group_lag_records) > 1000
            > max by (namespace, replicaset, group, topic) (highwater_group_lag_records offset 10m)
          and on (namespace, replicaset, group) highwater_group_members > 0
        for: 20m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} is {{ $value }} records behind on {{ $labels.topic }}, and its lag keeps growing"
          description: The consumers are slower than the producers. Add consumers, up to the number of partitions. If highwater_group_max_partition_lag_records is most of the lag, check that partition's consumer and keys instead.
          runbook_url: docs/runbooks.md#highwaterconsumerlaggrowing
      - alert: HighwaterConsumerLagOld
        # The range bridges a failover, during which the age is unknown or only a lower bound.
        expr: |
          max by (namespace, replicaset, group, topic) (max_over_time(highwater_group_lag_seconds[2m])) > 900
          and on (namespace, replicaset, group) highwater_group_members > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} is {{ $value | humanizeDuration }} behind on {{ $labels.topic }}"
          description: That is the age of its oldest unprocessed record. kubectl highwater groups or queues, with the group's name, shows the partition. A replay, or a producer that sets old timestamps, has the same effect.
          runbook_url: docs/runbooks.md#highwaterconsumerlagold
      - alert: HighwaterMetricsWithheld
        expr: max by (namespace, replicaset) (highwater_metrics_withheld) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Prometheus receives no metrics of groups and mirrored topics, so their alerts cannot fire
          description: The brokers enforce ACLs, and name topics and groups only to a scraper with the viewer's certificate. Add the ReplicaSet to the chart's monitoring.podMonitor.replicaSets.
          runbook_url: docs/runbooks.md#highwatermetricswithheld
      - alert: HighwaterConsumerStalled
        expr: |
          max by (namespace, replicaset, group, topic) (highwater_group_stalled_seconds) > 600
          and on (namespace, replicaset, group) highwater_group_members > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} has not advanced in a partition of {{ $labels.topic }} for {{ $value | humanizeDuration }}"
          description: The group has members and unread records, but its committed offset does not change. Find the partition and its consumer with `kubectl highwater groups`. If the group no longer reads this topic, remove its offsets with `groups delete --topic`.
          runbook_url: docs/runbooks.md#highwaterconsumerstalled
      - alert: HighwaterConsumersGone
        # It ends after an hour, because an abandoned group keeps its offsets for 7 days.
        expr: |
          sum by (namespace, replicaset, group) (max by (namespace, replicaset, group, topic) (highwater_group_lag_records)) > 0
          and max by (namespace, replicaset, group) (highwater_group_members) == 0
          and max by (namespace, replicaset, group) (highwater_group_members offset 1h) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} has lost all its members and is {{ $value }} records behind"
          description: Check the consuming application. If it was retired, delete the group with `kubectl highwater groups delete`.
          runbook_url: docs/runbooks.md#highwaterconsumersgone
      - alert: HighwaterConsumerMissedRecords
        expr: |
          max by (namespace, replicaset, group, topic) (highwater_group_deleted_unread_records) > 0
          and on (namespace, replicaset, group) highwater_group_members > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} records of {{ $labels.topic }} were deleted before group {{ $labels.group }} committed them"
          description: The group is further behind than the topic's retention. Raise the retention or speed up the consumers. They resume according to auto.offset.reset.
          runbook_url: docs/runbooks.md#highwaterconsumermissedrecords
      - alert: HighwaterConsumerLagUnknown
        expr: sum by (namespace, replicaset, pod) (highwater_group_lag_unknown_partitions) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.pod }} cannot measure the lag of {{ $value }} committed offsets"
          description: The partitions are offline, or this broker cannot reach their leaders on the INTERNAL listener. Alerts on growing lag cannot fire for these topics.
          runbook_url: docs/runbooks.md#highwaterconsumerlagunknown
      - alert: HighwaterGroupsUnavailable
        expr: max by (namespace, replicaset, pod) (highwater_group_partitions_loading) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.pod }} cannot load {{ $value }} partitions of __consumer_offsets"
          description: Their groups cannot rebalance or commit offsets. Check that the partitions have enough in-sync replicas, and see the pod's log.
          runbook_url: docs/runbooks.md#highwatergroupsunavailable
      - alert: HighwaterGroupRequestsRejected
        expr: sum by (namespace, replicaset, pod) (rate(highwater_group_limit_rejections_total[5m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A limit on {{ $labels.pod }} is rejecting group requests"
          description: Consumers cannot join or commit. The pod's log names the group, the limit and the remedy.
          runbook_url: docs/runbooks.md#highwatergrouprequestsrejected
  - name: highwater-queues
    rules:
      - alert: HighwaterQueueBlocked
        # A new leader reports a queue only after 30 s, so the range and the missing pod keep the alert when leadership moves.
        expr: max by (namespace, replicaset, reason) (max_over_time(highwater_queue_blocked_partitions[2m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A queue of {{ $labels.replicaset }} is blocked: {{ $labels.reason }}"
          description: The condition QueueBlocked of its Topic names the group, the partition, the offset and the remedy.
          runbook_url: docs/runbooks.md#highwaterqueueblocked
      - alert: HighwaterQueueRecordsArchived
        # The count has risen within 1 hour, or its series is new. Without the pod, a failover is not a new series.
        expr: |
          max by (namespace, replicaset, group, topic) (highwater_group_archived_records)
            > min by (namespace, replicaset, group, topic) (min_over_time(highwater_group_archived_records[1h]))
          or
          max by (namespace, replicaset, group, topic) (highwater_group_archived_records) > 0
            unless on (namespace, replicaset, group, topic) max_over_time(highwater_group_archived_records[1h] offset 1h)
        labels: {severity: warning}
        annotations:
          summary: "Share group {{ $labels.group }} of {{ $labels.replicaset }} has failed to process records of {{ $labels.topic }}"
          description: "{{ $value }} records are archived until retention deletes them. List them with kubectl highwater queues dead-letters, and redrive them."
          runbook_url: docs/runbooks.md#highwaterqueuerecordsarchived
      - alert: HighwaterQueueRecordsExpired
        expr: sum by (namespace, replicaset) (increase(highwater_queue_expired_records_total[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "Records of {{ $labels.replicaset }} were deleted before a share group had finished them"
          description: The group is further behind than the topic's retention, or a client deleted the records. Raise the retention or add consumers.
          runbook_url: docs/runbooks.md#highwaterqueuerecordsexpired
  - name: highwater-transactions
    rules:
      - alert: HighwaterTransactionOverdue
        # Without the pod, so that the alert lasts when leadership moves.
        expr: sum by (namespace, replicaset) (highwater_transaction_overdue_partitions) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "An overdue transaction blocks {{ $value }} partitions"
          description: Consumers with read_committed cannot pass it. kubectl highwater transactions hanging names the partitions, the producers and the reasons.
          runbook_url: docs/runbooks.md#highwatertransactionoverdue
      - alert: HighwaterTransactionMemoryShort
        # One principal gets no new transactional ids from 87.5% on.
        expr: >-
          max by (namespace, replicaset, pod) (highwater_memory_pool_used_bytes{pool="transactions"}
          / highwater_memory_pool_capacity_bytes{pool="transactions"}) > 0.75
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Transactions use {{ $value | humanizePercentage }} of their memory on {{ $labels.pod }}"
          description: New transactional ids will be rejected. Reuse ids, let them expire sooner, or raise the memory limit.
          runbook_url: docs/runbooks.md#highwatertransactionmemoryshort
      - alert: HighwaterTransactionRequestsRejected
        expr: sum by (namespace, replicaset, pod) (rate(highwater_transaction_limit_rejections_total[5m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A limit on {{ $labels.pod }} is rejecting transaction requests"
          description: Producers cannot start or add partitions. The pod's log names the transactional id, the limit and the remedy.
          runbook_url: docs/runbooks.md#highwatertransactionrequestsrejected
  - name: highwater-mirrors
    rules:
      - alert: HighwaterMirrorLagging
        expr: max by (namespace, replicaset, mirror) (highwater_mirror_lag_seconds) > 60
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Mirror {{ $labels.mirror }} is {{ $value | humanizeDuration }} behind its source"
          description: A forced promotion would lose the records of that time. kubectl highwater mirror shows the lag of each topic.
          runbook_url: docs/runbooks.md#highwatermirrorlagging
      - alert: HighwaterMirrorStopped
        # Without the pod and the reason, so that the alert lasts when either changes.
        expr: sum by (namespace, replicaset, mirror) (highwater_mirror_stopped_partitions) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Mirror {{ $labels.mirror }} cannot copy {{ $value }} partitions"
          description: They receive no new records, or lack the source's oldest. kubectl highwater mirror gives the reasons.
          runbook_url: docs/runbooks.md#highwatermirrorstopped
      - alert: HighwaterMirrorGroupOffsetsStale
        # The age keeps growing once all topics are promoted, which ends their lag series. It is absent until a broker's first complete copy.
        expr: |
          count by (namespace, replicaset, mirror) (
            highwater_mirror_group_offsets_age_seconds > 60 and on (namespace, replicaset, mirror) highwater_mirror_lag_seconds
            or highwater_mirror_lag_seconds unless on (namespace, replicaset, mirror, pod) highwater_mirror_group_offsets_age_seconds
          )
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Mirror {{ $labels.mirror }} is not copying all group offsets"
          description: After a forced promotion, groups would resume at old offsets. kubectl highwater mirror gives the cause.
          runbook_url: docs/runbooks.md#highwatermirrorgroupoffsetsstale
  - name: highwater-tiered-storage
    rules:
      - alert: HighwaterBucketAhead
        expr: max by (namespace, replicaset) (highwater_tiered_bucket_ahead) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.replicaset }} runs on volumes that are older than its bucket"
          description: Clients see an outdated state, and new records are not uploaded. The ReplicaSet's BucketAvailable condition has the choices.
          runbook_url: docs/runbooks.md#highwaterbucketahead
      - alert: HighwaterBucketUnusable
        expr: |
          min by (namespace, replicaset) (highwater_tiered_bucket_usable) == 0
          unless max by (namespace, replicaset) (highwater_tiered_bucket_ahead) == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "A broker of {{ $labels.replicaset }} cannot use its bucket"
          description: Records that are only in the bucket cannot be read, the volumes fill up, and the backup ages. The ReplicaSet's BucketAvailable condition has the cause.
          runbook_url: docs/runbooks.md#highwaterbucketunusable
      - alert: HighwaterUploadsBehind
        # A restore is no fault, and neither is a topic whose uploads were turned off.
        expr: |
          sum by (namespace, replicaset) (highwater_tiered_partitions_behind{reason!~"Recovering|CopyDisabled"}) > 0
          unless min by (namespace, replicaset) (highwater_tiered_bucket_usable) == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The uploads of {{ $value }} partitions are behind"
          description: Their records stay on the volumes and are missing from the backup. Their Partitions' UploadsCurrent condition has the cause.
          runbook_url: docs/runbooks.md#highwateruploadsbehind
      - alert: HighwaterRemoteObjectsInvalid
        expr: sum by (namespace, replicaset) (increase(highwater_tiered_read_errors_total{reason="invalid"}[15m])) > 0
        labels: {severity: critical}
        annotations:
          summary: "The bucket of {{ $labels.replicaset }} has missing or corrupt objects"
          description: Consumers get errors for the offsets in those objects. The brokers' logs name them.
          runbook_url: docs/runbooks.md#highwaterremoteobjectsinvalid
      - alert: HighwaterBackupBehind
        # Without the reason, so that the alert lasts when it changes.
        expr: max by (namespace, replicaset) (highwater_operator_backup_behind) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The recovery point of {{ $labels.replicaset }} is too old"
          description: A restore would lose everything since status.backup.recoveryPoint. The ReplicaSet's BackupCurrent condition has the cause.
          runbook_url: docs/runbooks.md#highwaterbackupbehind
      - alert: HighwaterRestorePointsOverdue
        expr: max by (namespace, replicaset) (highwater_operator_restore_points_behind) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The restore points of {{ $labels.replicaset }} are overdue or incomplete"
          description: A mistake could be undone only to an earlier time. The ReplicaSet's RestorePointsValid condition has the cause.
          runbook_url: docs/runbooks.md#highwaterrestorepointsoverdue
      - alert: HighwaterRestorePointDamaged
        expr: max by (namespace, replicaset) (highwater_operator_restore_points_damaged) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} restore points of {{ $labels.replicaset }} no longer verify"
          description: Their objects are missing or corrupt. The ReplicaSet's RestorePointsValid condition names the newest.
          runbook_url: docs/runbooks.md#highwaterrestorepointdamaged
  - name: highwater-nodes
    rules:
      - alert: HighwaterNodeDown
        expr: max by (namespace, replicaset, pod) (up{job="highwater-nodes"}) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Prometheus cannot scrape {{ $labels.pod }}"
          description: Alerts on this node's metrics cannot fire. Check `kubectl describe pod` and the ReplicaSet's conditions.
          runbook_url: docs/runbooks.md#highwaternodedown
      - alert: HighwaterNodesFenced
        expr: max by (namespace, replicaset) (highwater_controller_brokers{state="fenced"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} brokers are fenced"
          description: See the ReplicasAvailable condition of the ReplicaSet for their pods.
          runbook_url: docs/runbooks.md#highwaternodesfenced
      - alert: HighwaterReplicaSetStalled
        expr: max by (namespace, replicaset, reason) (highwater_operator_replicaset_stalled) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The operator cannot apply the spec of {{ $labels.replicaset }}: {{ $labels.reason }}"
          description: It needs an action from you. The ReplicaSet's Stalled condition has the cause and the remedy.
          runbook_url: docs/runbooks.md#highwaterreplicasetstalled
      - alert: HighwaterRouteUnreachable
        expr: max by (namespace, replicaset, listener) (highwater_operator_route_unreachable) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The operator cannot connect to listener {{ $labels.listener }} of {{ $labels.replicaset }}"
          description: Its clients may be unable to connect too. The listener's connectionProblem in the ReplicaSet's status has the cause.
          runbook_url: docs/runbooks.md#highwaterrouteunreachable
      - alert: HighwaterLogDirOffline
        expr: max by (namespace, replicaset, pod) (highwater_log_dir_offline) > 0
        labels: {severity: critical}
        annotations:
          summary: "The data directory of {{ $labels.pod }} is offline"
          description: The node recovers automatically once a full or read-only disk is writable. After an I/O error, it needs a restart. See the LogDirOffline event for the remedy.
          runbook_url: docs/runbooks.md#highwaterlogdiroffline
      - alert: HighwaterDiskFills
        expr: min by (namespace, replicaset, pod) (highwater_log_dir_free_bytes) < 2 * max by (namespace, replicaset, pod) (highwater_log_dir_min_free_bytes)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The volume of {{ $labels.pod }} is almost full, with {{ $value | humanize1024 }}B free"
          description: The broker stops accepting records at highwater_log_dir_min_free_bytes. Raise spec.storage.size, or lower retention, which permanently deletes the oldest records.
          runbook_url: docs/runbooks.md#highwaterdiskfills
      - alert: HighwaterDiskWillFill
        # On a large volume, HighwaterDiskFills leaves only minutes.
        expr: |
          min by (namespace, replicaset, pod) (highwater_log_dir_free_bytes / highwater_log_dir_total_bytes) < 0.25
          and min by (namespace, replicaset, pod) (predict_linear(highwater_log_dir_free_bytes[1h], 4 * 3600)) < 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The volume of {{ $labels.pod }} has {{ $value | humanizePercentage }} free and will be full within 4 hours"
          description: The broker stops accepting records when the volume is full. Raise spec.storage.size, or lower retention, which permanently deletes the oldest records.
          runbook_url: docs/runbooks.md#highwaterdiskwillfill
      - alert: HighwaterFileDescriptorsShort
        expr: sum by (namespace, replicaset, pod) (rate(highwater_file_descriptor_evictions_total[5m])) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.pod }} closes {{ $value | humanize }} files per second for lack of file descriptors"
          description: Writes wait for extra fsyncs. Raise the limit on open files or spread the replicas over more brokers.
          runbook_url: docs/runbooks.md#highwaterfiledescriptorsshort
      - alert: HighwaterVoterDiskFills
        # HighwaterDiskFills covers the nodes that have a data directory.
        expr: |
          min by (namespace, replicaset, pod) (highwater_metadata_dir_free_bytes / highwater_metadata_dir_total_bytes) < 0.1
          unless on (namespace, pod) highwater_log_dir_free_bytes
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The volume of voter {{ $labels.pod }} has {{ $value | humanizePercentage }} free"
          description: A voter with a full disk cannot vote. Raise spec.quorum.storage.size.
          runbook_url: docs/runbooks.md#highwatervoterdiskfills
      - alert: HighwaterCompactionStuck
        expr: max by (namespace, replicaset, pod) (highwater_log_cleaner_uncleanable_partitions) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Compaction is failing for {{ $value }} partitions on {{ $labels.pod }}"
          description: These partitions keep growing. The Partition's condition Compacted and the pod's log give the cause.
          runbook_url: docs/runbooks.md#highwatercompactionstuck
      - alert: HighwaterCompactionOverdue
        expr: max by (namespace, replicaset, pod) (highwater_log_cleaner_overdue_partitions) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Compaction is overdue for {{ $value }} partitions on {{ $labels.pod }}"
          description: Overwritten and deleted records stay readable, and the partitions grow. The Partition's condition Compacted gives the cause.
          runbook_url: docs/runbooks.md#highwatercompactionoverdue
      - alert: HighwaterTombstonesHeld
        expr: max by (namespace, replicaset, pod) (highwater_log_cleaner_tombstones_held_partitions) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions led by {{ $labels.pod }} keep expired tombstones"
          description: A replica outside the ISR has not fetched them. The Partition's condition Compacted names its broker. Restore that broker or reassign the replica.
          runbook_url: docs/runbooks.md#highwatertombstonesheld
      - alert: HighwaterTenantPartitionsFull
        expr: sum by (namespace, replicaset) (highwater_at_size_limit_partitions) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.replicaset }} reject writes at their tenant's size limit"
          description: Their producers fail until records or keys are deleted, or the tenant's maxRetentionSize is raised.
          runbook_url: docs/runbooks.md#highwatertenantpartitionsfull
  - name: highwater-quorum
    rules:
      - alert: HighwaterNoActiveController
        # Voters that are down export no series, so fall back to 0 for every ReplicaSet that has a scrape target.
        expr: (sum by (namespace, replicaset) (highwater_controller_active) or 0 * count by (namespace, replicaset) (up{job="highwater-nodes"})) != 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The cluster has {{ $value }} active controllers instead of 1"
          description: Without an active controller, metadata cannot change and partition leaders cannot be elected. More than 1 is expected only briefly during an election. Check the voter pods and the QuorumAvailable condition.
          runbook_url: docs/runbooks.md#highwaternoactivecontroller
      - alert: HighwaterVotersMissing
        # Unlike HighwaterNodeDown, this also covers a pod that is pending or deleted, which is not a scrape target.
        expr: max by (namespace, replicaset) (highwater_quorum_voters) - count by (namespace, replicaset) (highwater_controller_active) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} voters of the metadata quorum are down"
          description: Metadata cannot change once a majority is down. Restore these voters before restarting another one.
          runbook_url: docs/runbooks.md#highwatervotersmissing
      - alert: HighwaterClockSkewed
        expr: max by (namespace, replicaset, pod) (highwater_clock_error_seconds) > 4
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.pod }} is wrong or unconfirmed"
          description: Retention may be delayed. Check the time synchronization of the hosts, and that the other nodes run.
          runbook_url: docs/runbooks.md#highwaterclockskewed
      - alert: HighwaterMetadataStale
        expr: max by (namespace, replicaset, pod) (highwater_metadata_applied_age_seconds) > 30
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The metadata on {{ $labels.pod }} is {{ $value | humanizeDuration }} old"
          description: The node cannot reach the quorum, or is installing a snapshot (highwater_metadata_snapshot_installing).
          runbook_url: docs/runbooks.md#highwatermetadatastale
      - alert: HighwaterSnapshotInstallStalled
        # After the download, the node applies the snapshot and receives no more of it.
        expr: >-
          max by (namespace, replicaset, pod) (highwater_metadata_snapshot_installing) == 1
          and max by (namespace, replicaset, pod) (rate(highwater_metadata_snapshot_received_bytes_total[2m])) == 0
          unless max by (namespace, replicaset, pod) (highwater_metadata_snapshot_install_bytes >= highwater_metadata_snapshot_install_size_bytes) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.pod }} receives nothing of the metadata snapshot that it is installing"
          description: The node serves no partitions until the install ends. Check its connection to the quorum leader and its disk.
          runbook_url: docs/runbooks.md#highwatersnapshotinstallstalled
      - alert: HighwaterMetadataNotApplied
        expr: max by (namespace, replicaset, pod) (highwater_metadata_backlog_seconds) > 10
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.pod }} is {{ $value | humanizeDuration }} late in applying committed metadata"
          description: New topics and leader changes do not take effect on this broker. Check its disk and its CPU limit.
          runbook_url: docs/runbooks.md#highwatermetadatanotapplied
      - alert: HighwaterControllerBusy
        expr: histogram_quantile(0.99, sum by (namespace, replicaset, le) (rate(highwater_controller_queue_seconds_bucket[5m]))) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The controller's p99 queue time is {{ $value | humanizeDuration }}"
          description: See highwater_controller_processing_seconds for the processing time per request.
          runbook_url: docs/runbooks.md#highwatercontrollerbusy
      - alert: HighwaterMetadataSnapshotsFail
        expr: sum by (namespace, replicaset, pod) (increase(highwater_metadata_snapshot_failures_total[1h]) + increase(highwater_metadata_snapshots_damaged_total[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: "Metadata snapshots on {{ $labels.pod }} are failing or corrupt"
          description: Check the node's volume for free space and I/O errors.
          runbook_url: docs/runbooks.md#highwatermetadatasnapshotsfail
  - name: highwater-certificates
    rules:
      - alert: HighwaterCertificateExpiring
        # The first part is the rule of the CertificatesValid condition. The second covers an operator that is down.
        expr: |
          min by (namespace, replicaset, certificate) (
            highwater_operator_certificate_expiry_timestamp_seconds - time() > 0
              < clamp_max(highwater_operator_certificate_lifetime_seconds / 5, 30 * 86400)
            or label_replace(highwater_certificate_expiry_timestamp_seconds - time() > 0 < 14 * 86400, "certificate", "$1", "use", "(.*)")
              unless on (namespace, replicaset) highwater_operator_certificate_expiry_timestamp_seconds
          )
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.certificate }} certificate expires in {{ $value | humanizeDuration }}"
          description: Its renewal is overdue. Check that the operator runs, and read the ReplicaSet's CertificatesValid condition.
          runbook_url: docs/runbooks.md#highwatercertificateexpiring
      - alert: HighwaterCertificateExpired
        expr: |
          min by (namespace, replicaset, certificate) (
            highwater_operator_certificate_expiry_timestamp_seconds
            or label_replace(highwater_certificate_expiry_timestamp_seconds, "certificate", "$1", "use", "(.*)")
          ) < time()
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The {{ $labels.certificate }} certificate has expired"
          description: Connections that depend on it fail. Check that the operator runs, and read the ReplicaSet's CertificatesValid condition.
          runbook_url: docs/runbooks.md#highwatercertificateexpired
      - alert: HighwaterCertificateNotLoaded
        expr: |
          min by (namespace, replicaset, pod) (highwater_certificate_expiry_timestamp_seconds{use="node"})
            < on (namespace, replicaset) group_left ()
          min by (namespace, replicaset) (highwater_operator_certificate_expiry_timestamp_seconds{certificate="node"})
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.pod }} has not loaded its renewed certificate"
          description: The kubelet has not updated the volume, or the node rejects the files. See GET /certificates on the pod's port 9095.
          runbook_url: docs/runbooks.md#highwatercertificatenotloaded
      - alert: HighwaterOIDCProviderUnavailable
        expr: max by (namespace, replicaset, listener) (highwater_oidc_provider_unavailable) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Brokers cannot fetch the keys of the OIDC provider of listener {{ $labels.listener }}"
          description: They accept tokens only from the keys that they have, including withdrawn ones. See oidcProblem in status.listeners.
          runbook_url: docs/runbooks.md#highwateroidcproviderunavailable
  - name: highwater-operator
    rules:
      - alert: HighwaterOperatorDown
        expr: absent(up{job="highwater-operator"} == 1)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Prometheus cannot scrape any Highwater operator"
          description: Running nodes keep serving clients, but deleted pods are not recreated, spec changes are not applied and statuses are stale.
          runbook_url: docs/runbooks.md#highwateroperatordown
