# Prometheus rules for keelson, which docs/store/monitoring.md explains. keelson replaces the copy
# in a data directory, so keep your changes elsewhere.
#
# Each target needs the label keelson_cluster, and an API server also keelson_role="apiserver".
#
# A process that fails takes its series along. So a rule reads the last value of the past day, and
# `and on (...) up` drops it once the target was removed.
groups:
  - name: keelson-availability
    rules:
      - alert: KeelsonNoQuorum
        expr: |
          group by (keelson_cluster) (up{keelson_cluster!="", keelson_role!="apiserver"})
          unless on (keelson_cluster) etcd_server_has_leader == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: No member of {{ $labels.keelson_cluster }} reports a leader.
          description: Writes fail. Run `keelson status`, and start or reconnect a majority.

      - alert: KeelsonMemberDown
        expr: up{keelson_cluster!="", keelson_role!="apiserver"} == 0
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} of {{ $labels.keelson_cluster }} does not answer.'
          description: Read its log. Start it again, or replace it if its data is lost.

      - alert: KeelsonMemberCutOff
        expr: |
          etcd_server_has_leader{keelson_cluster!=""} == 0
          and on (keelson_cluster) etcd_server_has_leader == 1
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} of {{ $labels.keelson_cluster }} cannot reach the leader.'
          description: Check its log, its certificates and the network between the members.

      - alert: KeelsonMemberNotScraped
        expr: |
          max by (keelson_cluster) (keelson_raft_members and etcd_server_has_leader == 1)
          > count by (keelson_cluster) (up{keelson_cluster!="", keelson_role!="apiserver"})
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.keelson_cluster }} has {{ $value }} members, but fewer targets.'
          description: A member is gone, or Prometheus has an old list. Run `keelson member list`.

      - alert: KeelsonApiServerDown
        expr: up{keelson_cluster!="", keelson_role="apiserver"} == 0
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} of {{ $labels.keelson_cluster }} does not answer.'
          description: Read its log, and the error on Prometheus' page of targets.

      - alert: KeelsonTargetsMissing
        expr: |
          (
            group by (keelson_cluster) (last_over_time(up{keelson_cluster!=""}[1d]))
            unless on (keelson_cluster) up
          )
          or absent_over_time(up{keelson_cluster!=""}[1d])
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: Prometheus has no targets of {{ or $labels.keelson_cluster "any keelson cluster" }}.
          description: No other alert can fire. Check targets.json, and the label keelson_cluster.

  - name: keelson-space
    rules:
      - alert: KeelsonStoreFilling
        expr: |
          (
            last_over_time(etcd_mvcc_db_total_size_in_bytes{keelson_cluster!=""}[1d])
            / last_over_time(etcd_server_quota_backend_bytes[1d]) > 0.8
          )
          and on (keelson_cluster, instance) up
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} of {{ $labels.keelson_cluster }} uses {{ $value | humanizePercentage }} of its quota.'
          description: Find the largest data with `keelson du`. Delete it, or raise the quota.

      - alert: KeelsonIndexFilling
        expr: |
          (
            last_over_time(keelson_store_index_bytes{keelson_cluster!=""}[1d])
            / last_over_time(keelson_store_index_budget_bytes[1d]) > 0.8
          )
          and on (keelson_cluster, instance) up
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} of {{ $labels.keelson_cluster }} uses {{ $value | humanizePercentage }} of its memory for keys.'
          description: Delete keys, revoke leases, or restart the members one at a time with more memory.

      # An alarm belongs to the cluster, so a member that answers overrules the last values.
      - alert: KeelsonStoreFull
        expr: |
          (
            max by (keelson_cluster) (keelson_store_alarms{keelson_cluster!="", kind="noSpace"})
            or max by (keelson_cluster) (
              last_over_time(keelson_store_alarms{keelson_cluster!="", kind="noSpace"}[1d])
              and on (keelson_cluster, instance) up
            )
          ) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.keelson_cluster }} is full, and rejects writes that add data.'
          description: '`keelson status` names the limit, and `keelson du` the largest data.'

      - alert: KeelsonDiskFilling
        expr: |
          (
            last_over_time(keelson_disk_free_bytes{keelson_cluster!=""}[1d])
            / last_over_time(keelson_disk_size_bytes[1d]) < 0.1
          )
          and on (keelson_cluster, instance) up
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The disk of {{ $labels.instance }} of {{ $labels.keelson_cluster }} has {{ $value | humanizePercentage }} free.
          description: Enlarge the disk, or free other files. On a full disk, deletes fail too.

      - alert: KeelsonDiskFailing
        expr: |
          last_over_time(keelson_wal_disk_is_healthy{keelson_cluster!=""}[1d]) == 0
          and on (keelson_cluster, instance) up
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The disk of {{ $labels.instance }} of {{ $labels.keelson_cluster }} is full or stuck.
          description: The member cannot store writes. It resumes by itself when the disk works.

      - alert: KeelsonAuditDiskFilling
        expr: |
          (
            last_over_time(keelson_audit_disk_free_bytes{keelson_cluster!=""}[1d])
            / last_over_time(keelson_audit_disk_size_bytes[1d]) < 0.1
          )
          and on (keelson_cluster, instance) up
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The audit volume of {{ $labels.instance }} of {{ $labels.keelson_cluster }} has {{ $value | humanizePercentage }} free.
          description: Move old audit logs away, or set --audit-log-maxbackup. On a full volume, audited requests fail.

  - name: keelson-data
    rules:
      - alert: KeelsonCorrupt
        expr: |
          (
            max by (keelson_cluster) (keelson_store_alarms{keelson_cluster!="", kind="corrupt"})
            or max by (keelson_cluster) (
              last_over_time(keelson_store_alarms{keelson_cluster!="", kind="corrupt"}[1d])
              and on (keelson_cluster, instance) up
            )
          ) > 0
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.keelson_cluster }} is corrupt, and rejects all writes.'
          description: Restore a backup, or go on with what is readable by `keelson repair`.

      - alert: KeelsonMemberRebuilt
        expr: |
          time() - last_over_time(keelson_store_rebuilt_timestamp_seconds{keelson_cluster!=""}[1d]) < 86400
          and on (keelson_cluster, instance) up
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} of {{ $labels.keelson_cluster }} was corrupt, and has copied the data of a peer.'
          description: Check its disk. member-hints.json in its directory has the cause.

      - alert: KeelsonBackupsOff
        expr: |
          group by (keelson_cluster) (keelson_raft_members{keelson_cluster!=""})
          unless on (keelson_cluster) keelson_backup_interval_seconds
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.keelson_cluster }} has no scheduled backups.'
          description: Start it with --backup-dir. If you take backups in another way, silence this alert.

      - alert: KeelsonBackupFailing
        expr: |
          max by (keelson_cluster) (keelson_backup_is_failing{keelson_cluster!=""}) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: Backups of {{ $labels.keelson_cluster }} fail.
          description: '`keelson status` or the log has the error.'

      - alert: KeelsonBackupOld
        expr: |
          time() - max by (keelson_cluster) (
            last_over_time(keelson_backup_last_success_timestamp_seconds{keelson_cluster!=""}[1d])
          )
          > 2 * max by (keelson_cluster) (last_over_time(keelson_backup_interval_seconds[1d]))
          and on (keelson_cluster) up
        for: 15m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.keelson_cluster }} has no backup from the last two intervals.'
          description: Look for the cause in `keelson status`, and take one with `keelson snapshot save`.

      # A process that answers overrules its last values, since it may have other files now.
      - alert: KeelsonCertificateExpiring
        expr: |
          (
            keelson_certificate_expiration_timestamp_seconds{keelson_cluster!=""}
            or (
              last_over_time(keelson_certificate_expiration_timestamp_seconds{keelson_cluster!=""}[1d])
              and on (keelson_cluster, instance) up == 0
            )
          ) - time() < 30 * 86400
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.file }} of {{ $labels.instance }} of {{ $labels.keelson_cluster }} has {{ $value | humanizeDuration }} left.'
          description: Run `keelson certs renew`, or replace your own file. Remove a CA that is no longer used.
