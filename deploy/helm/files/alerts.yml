# Alerts for Holdfast groups. docs/operating/alerts.md explains each alert and what to do about it.
#
# A dead process exports nothing, so some rules use the sentinels' view of it (holdfast_instance_up). The scrape job may have
# any name. If it starts with "holdfast", targets are checked from the first scrape; otherwise once they have responded.
#
# Several groups may have the same name, and one must never silence another's alerts. So the rules combine a group's processes by
# dropping only the labels of a single process, and keep the job and all labels that you add. Where those are equal too, the
# primary's address tells the sentinels of two groups apart, and the replication ID their nodes.
#
# To check this file: promtool check rules; promtool test rules *_test.yml
groups:
  - name: holdfast
    rules:
      # Records redis_up as redis_exporter does, so that existing rules (redis_up == 0) detect a dead process.
      - record: redis_up
        expr: up{job=~"holdfast.*"} == 0 or (up == 0 and on (job, instance) count_over_time(holdfast_build_info[1d]))

      # These are 1 for each sentinel and node, with the label that distinguishes its group from others of the same name.
      - record: holdfast:sentinel_group
        expr: group without (master_status) (redis_sentinel_master_status)
      - record: holdfast:node_group
        expr: topk by (job, instance) (1, group by (job, instance, master_replid) (redis_instance_info))

      - alert: HoldfastProcessDown
        expr: up{job=~"holdfast.*"} == 0 or (up == 0 and on (job, instance) count_over_time(holdfast_build_info[1d]))
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is not responding to scrapes"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastprocessdown"

      - alert: HoldfastNoPrimary
        # This metric drops as soon as the primary stops responding, before the sentinels mark it as down.
        expr: >
          max without (instance, host, node, pod) (
            holdfast_group_writable * ignoring (master_address) group_left (master_address) holdfast:sentinel_group
            or ignoring (master_address) holdfast_group_writable
          ) == 0
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "Clients cannot write to {{ $labels.master_name }}"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastnoprimary"

      - alert: HoldfastDataWait
        expr: max without (instance, host, node, pod) (holdfast_data_wait) == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.master_name }} has no primary: the failover is waiting for an unreachable node with newer data"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastdatawait"

      - alert: HoldfastInstanceDown
        expr: max without (instance, host, node, pod, kind) (holdfast_instance_up) == 0
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "No sentinel of {{ $labels.master_name }} can reach {{ $labels.instance_address }}"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastinstancedown"

      - alert: HoldfastOneWayCut
        expr: >
          max without (instance, host, node, pod, kind) (holdfast_instance_up) == 1
          and min without (instance, host, node, pod, kind) (holdfast_instance_up) == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Some sentinels of {{ $labels.master_name }} can reach {{ $labels.instance_address }} and others cannot"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastonewaycut"

      - alert: HoldfastNoQuorum
        expr: min without (instance, host, node, pod, message) (redis_sentinel_master_ckquorum_status) == 0
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.master_name }} may be unable to fail over: a sentinel cannot reach a quorum or a majority"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastnoquorum"

      - record: holdfast:recent_failovers
        expr: >
          sum without (instance, host, node, pod, trigger) (
            increase(holdfast_failovers_total[10m]) * ignoring (master_address, trigger, result) group_left (master_address) holdfast:sentinel_group
            or ignoring (master_address) increase(holdfast_failovers_total[10m])
          )

      - alert: HoldfastFailover
        expr: sum without (master_address, result) (holdfast:recent_failovers{result=~"success|timeout"}) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.master_name }} was failed over"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastfailover"

      # A sentinel that lost the election, or was superseded by another one, does not count as a failure. One that is gone
      # has no address of a primary, so the last line compares it with its namesakes.
      - alert: HoldfastFailoversFail
        expr: >
          sum without (result) (holdfast:recent_failovers{result!~"success|timeout|superseded"}) > 0
          unless sum without (result) (holdfast:recent_failovers{result=~"success|timeout"}) > 0
          unless sum without (result, master_address) (holdfast:recent_failovers{result=~"success|timeout"}) > 0
        labels: {severity: critical}
        annotations:
          summary: "A failover of {{ $labels.master_name }} ended without a new primary"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastfailoversfail"

      # A busy period is often shorter than the scrape interval, so one sample is enough.
      - alert: HoldfastPrimaryBusy
        expr: max without (instance, host, node, pod, kind) (max_over_time(holdfast_instance_busy_seconds{kind="primary"}[5m])) > 1
        labels: {severity: warning}
        annotations:
          summary: "A slow command on {{ $labels.instance_address }} blocked the clients of {{ $labels.master_name }}"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastprimarybusy"

      - alert: HoldfastNodeSick
        expr: max without (instance, host, node, pod) (holdfast_sick_write_wait_seconds)
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Writes on {{ $labels.instance_address }} of {{ $labels.master_name }} are waiting for its {{ $labels.cause }}"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastnodesick"

      - alert: HoldfastConfigDiffers
        expr: max without (instance, host, node, pod) (holdfast_config_differs) == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A failover of {{ $labels.master_name }} to {{ $labels.instance_address }} would change {{ $labels.setting }}"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastconfigdiffers"

      - alert: HoldfastDataKept
        expr: increase(holdfast_kept_data_added_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} saved data to kept-data before discarding it"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastdatakept"

      # This fires per proxy, because one may be partitioned from a group that is healthy.
      - alert: HoldfastProxyNoPrimary
        expr: holdfast_proxy_primary_up == 0
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "The proxy {{ $labels.instance }} cannot reach a primary of {{ $labels.master_name }}"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastproxynoprimary"

      - alert: HoldfastProxyDisconnects
        expr: increase(holdfast_proxy_disconnects_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The proxy {{ $labels.instance }} disconnected clients of {{ $labels.master_name }}: {{ $labels.reason }}"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastproxydisconnects"

      # This fires per node, because a partitioned node rejects requests while the others keep serving.
      - alert: HoldfastClusterDown
        expr: redis_cluster_state == 0
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is rejecting requests because it considers the cluster down"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastclusterdown"

      - alert: HoldfastShardWithoutReplica
        expr: max without (instance, host, node, pod) (holdfast_cluster_shards_without_replica) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Cluster shards without a replica to promote: {{ $value }}"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastshardwithoutreplica"

      - alert: HoldfastSitesDiverged
        expr: holdfast_site_link_diverged == 1
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "The sites {{ $labels.site_name }} and {{ $labels.peer }} have diverged and exchange no writes"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastsitesdiverged"

      - alert: HoldfastSiteLinkDown
        expr: holdfast_site_link_up == 0 unless holdfast_site_link_diverged == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The site {{ $labels.site_name }} is not linked with {{ $labels.peer }}"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastsitelinkdown"

      - alert: HoldfastSiteRoundsStalled
        expr: holdfast_site_rounds_stalled == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The site {{ $labels.site_name }} cannot free its metadata because its rounds are stalled"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastsiteroundsstalled"

      - alert: HoldfastSiteMetadataHalfFull
        expr: >
          holdfast_site_metadata_bytes / holdfast_site_metadata_limit_bytes > 0.5
          and on (job, instance) redis_instance_info{role="master"}
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The site {{ $labels.site_name }} uses {{ $value | humanizePercentage }} of site-metadata-limit"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastsitemetadatahalffull"

      - alert: HoldfastReplicaLinkDown
        expr: redis_master_link_up == 0
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is disconnected from its primary {{ $labels.master_host }}:{{ $labels.master_port }}"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastreplicalinkdown"

      - alert: HoldfastNoReplica
        expr: max without (instance, host, node, pod) (redis_sentinel_master_ok_slaves) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.master_name }} has no healthy replica to promote"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastnoreplica"

      - alert: HoldfastWritesNotSaved
        expr: redis_aof_last_write_status == 0 or redis_rdb_last_bgsave_status == 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot write its data to disk"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastwritesnotsaved"

      - alert: HoldfastStateNotSaved
        expr: increase(holdfast_state_save_errors_total[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot save its state"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfaststatenotsaved"

      - alert: HoldfastWritesRefused
        expr: holdfast_writes_refused{reason!~"cluster|loading"} == 1
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is rejecting writes: {{ $labels.reason }}"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastwritesrefused"

      - alert: HoldfastStrictModeDegraded
        expr: holdfast_strict_state{state=~"alone|unguarded|waiting|starting|fenced"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Strict mode on {{ $labels.instance }} is in the state {{ $labels.state }}"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfaststrictmodedegraded"

      - alert: HoldfastWritesPossiblyLost
        expr: max without (instance, host, node, pod) (holdfast_strict_possible_loss_timestamp_seconds > 0) > time() - 3600
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.master_name }} has recovered from a crash of several nodes, and may have lost its last writes"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastwritespossiblylost"

      # A node that evicts keys is expected to be full.
      - alert: HoldfastMemoryNearlyFull
        expr: >
          redis_memory_used_bytes / (redis_memory_max_bytes > 0) > 0.9
          and on (job, instance) redis_instance_info{maxmemory_policy="noeviction"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} will soon reject writes: {{ $value | humanizePercentage }} of maxmemory is used"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastmemorynearlyfull"

      - alert: HoldfastMemoryPressure
        expr: max without (level) (holdfast_memory_pressure{level=~"high|critical"}) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is close to the memory limit of its host or container, and slows or rejects writes"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastmemorypressure"

      # A node has these series only after a backup script has reported to it, and loses them when it restarts. So the rules
      # look back for a week, and take the newest report of any node in a joined group. They do so once for the group's name,
      # which includes nodes that are gone, and once for each replication ID. The longer list of labels covers replaced pods.
      - record: holdfast:backup_last_success_timestamp_seconds
        expr: >
          max without (instance, host, node, pod, controller_revision_hash, statefulset_kubernetes_io_pod_name, apps_kubernetes_io_pod_index) (
            last_over_time(holdfast_backup_last_success_timestamp_seconds{master_name!=""}[7d])
            or last_over_time(holdfast_backup_last_success_timestamp_seconds{master_name!=""}[7d]) * on (job, instance) group_left (master_replid) holdfast:node_group
          )
          or last_over_time(holdfast_backup_last_success_timestamp_seconds{master_name=""}[7d])
      - record: holdfast:backup_last_failure_timestamp_seconds
        expr: >
          max without (instance, host, node, pod, controller_revision_hash, statefulset_kubernetes_io_pod_name, apps_kubernetes_io_pod_index) (
            last_over_time(holdfast_backup_last_failure_timestamp_seconds{master_name!=""}[7d])
            or last_over_time(holdfast_backup_last_failure_timestamp_seconds{master_name!=""}[7d]) * on (job, instance) group_left (master_replid) holdfast:node_group
          )
          or last_over_time(holdfast_backup_last_failure_timestamp_seconds{master_name=""}[7d])

      - alert: HoldfastBackupFailed
        expr: max without (master_replid) (holdfast:backup_last_failure_timestamp_seconds > holdfast:backup_last_success_timestamp_seconds)
        labels: {severity: warning}
        annotations:
          summary: "The last backup of {{ or $labels.master_name $labels.instance }} has failed"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastbackupfailed"

      # The limit allows for a daily schedule.
      - alert: HoldfastBackupOverdue
        expr: max without (master_replid) (time() - (holdfast:backup_last_success_timestamp_seconds > 0)) > 26 * 3600
        labels: {severity: warning}
        annotations:
          summary: "The newest backup of {{ or $labels.master_name $labels.instance }} is {{ $value | humanizeDuration }} old"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastbackupoverdue"

      # The archiver reports to the nodes, which still show its last report when it is dead. A node without group-name counts
      # only while it is up, because it misses the reports otherwise. Redis and Valkey take no reports, so the archiver's own
      # metric counts too, for as long as it is a scrape target. A time in the future would hide a dead archiver, so it counts as 0.
      - record: holdfast:node_archived_until_timestamp_seconds
        expr: >
          last_over_time(holdfast_backup_archived_until_timestamp_seconds[7d]) <= time() + 60
          or 0 * last_over_time(holdfast_backup_archived_until_timestamp_seconds[7d])
      - record: holdfast:backup_archived_until_timestamp_seconds
        expr: >
          max without (instance, host, node, pod, controller_revision_hash, statefulset_kubernetes_io_pod_name, apps_kubernetes_io_pod_index) (
            holdfast:node_archived_until_timestamp_seconds{master_name!=""}
            or holdfast:node_archived_until_timestamp_seconds{master_name!=""} * on (job, instance) group_left (master_replid) holdfast:node_group
          )
          or (holdfast:node_archived_until_timestamp_seconds{master_name=""} and on (job, instance) up == 1)
          or (
            (last_over_time(holdfast_archive_newest_timestamp_seconds[7d]) <= time() + 60 or 0 * last_over_time(holdfast_archive_newest_timestamp_seconds[7d]))
            and on (job, instance) up
          )

      # The value is 0 until the first upload, and -1 after REPLCONF BACKUP NONE.
      - alert: HoldfastArchiveStale
        expr: >
          max without (master_replid) (
            time() - (holdfast:backup_archived_until_timestamp_seconds > 0) > 15 * 60
            or (holdfast:backup_archived_until_timestamp_seconds == 0 and holdfast:backup_archived_until_timestamp_seconds offset 15m == 0)
          )
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The archive of {{ or $labels.master_name $labels.instance }} is {{ if $value }}{{ $value | humanizeDuration }} behind{{ else }}still empty, or dated in the future{{ end }}"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastarchivestale"

      - alert: HoldfastClientsNearlyFull
        expr: redis_connected_clients / redis_config_maxclients > 0.9
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} will soon reject clients: {{ $value | humanizePercentage }} of maxclients are connected"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastclientsnearlyfull"

      - alert: HoldfastCertificateExpires
        # Short-lived certificates are renewed with a half or a third of their lifetime left, and must not fire this.
        expr: |
          holdfast_tls_certificate_expiry_timestamp_seconds - time() < 7 * 86400
          unless holdfast_tls_certificate_expiry_timestamp_seconds - time()
            > (holdfast_tls_certificate_expiry_timestamp_seconds - holdfast_tls_certificate_start_timestamp_seconds) / 4
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has a TLS certificate that expires in {{ $value | humanizeDuration }}"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastcertificateexpires"

      - alert: HoldfastEventLoopStalls
        expr: rate(holdfast_event_loop_stall_seconds_sum[1m]) > 0.2
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} spends more than 20% of its time in slow event loop iterations"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfasteventloopstalls"
