# Alerts for Holdfast groups. A dead process has no series of its own, so what a process cannot say of itself is asked of
# the sentinels (holdfast_instance_up). The job may have any name: one that begins with "holdfast" is known from the first
# scrape, others once a process has answered. What each alert means and what to do: docs/operating/alerts.md.
# Check: promtool check rules; promtool test rules alerts_test.yml
groups:
  - name: holdfast
    rules:
      # As redis_exporter has it, so that rules made for it (redis_up == 0) see a dead process too.
      - record: redis_up
        expr: up{job=~"holdfast.*"} == 0 or (up == 0 and on (job, instance) count_over_time(holdfast_build_info[1d]))

      - alert: HoldfastProcessDown
        expr: up{job=~"holdfast.*"} == 0 or (up == 0 and on (job, instance) count_over_time(holdfast_build_info[1d]))
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer its scrape"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastprocessdown"

      - alert: HoldfastNoPrimary
        # From the first silence on: until the sentinels fail over, they say that the primary is ok.
        expr: max by (master_name) (holdfast_group_writable) == 0
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "Clients cannot write to {{ $labels.master_name }}"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastnoprimary"

      - alert: HoldfastDataWait
        expr: max by (master_name) (holdfast_data_wait) == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.master_name }} has no primary: a node that is away has newer data than the replicas that are up"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastdatawait"

      - alert: HoldfastInstanceDown
        expr: max by (master_name, instance_address) (holdfast_instance_up) == 0
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "No sentinel of {{ $labels.master_name }} reaches {{ $labels.instance_address }}"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastinstancedown"

      - alert: HoldfastOneWayCut
        expr: >
          max by (master_name, instance_address) (holdfast_instance_up) == 1
          and min by (master_name, instance_address) (holdfast_instance_up) == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Some sentinels of {{ $labels.master_name }} reach {{ $labels.instance_address }} and some do not"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastonewaycut"

      - alert: HoldfastNoQuorum
        expr: min by (master_name) (redis_sentinel_master_ckquorum_status) == 0
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.master_name }} could not be failed over: a sentinel cannot reach the quorum or the majority"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastnoquorum"

      - alert: HoldfastFailover
        expr: sum by (master_name) (increase(holdfast_failovers_total{result=~"success|timeout"}[10m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.master_name }} was failed over"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastfailover"

      # A sentinel that lost the election, or was overtaken, has not failed.
      - alert: HoldfastFailoversFail
        expr: >
          sum by (master_name) (increase(holdfast_failovers_total{result!~"success|timeout|superseded"}[10m])) > 0
          unless sum by (master_name) (increase(holdfast_failovers_total{result=~"success|timeout"}[10m])) > 0
        labels: {severity: critical}
        annotations:
          summary: "A failover of {{ $labels.master_name }} came to nothing"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastfailoversfail"

      - alert: HoldfastDataKept
        expr: increase(holdfast_kept_data_added_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has kept data that was replaced"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastdatakept"

      # Each node says so of itself: one that is cut off serves no requests while the others go on.
      - alert: HoldfastClusterDown
        expr: redis_cluster_state == 0
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} serves no requests of its cluster"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastclusterdown"

      - alert: HoldfastShardWithoutReplica
        expr: max(holdfast_cluster_shards_without_replica) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "In {{ $value }} shards of the cluster no replica could take over"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastshardwithoutreplica"

      - alert: HoldfastReplicaLinkDown
        expr: redis_master_link_up == 0
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has lost its primary {{ $labels.master_host }}:{{ $labels.master_port }}"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastreplicalinkdown"

      - alert: HoldfastNoReplica
        expr: max by (master_name) (redis_sentinel_master_ok_slaves) == 0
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
          summary: "{{ $labels.instance }} refuses writes: {{ $labels.reason }}"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastwritesrefused"

      - alert: HoldfastStrictModeDegraded
        expr: holdfast_strict_state{state=~"alone|waiting|starting|fenced"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Strict mode is {{ $labels.state }} at {{ $labels.instance }}"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfaststrictmodedegraded"

      # Where keys are evicted, full is how it should be.
      - alert: HoldfastMemoryNearlyFull
        expr: >
          redis_memory_used_bytes / (redis_memory_max_bytes > 0) > 0.9
          and on (job, instance) redis_instance_info{maxmemory_policy="noeviction"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} will soon refuse writes: {{ $value | humanizePercentage }} of maxmemory is used"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastmemorynearlyfull"

      - alert: HoldfastClientsNearlyFull
        expr: redis_connected_clients / redis_config_maxclients > 0.9
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} will soon refuse clients: {{ $value | humanizePercentage }} of maxclients are connected"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastclientsnearlyfull"

      - alert: HoldfastCertificateExpires
        # Some live only for days, and are renewed when half or a third of that is left.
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
          summary: "{{ $labels.instance }} spends more than a fifth of its time in long turns of its event loop"
          runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfasteventloopstalls"
