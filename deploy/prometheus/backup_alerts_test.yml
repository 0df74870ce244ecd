# promtool test rules deploy/prometheus/backup_alerts_test.yml
#
# These cases span more than a day, so they need a longer interval than those in alerts_test.yml.
rule_files:
  - alerts.yml

evaluation_interval: 1h

tests:
  - interval: 1h
    input_series:
      # The node restarts after one backup, and no other backup follows.
      - series: 'holdfast_backup_last_success_timestamp_seconds{instance="a1", master_name="restarted"}'
        values: "_ 3600 stale"
      - series: 'holdfast_backup_last_failure_timestamp_seconds{instance="a1", master_name="restarted"}'
        values: "_ 0 stale"
      # A backup fails during a failover, and the later ones use the new primary.
      - series: 'holdfast_backup_last_success_timestamp_seconds{instance="b1", master_name="moved"}'
        values: "_ 3600x40"
      - series: 'holdfast_backup_last_failure_timestamp_seconds{instance="b1", master_name="moved"}'
        values: "_ 0 7200x40"
      - series: 'holdfast_backup_last_success_timestamp_seconds{instance="b2", master_name="moved"}'
        values: "_ _ _ 10800+3600x40"
      - series: 'holdfast_backup_last_failure_timestamp_seconds{instance="b2", master_name="moved"}'
        values: "_ _ _ 0x40"
      # The operator has ended the backups with REPLCONF BACKUP NONE.
      - series: 'holdfast_backup_last_success_timestamp_seconds{instance="c1", master_name="ended"}'
        values: "_ 3600 0 stale"
      - series: 'holdfast_backup_last_failure_timestamp_seconds{instance="c1", master_name="ended"}'
        values: "_ 0 0 stale"
      # Nodes without group-name are judged one by one. No backup of the third has ever succeeded.
      - series: 'holdfast_backup_last_success_timestamp_seconds{instance="d1"}'
        values: "_ 3600x40"
      - series: 'holdfast_backup_last_failure_timestamp_seconds{instance="d1"}'
        values: "_ 0x40"
      - series: 'holdfast_backup_last_success_timestamp_seconds{instance="d2"}'
        values: "_ 3600+3600x40"
      - series: 'holdfast_backup_last_failure_timestamp_seconds{instance="d2"}'
        values: "_ 0x40"
      - series: 'holdfast_backup_last_success_timestamp_seconds{instance="d3"}'
        values: "_ 0x40"
      - series: 'holdfast_backup_last_failure_timestamp_seconds{instance="d3"}'
        values: "_ 3600x40"
      # This node is never backed up.
      - series: 'holdfast_build_info{instance="e1", component="node"}'
        values: "1x40"
    alert_rule_test:
      - eval_time: 2h
        alertname: HoldfastBackupFailed
        exp_alerts:
          - exp_labels: {severity: warning, master_name: moved}
            exp_annotations:
              summary: "The last backup of moved has failed"
              runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastbackupfailed"
          - exp_labels: {severity: warning, instance: d3}
            exp_annotations:
              summary: "The last backup of d3 has failed"
              runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastbackupfailed"
      - eval_time: 3h
        alertname: HoldfastBackupFailed
        exp_alerts:
          - exp_labels: {severity: warning, instance: d3}
            exp_annotations:
              summary: "The last backup of d3 has failed"
              runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastbackupfailed"
      - eval_time: 27h
        alertname: HoldfastBackupOverdue
        exp_alerts: []
      - eval_time: 28h
        alertname: HoldfastBackupOverdue
        exp_alerts:
          - exp_labels: {severity: warning, master_name: restarted}
            exp_annotations:
              summary: "The newest backup of restarted is 1d 3h 0m 0s old"
              runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastbackupoverdue"
          - exp_labels: {severity: warning, instance: d1}
            exp_annotations:
              summary: "The newest backup of d1 is 1d 3h 0m 0s old"
              runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastbackupoverdue"
