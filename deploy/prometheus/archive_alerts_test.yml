# promtool test rules deploy/prometheus/archive_alerts_test.yml
rule_files:
  - alerts.yml

evaluation_interval: 1m

tests:
  - interval: 1m
    input_series:
      # The archiver dies, and then the node restarts.
      - series: 'holdfast_backup_archived_until_timestamp_seconds{instance="a1", master_name="dead"}'
        values: "_ 60x3 stale"
      # One node misses the reports, which does not matter. A scraped archiver that is behind does, because it may archive a
      # Redis group of the same name.
      - series: 'holdfast_backup_archived_until_timestamp_seconds{instance="b1", master_name="current"}'
        values: "_ 60x30"
      - series: 'holdfast_backup_archived_until_timestamp_seconds{instance="b2", master_name="current"}'
        values: "_ 60+60x30"
      - series: 'holdfast_archive_newest_timestamp_seconds{job="holdfast", instance="b3", master_name="current"}'
        values: "_ 60x30"
      - series: 'up{job="holdfast", instance="b3"}'
        values: "1x30"
      # The operator has sent REPLCONF BACKUP NONE.
      - series: 'holdfast_backup_archived_until_timestamp_seconds{instance="c1", master_name="ended"}'
        values: "_ 60 -1 stale"
      # Nodes without group-name are judged one by one, unless they are down.
      - series: 'holdfast_backup_archived_until_timestamp_seconds{instance="d1"}'
        values: "_ 60x30"
      - series: 'up{instance="d1"}'
        values: "1x30"
      - series: 'holdfast_backup_archived_until_timestamp_seconds{instance="d2"}'
        values: "_ 60 stale"
      - series: 'up{instance="d2"}'
        values: "1 1 0x30"
    alert_rule_test:
      - eval_time: 16m
        alertname: HoldfastArchiveStale
        exp_alerts: []
      - eval_time: 20m
        alertname: HoldfastArchiveStale
        exp_alerts:
          - exp_labels: {severity: warning, master_name: dead}
            exp_annotations:
              summary: "The archive of dead is 19m 0s behind"
              runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastarchivestale"
          - exp_labels: {severity: warning, job: holdfast, instance: b3, master_name: current}
            exp_annotations:
              summary: "The archive of current is 19m 0s behind"
              runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastarchivestale"
          - exp_labels: {severity: warning, instance: d1}
            exp_annotations:
              summary: "The archive of d1 is 19m 0s behind"
              runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastarchivestale"

  - interval: 1m
    input_series:
      # One archiver never stores anything, and the other needs ten minutes for its first upload.
      - series: 'holdfast_backup_archived_until_timestamp_seconds{instance="a1", master_name="empty"}'
        values: "0x30"
      - series: 'holdfast_backup_archived_until_timestamp_seconds{instance="b1", master_name="large"}'
        values: "0x9 600+60x20"
    alert_rule_test:
      - eval_time: 15m
        alertname: HoldfastArchiveStale
        exp_alerts: []
      - eval_time: 16m
        alertname: HoldfastArchiveStale
        exp_alerts:
          - exp_labels: {severity: warning, master_name: empty}
            exp_annotations:
              summary: "The archive of empty is still empty, or dated in the future"
              runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastarchivestale"

  - interval: 1m
    input_series:
      # These archivers follow Redis. The first dies, the second works, and the third is no longer a scrape target.
      - series: 'holdfast_archive_newest_timestamp_seconds{job="holdfast", instance="r1"}'
        values: "_ 60 stale"
      - series: 'up{job="holdfast", instance="r1"}'
        values: "1 1 0x30"
      - series: 'holdfast_archive_newest_timestamp_seconds{job="holdfast", instance="r2"}'
        values: "_ 60+60x30"
      - series: 'up{job="holdfast", instance="r2"}'
        values: "1x30"
      - series: 'holdfast_archive_newest_timestamp_seconds{job="holdfast", instance="r3"}'
        values: "_ 60 stale"
      - series: 'up{job="holdfast", instance="r3"}'
        values: "1 1 stale"
    alert_rule_test:
      - eval_time: 20m
        alertname: HoldfastArchiveStale
        exp_alerts:
          - exp_labels: {severity: warning, job: holdfast, instance: r1}
            exp_annotations:
              summary: "The archive of r1 is 19m 0s behind"
              runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastarchivestale"

  - interval: 1m
    input_series:
      # A host died while its clock was two hours ahead. Its node's last value must not hide that the archiver died with it.
      - series: 'holdfast_backup_archived_until_timestamp_seconds{instance="a1", master_name="dead"}'
        values: "_ 7260 stale"
      - series: 'holdfast_backup_archived_until_timestamp_seconds{instance="a2", master_name="dead"}'
        values: "_ 60x30"
      # These archivers follow Redis with such a clock. The first dies, and the clock of the second is corrected.
      - series: 'holdfast_archive_newest_timestamp_seconds{job="holdfast", instance="r1"}'
        values: "_ 7260 stale"
      - series: 'up{job="holdfast", instance="r1"}'
        values: "1 1 0x30"
      - series: 'holdfast_archive_newest_timestamp_seconds{job="holdfast", instance="r2"}'
        values: "_ 7260 120+60x30"
      - series: 'up{job="holdfast", instance="r2"}'
        values: "1x30"
    alert_rule_test:
      - eval_time: 20m
        alertname: HoldfastArchiveStale
        exp_alerts:
          - exp_labels: {severity: warning, master_name: dead}
            exp_annotations:
              summary: "The archive of dead is 19m 0s behind"
              runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastarchivestale"
          - exp_labels: {severity: warning, job: holdfast, instance: r1}
            exp_annotations:
              summary: "The archive of r1 is still empty, or dated in the future"
              runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastarchivestale"
