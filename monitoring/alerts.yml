# Prometheus alert rules for Rill. They assume one scrape job for each cluster,
# with an account in $ops. Adjust the limits for lag to your workload.
# Each kind of problem that `rillctl status` can show has a rule; the others watch trends.
groups:
  - name: rill
    rules:
      - alert: RillNodeDown
        expr: up == 0 and on (job, instance) max_over_time(rill_up[1d])
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook: docs/alerts.md#rillnodedown
          summary: Node {{ $labels.instance }} does not answer scrapes.

      - alert: RillStoreUnavailable
        expr: rill_up == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook: docs/alerts.md#rillstoreunavailable
          summary: The store on {{ $labels.instance }} is not open. See the agent's log.

      - alert: RillAgentSilent
        expr: rill_problem{kind="agent_silent"} == 1 and on (job, instance) rill_up == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          runbook: docs/alerts.md#rillagentsilent
          summary: The agent of {{ $labels.instance }} does not report its problems, so other alerts may be missing.

      - alert: RillCheckFailed
        expr: max by (job, instance, part) (rill_problem_since_timestamp_seconds{kind="check_failed"})
        for: 5m
        labels: {severity: critical}
        annotations:
          runbook: docs/alerts.md#rillcheckfailed
          summary: Node {{ $labels.instance }} cannot check its {{ $labels.part }}, so other alerts may be missing.

      - alert: RillJobFailing
        expr: max by (job, instance, background_job) (rill_problem_since_timestamp_seconds{kind="job_failing"})
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook: docs/alerts.md#rilljobfailing
          summary: The background job {{ $labels.background_job }} keeps failing on {{ $labels.instance }}.

      - alert: RillNoMaster
        expr: sum by (job) (rill_role{role="master"}) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook: docs/alerts.md#rillnomaster
          summary: Cluster {{ $labels.job }} has no master, so appends fail.

      - alert: RillNodeWithoutRole
        expr: rill_problem{kind="no_role"} == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook: docs/alerts.md#rillnodewithoutrole
          summary: Node {{ $labels.instance }} is neither master nor replica.

      - alert: RillReplicaBehind
        expr: rill_replication_lag_events > 10000
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook: docs/alerts.md#rillreplicabehind
          summary: Node {{ $labels.instance }} is {{ $value }} events behind its master.

      - alert: RillHistoryConflict
        expr: max by (job) (rill_problem{kind="conflict"}) == 1
        labels: {severity: critical}
        annotations:
          runbook: docs/alerts.md#rillhistoryconflict
          summary: >-
            Nodes of {{ $labels.job }} hold different histories. On the node that does not serve,
            `rillctl rebuild-cluster --force` keeps its store, and `rillctl rejoin` that of the others.

      - alert: RillNodeStalled
        expr: rill_problem{kind="stalled"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook: docs/alerts.md#rillnodestalled
          summary: Node {{ $labels.instance }} is behind its master and makes no progress.

      - alert: RillMemberStalled
        expr: max by (job) (rill_problem{kind="member_stalled"}) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          runbook: docs/alerts.md#rillmemberstalled
          summary: A member of {{ $labels.job }} makes no progress. See `rillctl cluster`.

      - alert: RillMemberUnreachable
        expr: max by (job, member) (rill_problem_since_timestamp_seconds{kind="member_unreachable"})
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook: docs/alerts.md#rillmemberunreachable
          summary: Other nodes of {{ $labels.job }} cannot reach the member {{ $labels.member }}.

      - alert: RillMemberDiffers
        expr: max by (job, member) (rill_problem_since_timestamp_seconds{kind="member_differs"})
        for: 15m
        labels: {severity: warning}
        annotations:
          runbook: docs/alerts.md#rillmemberdiffers
          summary: The node {{ $labels.member }} of {{ $labels.job }} is not set up like the others.

      - alert: RillStoreSetAside
        expr: rill_problem{kind="set_aside"} == 1
        labels: {severity: warning}
        annotations:
          runbook: docs/alerts.md#rillstoresetaside
          summary: >-
            Node {{ $labels.instance }} has set aside data that its store may not have,
            or its files from before an upgrade. Run `rillctl set-aside` there.

      - alert: RillSegmentDamaged
        expr: rill_problem{kind="damaged"} == 1
        labels: {severity: critical}
        annotations:
          runbook: docs/alerts.md#rillsegmentdamaged
          summary: >-
            Node {{ $labels.instance }} has a damaged file with events. The agent's log says which.
            It mends it from another member or its backup. If neither has the file, stop it and run rillctl repair.

      - alert: RillBackupIncomplete
        expr: rill_problem{kind="backup_incomplete"} == 1
        labels: {severity: critical}
        annotations:
          runbook: docs/alerts.md#rillbackupincomplete
          summary: >-
            The continuous backup of {{ $labels.instance }} has lost an object.
            `rillctl status` says which, and what cannot be restored.

      - alert: RillBackupLate
        expr: rill_problem{kind="backup_late"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook: docs/alerts.md#rillbackuplate
          summary: >-
            The continuous backup of {{ $labels.instance }} is more than a minute behind.
            Unless it is uploading its first snapshot, the agent's log says why.

      - alert: RillBackupFailing
        expr: rill_problem{kind="backup_failing"} == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          runbook: docs/alerts.md#rillbackupfailing
          summary: >-
            A backup is failing on {{ $labels.instance }}.
            `rillctl status` has the error.

      - alert: RillBackupOff
        expr: rill_problem{kind="backup_off"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook: docs/alerts.md#rillbackupoff
          summary: The store of {{ $labels.instance }} has a continuous backup, but the node has no backup_url.

      - alert: RillBackupNotMain
        expr: rill_problem{kind="backup_not_main"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook: docs/alerts.md#rillbackupnotmain
          summary: After a lost disk, the store of {{ $labels.instance }} would not come back by itself.

      - alert: RillBackupShared
        expr: rill_problem{kind="backup_shared"} == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          runbook: docs/alerts.md#rillbackupshared
          summary: Another copy of the store of {{ $labels.instance }} uses its backup.

      - alert: RillBackupOverdue
        expr: >-
          max by (job) (rill_problem{kind="backup_overdue"}) == 1
          unless time() - max by (job) (rill_backup_last_success_timestamp_seconds) < 26 * 3600
        for: 15m
        labels: {severity: critical}
        annotations:
          runbook: docs/alerts.md#rillbackupoverdue
          summary: No backup of {{ $labels.job }} has succeeded for 26 hours.

      - alert: RillBackupMisplaced
        expr: max by (job, instance, setting) (rill_problem_since_timestamp_seconds{kind="backup_misplaced"})
        labels: {severity: critical}
        annotations:
          runbook: docs/alerts.md#rillbackupmisplaced
          summary: The {{ $labels.setting }} of {{ $labels.instance }} would not outlast its data folder.

      - alert: RillCertificateExpiring
        expr: >-
          rill_gateway_tls_certificate_expiry_timestamp_seconds - time() < 14 * 86400
          or rill_cluster_certificate_expiry_timestamp_seconds - time() < 14 * 86400
          or on (job, instance) rill_problem{kind="certificate_expiring"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook: docs/alerts.md#rillcertificateexpiring
          summary: >-
            The certificate of {{ $labels.instance }}
            {{ if $labels.kind }}is about to expire{{ else }}expires in {{ $value | humanizeDuration }}{{ end }}.

      - alert: RillCertificateUnusable
        expr: max by (job, instance, file) (rill_problem_since_timestamp_seconds{kind="certificate_unusable"})
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook: docs/alerts.md#rillcertificateunusable
          summary: The certificate {{ $labels.file }} of {{ $labels.instance }} has expired, or cannot be used.

      - alert: RillIssuerFailing
        expr: max by (job, instance, issuer) (rill_problem_since_timestamp_seconds{kind="issuer_failing"})
        for: 15m
        labels: {severity: warning}
        annotations:
          runbook: docs/alerts.md#rillissuerfailing
          summary: Node {{ $labels.instance }} cannot refresh the keys of the issuer {{ $labels.issuer }}.

      - alert: RillIssuerUnrestricted
        expr: max by (job, instance, issuer) (rill_problem_since_timestamp_seconds{kind="issuer_unrestricted"})
        labels: {severity: warning}
        annotations:
          runbook: docs/alerts.md#rillissuerunrestricted
          summary: Node {{ $labels.instance }} accepts strangers' tokens from the issuer {{ $labels.issuer }}.

      - alert: RillDiskWillFill
        expr: predict_linear(rill_disk_free_bytes[1h], 86400) < 0
        for: 30m
        labels: {severity: warning}
        annotations:
          runbook: docs/alerts.md#rilldiskwillfill
          summary: At this rate, the disk of {{ $labels.instance }} is full within a day.

      - alert: RillDiskNearlyFull
        expr: rill_problem{kind="disk_nearly_full"} == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          runbook: docs/alerts.md#rilldisknearlyfull
          summary: Node {{ $labels.instance }} has less than a tenth of its disk, or less than 1 GiB, left.

      - alert: RillLocksLocal
        expr: rill_problem{kind="locks_local"} == 1
        labels: {severity: critical}
        annotations:
          runbook: docs/alerts.md#rilllockslocal
          summary: The volume of {{ $labels.instance }} is mounted so that other machines do not see its locks.

      - alert: RillRequestsFailing
        expr: >-
          sum by (job, instance) (rate(rill_requests_total{status="5xx"}[5m]))
          / sum by (job, instance) (rate(rill_requests_total[5m])) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook: docs/alerts.md#rillrequestsfailing
          summary: Node {{ $labels.instance }} fails {{ $value | humanizePercentage }} of its requests.

      - alert: RillAppendsFailing
        expr: >-
          sum by (job, instance, protocol) (rate(rill_append_seconds_count{result="failed"}[5m]))
          / sum by (job, instance, protocol) (rate(rill_append_seconds_count[5m])) > 0.05
        for: 5m
        labels: {severity: critical}
        annotations:
          runbook: docs/alerts.md#rillappendsfailing
          summary: Node {{ $labels.instance }} fails {{ $value | humanizePercentage }} of its appends by {{ $labels.protocol }}.

      - alert: RillAppendsSlow
        expr: >-
          histogram_quantile(0.99,
          sum by (job, instance, le) (rate(rill_append_seconds_bucket{result="written"}[5m]))) > 1
        for: 15m
        labels: {severity: warning}
        annotations:
          runbook: docs/alerts.md#rillappendsslow
          summary: One in a hundred appends on {{ $labels.instance }} takes more than a second.

      - alert: RillCrashLooping
        expr: increase(rill_recoveries_total[30m]) > 3
        labels: {severity: warning}
        annotations:
          runbook: docs/alerts.md#rillcrashlooping
          summary: Node {{ $labels.instance }} keeps recovering its store.

      - alert: RillGroupBehind
        expr: min by (job, stream, group) (rill_group_lag_messages) > 10000
        for: 15m
        labels: {severity: warning}
        annotations:
          runbook: docs/alerts.md#rillgroupbehind
          summary: Group {{ $labels.group }} on {{ $labels.stream }} is {{ $value }} messages behind.

      - alert: RillMessagesParked
        expr: max by (job, stream, group) (rill_problem_since_timestamp_seconds{kind="messages_parked"})
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook: docs/alerts.md#rillmessagesparked
          summary: Group {{ $labels.group }} on {{ $labels.stream }} has parked messages.

      - alert: RillGroupStalled
        expr: max by (job, stream, group) (rill_problem_since_timestamp_seconds{kind="group_stalled"})
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook: docs/alerts.md#rillgroupstalled
          summary: Group {{ $labels.group }} on {{ $labels.stream }} is waiting for an index.

      - alert: RillProjectionFaulted
        expr: max by (job, projection) (rill_problem_since_timestamp_seconds{kind="projection_faulted"})
        for: 1m
        labels: {severity: warning}
        annotations:
          runbook: docs/alerts.md#rillprojectionfaulted
          summary: Projection {{ $labels.projection }} has stopped with an error.

      - alert: RillProjectionStalled
        expr: max by (job, instance, projection) (rill_problem_since_timestamp_seconds{kind="projection_stalled"})
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook: docs/alerts.md#rillprojectionstalled
          summary: Projection {{ $labels.projection }} is enabled, but {{ $labels.instance }} runs no projector.

      - alert: RillPolicyIgnored
        expr: max by (job, stream) (rill_problem_since_timestamp_seconds{kind="policy_ignored"})
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook: docs/alerts.md#rillpolicyignored
          summary: A stream policy, or its switch, in {{ $labels.stream }} is ignored.

      - alert: RillIndexStalled
        expr: max by (job, instance, index) (rill_problem_since_timestamp_seconds{kind="index_stalled"})
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook: docs/alerts.md#rillindexstalled
          summary: Index {{ $labels.index }} is started, but has lost a right, or {{ $labels.instance }} runs no projector.

      - alert: RillIndexFailing
        expr: max by (job, index) (rill_problem_since_timestamp_seconds{kind="index_failing"})
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook: docs/alerts.md#rillindexfailing
          summary: Index {{ $labels.index }} is empty, and its functions fail.

      - alert: RillConnectorMisconfigured
        expr: max by (job, instance, connector) (rill_problem_since_timestamp_seconds{kind="connector_misconfigured"})
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook: docs/alerts.md#rillconnectormisconfigured
          summary: Connector {{ $labels.connector }} has a setting without effect, or secrets that not every node can read; "rillctl status" on {{ $labels.instance }} says which.

      - alert: RillConnectorFailing
        expr: max by (job, connector) (rill_problem_since_timestamp_seconds{kind="connector_failing"})
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook: docs/alerts.md#rillconnectorfailing
          summary: Connector {{ $labels.connector }} cannot deliver; "rillctl connectors show {{ $labels.connector }}" says why.

      - alert: RillConnectorStalled
        expr: max by (job, instance, connector) (rill_problem_since_timestamp_seconds{kind="connector_stalled"})
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook: docs/alerts.md#rillconnectorstalled
          summary: Connector {{ $labels.connector }} is started, but does not run on {{ $labels.instance }}.

      - alert: RillConnectorWarning
        expr: max by (job, connector) (rill_problem_since_timestamp_seconds{kind="connector_warning"})
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook: docs/alerts.md#rillconnectorwarning
          summary: Connector {{ $labels.connector }} has a warning; "rillctl connectors show {{ $labels.connector }}" prints it.

      - alert: RillRebuildFailing
        expr: max by (job, connector) (rill_problem_since_timestamp_seconds{kind="rebuild_failing"})
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook: docs/alerts.md#rillrebuildfailing
          summary: The rebuild of connector {{ $labels.connector }} cannot go on; "rillctl connectors show {{ $labels.connector }}" says why.

      - alert: RillConnectorLagging
        expr: max by (job, connector) (rill_connector_lag_seconds * rill_connector_enabled) > 900
        for: 15m
        labels: {severity: warning}
        annotations:
          runbook: docs/alerts.md#rillconnectorlagging
          summary: Connector {{ $labels.connector }} has yet to deliver an event from {{ $value | humanizeDuration }} ago.

      - alert: RillSwitchStopped
        expr: max by (job) (rill_problem{kind="switch_stopped"}) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook: docs/alerts.md#rillswitchstopped
          summary: Following or mirroring has stopped; "rillctl switch status" says why.

      - alert: RillSwitchSilent
        expr: max by (job) (rill_problem{kind="switch_silent"}) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook: docs/alerts.md#rillswitchsilent
          summary: Following or mirroring does not report, so its lag is unknown.

      - alert: RillSwitchBehind
        expr: max by (job) (rill_problem{kind="switch_behind"}) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook: docs/alerts.md#rillswitchbehind
          summary: Following or mirroring waits, or is far behind; "rillctl switch status" says why.

      - alert: RillSwitchDiffers
        expr: max by (job) (rill_problem{kind="switch_differs"}) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook: docs/alerts.md#rillswitchdiffers
          summary: Streams read differently here and on the other server.

      - alert: RillSeriesOmitted
        expr: max by (job, what) (rill_omitted) > 0
        for: 15m
        labels: {severity: info}
        annotations:
          runbook: docs/alerts.md#rillseriesomitted
          summary: The alerts miss {{ $value }} {{ $labels.what }}, which have no series.
