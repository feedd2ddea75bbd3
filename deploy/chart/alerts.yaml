# Prometheus alerting rules. The chart's PrometheusRule contains this file; plain Prometheus can load it as it is.
groups:
  - name: holdfast
    rules:
      - alert: HoldfastWithoutTemporal
        expr: max(holdfast_temporal_up) == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: No controller can use Temporal. Rollouts, scale-in and hooks are stopped.
      - alert: HoldfastTemporalDatabaseFailing
        expr: max(holdfast_temporal_database_failing) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Temporal's database is full, read-only or unavailable. Rollouts, scale-in and hooks are stopped.
      - alert: HoldfastTemporalVolumeFilling
        expr: max(holdfast_temporal_volume_used_ratio) > 0.9
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Temporal's volume is nearly full, although old runs give way. Raise trialTemporal.storage.size.
      - alert: HoldfastAuditShort
        expr: round(min(holdfast_audit_reach_seconds) / 3600) < 24
        for: 15m
        labels: { severity: info }
        annotations:
          summary: The audit reaches back only {{ $value }} hours. Raise trialTemporal.storage.size to keep more.
      - alert: HoldfastOutageMode
        expr: max(holdfast_outage_mode) == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: The leader cannot use Temporal, and only replaces lost pods and scales out.
      - alert: HoldfastNoLeader
        expr: sum(holdfast_doorbell_elected) < 1 or absent(holdfast_doorbell_elected)
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: No controller is the leader, so changes to workloads are not reconciled.
      - alert: HoldfastCacheStale
        expr: min by (store) (holdfast_store_fresh) == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A controller's cache of {{ $labels.store }} is stale. See holdfast_watch_failures_total.
      - alert: HoldfastPathClosed
        expr: max by (kind, namespace, name, reason) (holdfast_workload_path_closed) == 1
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.kind }} {{ $labels.namespace }}/{{ $labels.name }} depends on a closed network path: {{ $labels.reason }}."
          description: Its condition PathClosed and holdfast doctor name the likely cause and the remedy.
      # The waiting time includes that for a Release, so this rule and HoldfastPauseForgotten count from the end of that wait.
      - alert: HoldfastNeedsPerson
        expr: >-
          max by (kind, namespace, name, reason) (holdfast_workload_waiting_seconds{reason=~"WorkflowTaskFailed|ReconcileFailed|RevisionRefused|NameTooLong|GateFailed|PostInplaceHookFailed|KilledAfterGracePeriod|SaveFailed|PausedByStepBasedHook|PausedByLostRun|HookTemplateMissing|HookArgumentUnresolved|InvalidTemplate|PodCreateFailed|MoveRefused|RevisionMissing|FailedScale|HostPortUnavailable|ClaimPolicyMissing|NoSeats|InPlaceNotPossible|HotPatchFailed|ResizeFailed|PausedByPrewarm|PrewarmFailed|CanaryMissing"})
          > 600
          unless on (kind, namespace, name) max_over_time(holdfast_workload_waiting_seconds{reason="PausedByRelease"}[10m])
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.kind }} {{ $labels.namespace }}/{{ $labels.name }} is blocked: {{ $labels.reason }}."
      - alert: HoldfastDeadlineExceeded
        expr: max by (kind, namespace, name) (holdfast_workload_progress_deadline_exceeded_seconds) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.kind }} {{ $labels.namespace }}/{{ $labels.name }} exceeded progressDeadlineSeconds."
      - alert: HoldfastPauseForgotten
        expr: >-
          max by (kind, namespace, name) (holdfast_workload_waiting_seconds{reason="PausedByCanaryPauseStep"}) > 86400
          unless on (kind, namespace, name) max_over_time(holdfast_workload_waiting_seconds{reason="PausedByRelease"}[1d])
        labels: { severity: info }
        annotations:
          summary: "{{ $labels.kind }} {{ $labels.namespace }}/{{ $labels.name }} has been paused for more than a day."
      # A fleet that is scaled to zero is Ready, so it is not waiting. Without Temporal, Ready is stale, but the counter is not.
      - alert: HoldfastNoFreePod
        expr: >-
          sum by (namespace, name) (holdfast_fleet_pods{state=~"free|reserved"}) == 0
          and on (namespace, name)
          (holdfast_workload_waiting_seconds{kind="GameDeployment"} or increase(holdfast_fleet_empty_seconds_total[2m]) > 0)
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "GameDeployment {{ $labels.namespace }}/{{ $labels.name }} has no free pod, so no match can start."
      # A full fleet has the alert above. `for` exceeds the range, so that one burst does not alert.
      - alert: HoldfastAllocatorFailing
        expr: sum by (namespace) (increase(holdfast_allocator_requests_total{code=~"unavailable|failed_precondition|aborted|deadline_exceeded|internal"}[2m])) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: The allocator keeps failing calls for {{ $labels.namespace }}. See its log, and holdfast doctor.
      - alert: HoldfastAllocatorCannotWatch
        expr: min by (namespace) (holdfast_allocator_watch_up) == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: An allocator cannot watch the pods of {{ $labels.namespace }}. See holdfast doctor.
      - alert: HoldfastReleaseStalled
        expr: max by (namespace, name, reason) (holdfast_release_stalled) == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Release {{ $labels.namespace }}/{{ $labels.name }} is stalled: {{ $labels.reason }}. See holdfast get."
      # In the next two rules `for` exceeds the range. Otherwise a short burst would alert long after it has ended.
      - alert: HoldfastReconcileRequestsFail
        expr: sum(increase(holdfast_bells_total{result="failed"}[5m])) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: Temporal rejects reconcile requests, or does not answer them.
      # The range covers the backoff of a refused create, which grows to 10 minutes.
      - alert: HoldfastWritesRefused
        expr: sum by (act) (increase(holdfast_moves_total{result="refused"}[15m])) > 0
        for: 20m
        labels: { severity: warning }
        annotations:
          summary: The API server rejects pod writes ({{ $labels.act }}). Check quotas, webhooks and RBAC.
      - alert: HoldfastComputeNodesDown
        expr: max by (cluster, phase) (holdfast_computenodes{phase=~"Failed|Lost|Unknown"}) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} VMs in cluster {{ $labels.cluster }} are {{ $labels.phase }}. See kubectl get computenodes -A."
      - alert: HoldfastMigrationInDoubt
        expr: max by (namespace, name) (holdfast_computenode_migration_in_doubt) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: VM {{ $labels.namespace }}/{{ $labels.name }} may be down until the target of its migration answers or is fenced.
          description: See "A migration is in doubt" in Holdfast's troubleshooting guide.
      - alert: HoldfastComputeClusterUnreachable
        expr: max by (cluster) (holdfast_compute_cluster_reachable) == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: No controller reaches cluster {{ $labels.cluster }}, so its VMs cannot be started, stopped or recovered.
      - alert: HoldfastOrphanedVmPods
        expr: max by (cluster) (holdfast_compute_cluster_orphaned_pods) > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} VM pods in cluster {{ $labels.cluster }} belong to no ComputeNode."
      - alert: HoldfastBackupOverdue
        expr: max by (namespace, name, schedule) (holdfast_computenode_backup_overdue) == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: VM {{ $labels.namespace }}/{{ $labels.name }} has no good backup as new as schedule {{ $labels.schedule }} calls for. See holdfast get backups.
      - alert: HoldfastBackupScheduleStalled
        expr: max by (namespace, name, reason) (holdfast_backup_schedule_stalled) == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Backup schedule {{ $labels.namespace }}/{{ $labels.name }} is stalled: {{ $labels.reason }}. See holdfast get schedules."
      - alert: HoldfastBackupRepositoryFailed
        expr: max by (namespace, name) (holdfast_backup_repository_failed) == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: Backup repository {{ $labels.namespace }}/{{ $labels.name }} cannot be read. See holdfast get repositories.
      - alert: HoldfastBackupVerificationOverdue
        expr: max by (namespace, name) (holdfast_backup_repository_verification_overdue) == 1
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: The data of backup repository {{ $labels.namespace }}/{{ $labels.name }} has not been read back for 9 days.
