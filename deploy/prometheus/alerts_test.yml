# promtool test rules deploy/prometheus/alerts_test.yml
rule_files:
  - alerts.yml

evaluation_interval: 5s

tests:
  - interval: 5s
    input_series:
      - series: 'holdfast_writes_refused{instance="n1", reason="isolation"}'
        values: "0 0 0 1x20"
      - series: 'holdfast_failovers_total{instance="s2", master_name="m", trigger="crash", result="not_elected"}'
        values: "0 0 0 0 1x20"
      - series: 'holdfast_failovers_total{instance="s1", master_name="n", trigger="crash", result="no_good_replica"}'
        values: "0 0 0 0 1x20"
      - series: 'holdfast_strict_state{instance="n1", state="alone"}'
        values: "0 1x30"
      - series: 'holdfast_strict_state{instance="n2", state="fenced"}'
        values: "0 1 1 0x28"
      - series: 'holdfast_strict_state{instance="n2", state="on"}'
        values: "1 0 0 1x28"
      - series: 'holdfast_strict_possible_loss_timestamp_seconds{instance="s1", master_name="m"}'
        values: "0 0 10x740"
      - series: 'holdfast_strict_possible_loss_timestamp_seconds{instance="s1", master_name="n"}'
        values: "0x740"
      - series: 'redis_cluster_state{instance="c1"}'
        values: "1 0x30"
      - series: 'redis_cluster_state{instance="c2"}'
        values: "1x30"
      - series: 'holdfast_cluster_shards_without_replica{instance="c1"}'
        values: "0 1x30"
      - series: 'holdfast_cluster_shards_without_replica{instance="c2"}'
        values: "0 2x30"
      - series: 'holdfast_data_wait{instance="s1", master_name="m"}'
        values: "0 0 0 1x20"
      - series: 'holdfast_data_wait{instance="s2", master_name="n"}'
        values: "0x30"
      - series: 'up{instance="n1", job="holdfast"}'
        values: "0x30"
      - series: 'up{instance="n2", job="databases"}'
        values: "1 1 1 0x27"
      - series: 'holdfast_build_info{instance="n2", job="databases", component="node"}'
        values: "1 1 1 _x27"
      - series: 'up{instance="web", job="others"}'
        values: "0x30"
      - series: 'holdfast_instance_up{instance="s1", master_name="m", instance_address="10.0.0.1:6379", kind="primary"}'
        values: "1 1 0x20"
      - series: 'holdfast_instance_up{instance="s2", master_name="m", instance_address="10.0.0.1:6379", kind="primary"}'
        values: "1 1 0x20"
      - series: 'holdfast_instance_up{instance="s1", master_name="m", instance_address="10.0.0.2:6379", kind="replica"}'
        values: "1x30"
      - series: 'holdfast_instance_up{instance="s2", master_name="m", instance_address="10.0.0.2:6379", kind="replica"}'
        values: "0x30"
      # Until the sentinels fail over, they call the dead primary ok.
      - series: 'redis_sentinel_master_status{instance="s1", master_name="m", master_status="ok"}'
        values: "1x30"
      - series: 'holdfast_group_writable{instance="s1", master_name="m"}'
        values: "1 1 0x20"
      - series: 'holdfast_group_writable{instance="s2", master_name="m"}'
        values: "1 1 0x20"
      - series: 'holdfast_group_writable{instance="s1", master_name="n"}'
        values: "0x30"
      - series: 'holdfast_group_writable{instance="s2", master_name="n"}'
        values: "1x30"
      - series: 'redis_sentinel_master_ckquorum_status{instance="s1", master_name="m", message="NOQUORUM"}'
        values: "1 1 1 0x20"
      - series: 'holdfast_failovers_total{instance="s1", master_name="m", trigger="odown", result="success"}'
        values: "0 0 0 0 1x20"
    alert_rule_test:
      - eval_time: 25s
        alertname: HoldfastClusterDown
        exp_alerts:
          - exp_labels: {severity: critical, instance: c1}
            exp_annotations:
              summary: "c1 is rejecting requests because it considers the cluster down"
              runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastclusterdown"
      - eval_time: 90s
        alertname: HoldfastShardWithoutReplica
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "Cluster shards without a replica to promote: 2"
              runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastshardwithoutreplica"
      - eval_time: 25s
        alertname: HoldfastNoPrimary
        exp_alerts:
          - exp_labels: {severity: critical, master_name: m}
            exp_annotations:
              summary: "Clients cannot write to m"
              runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastnoprimary"
      - eval_time: 30s
        alertname: HoldfastDataWait
        exp_alerts:
          - exp_labels: {severity: critical, master_name: m}
            exp_annotations:
              summary: "m has no primary: the failover is waiting for an unreachable node with newer data"
              runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastdatawait"
      - eval_time: 30s
        alertname: HoldfastWritesPossiblyLost
        exp_alerts:
          - exp_labels: {severity: critical, master_name: m}
            exp_annotations:
              summary: "m has recovered from a crash of several nodes, and may have lost its last writes"
              runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastwritespossiblylost"
      - eval_time: 61m
        alertname: HoldfastWritesPossiblyLost
        exp_alerts: []
      - eval_time: 90s
        alertname: HoldfastStrictModeDegraded
        exp_alerts:
          - exp_labels: {severity: critical, instance: n1, state: alone}
            exp_annotations:
              summary: "Strict mode on n1 is in the state alone"
              runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfaststrictmodedegraded"
      - eval_time: 30s
        alertname: HoldfastWritesRefused
        exp_alerts:
          - exp_labels: {severity: critical, instance: n1, reason: isolation}
            exp_annotations:
              summary: "n1 is rejecting writes: isolation"
              runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastwritesrefused"
      - eval_time: 15s
        alertname: HoldfastInstanceDown
        exp_alerts: []
      - eval_time: 40s
        alertname: HoldfastInstanceDown
        exp_alerts:
          - exp_labels: {severity: critical, master_name: m, instance_address: "10.0.0.1:6379"}
            exp_annotations:
              summary: "No sentinel of m can reach 10.0.0.1:6379"
              runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastinstancedown"
      - eval_time: 90s
        alertname: HoldfastOneWayCut
        exp_alerts:
          - exp_labels: {severity: warning, master_name: m, instance_address: "10.0.0.2:6379"}
            exp_annotations:
              summary: "Some sentinels of m can reach 10.0.0.2:6379 and others cannot"
              runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastonewaycut"
      - eval_time: 60s
        alertname: HoldfastNoQuorum
        exp_alerts:
          - exp_labels: {severity: critical, master_name: m}
            exp_annotations:
              summary: "m may be unable to fail over: a sentinel cannot reach a quorum or a majority"
              runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastnoquorum"
      - eval_time: 60s
        alertname: HoldfastFailover
        exp_alerts:
          - exp_labels: {severity: warning, master_name: m}
            exp_annotations:
              summary: "m was failed over"
              runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastfailover"
      - eval_time: 60s
        alertname: HoldfastFailoversFail
        exp_alerts:
          - exp_labels: {severity: critical, master_name: n}
            exp_annotations:
              summary: "A failover of n ended without a new primary"
              runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastfailoversfail"
      - eval_time: 60s
        alertname: HoldfastProcessDown
        exp_alerts:
          - exp_labels: {severity: critical, instance: n1, job: holdfast}
            exp_annotations:
              summary: "n1 is not responding to scrapes"
              runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastprocessdown"
          - exp_labels: {severity: critical, instance: n2, job: databases}
            exp_annotations:
              summary: "n2 is not responding to scrapes"
              runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastprocessdown"
    promql_expr_test:
      - expr: redis_up == 0
        eval_time: 60s
        exp_samples:
          - labels: 'redis_up{instance="n1", job="holdfast"}'
            value: 0
          - labels: 'redis_up{instance="n2", job="databases"}'
            value: 0

  - interval: 5s
    input_series:
      - series: 'holdfast_proxy_primary_up{instance="p1", master_name="m"}'
        values: "1 0x4 1x150"
      # An ordinary failover, which one scrape happens to see.
      - series: 'holdfast_proxy_primary_up{instance="p2", master_name="m"}'
        values: "1 1 1 0 1x150"
      - series: 'holdfast_proxy_disconnects_total{instance="p1", master_name="m", reason="write_lost"}'
        values: "0 0 3x150"
      - series: 'holdfast_proxy_disconnects_total{instance="p1", master_name="m", reason="pinned"}'
        values: "0x150"
      # A restart resets the counter.
      - series: 'holdfast_proxy_disconnects_total{instance="p2", master_name="m", reason="pinned"}'
        values: "7 7 0x150"
    alert_rule_test:
      - eval_time: 15s
        alertname: HoldfastProxyNoPrimary
        exp_alerts:
          - exp_labels: {severity: critical, instance: p1, master_name: m}
            exp_annotations:
              summary: "The proxy p1 cannot reach a primary of m"
              runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastproxynoprimary"
      - eval_time: 30s
        alertname: HoldfastProxyNoPrimary
        exp_alerts: []
      - eval_time: 30s
        alertname: HoldfastProxyDisconnects
        exp_alerts:
          - exp_labels: {severity: warning, instance: p1, master_name: m, reason: write_lost}
            exp_annotations:
              summary: "The proxy p1 disconnected clients of m: write_lost"
              runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastproxydisconnects"
      - eval_time: 11m
        alertname: HoldfastProxyDisconnects
        exp_alerts: []

  - interval: 5s
    input_series:
      - series: 'holdfast_instance_busy_seconds{instance="s1", master_name="m", instance_address="a", kind="primary"}'
        values: "0 4 0x200"
      - series: 'holdfast_instance_busy_seconds{instance="s1", master_name="m", instance_address="b", kind="replica"}'
        values: "0 4 0x200"
      - series: 'holdfast_sick_write_wait_seconds{instance="s1", master_name="m", instance_address="a", cause="disk"}'
        values: "2x12 stale"
      - series: 'holdfast_sick_write_wait_seconds{instance="s1", master_name="m", instance_address="b", cause="cpu"}'
        values: "_x5 2 2 2 stale"
      - series: 'holdfast_config_differs{instance="s1", master_name="m", instance_address="b", setting="maxmemory"}'
        values: "1x140 stale"
      - series: 'holdfast_config_differs{instance="s1", master_name="m", instance_address="b", setting="save"}'
        values: "_x100 1x40 stale"
    alert_rule_test:
      - eval_time: 1m
        alertname: HoldfastPrimaryBusy
        exp_alerts:
          - exp_labels: {severity: warning, master_name: m, instance_address: a}
            exp_annotations:
              summary: "A slow command on a blocked the clients of m"
              runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastprimarybusy"
      - eval_time: 6m
        alertname: HoldfastPrimaryBusy
        exp_alerts: []
      - eval_time: 35s
        alertname: HoldfastNodeSick
        exp_alerts:
          - exp_labels: {severity: critical, master_name: m, instance_address: a, cause: disk}
            exp_annotations:
              summary: "Writes on a of m are waiting for its disk"
              runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastnodesick"
      - eval_time: 2m
        alertname: HoldfastNodeSick
        exp_alerts: []
      - eval_time: 11m
        alertname: HoldfastConfigDiffers
        exp_alerts:
          - exp_labels: {severity: warning, master_name: m, instance_address: b, setting: maxmemory}
            exp_annotations:
              summary: "A failover of m to b would change maxmemory"
              runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastconfigdiffers"
      - eval_time: 13m
        alertname: HoldfastConfigDiffers
        exp_alerts: []

  # A diverged peer is not also reported as down, a short outage is ignored, and replicas do not repeat their primary's alert.
  - interval: 5s
    input_series:
      - series: 'holdfast_site_link_up{instance="a", site_name="paris", peer="tokyo"}'
        values: "0x20"
      - series: 'holdfast_site_link_diverged{instance="a", site_name="paris", peer="tokyo"}'
        values: "1x20"
      - series: 'holdfast_site_link_up{instance="a", site_name="paris", peer="virginia"}'
        values: "0x20"
      - series: 'holdfast_site_link_diverged{instance="a", site_name="paris", peer="virginia"}'
        values: "0x20"
      - series: 'holdfast_site_link_up{instance="a", site_name="paris", peer="oslo"}'
        values: "1x10 0x9"
      - series: 'holdfast_site_link_diverged{instance="a", site_name="paris", peer="oslo"}'
        values: "0x20"
      - series: 'holdfast_site_metadata_bytes{instance="a", site_name="paris"}'
        values: "60x20"
      - series: 'holdfast_site_metadata_limit_bytes{instance="a", site_name="paris"}'
        values: "100x20"
      - series: 'redis_instance_info{instance="a", role="master"}'
        values: "1x20"
      - series: 'holdfast_site_metadata_bytes{instance="b", site_name="paris"}'
        values: "60x20"
      - series: 'holdfast_site_metadata_limit_bytes{instance="b", site_name="paris"}'
        values: "100x20"
      - series: 'redis_instance_info{instance="b", role="slave"}'
        values: "1x20"
      - series: 'holdfast_site_metadata_bytes{instance="c", site_name="paris"}'
        values: "40x20"
      - series: 'holdfast_site_metadata_limit_bytes{instance="c", site_name="paris"}'
        values: "100x20"
      - series: 'redis_instance_info{instance="c", role="master"}'
        values: "1x20"
    alert_rule_test:
      - eval_time: 90s
        alertname: HoldfastSitesDiverged
        exp_alerts:
          - exp_labels: {severity: critical, instance: a, site_name: paris, peer: tokyo}
            exp_annotations:
              summary: "The sites paris and tokyo have diverged and exchange no writes"
              runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastsitesdiverged"
      - eval_time: 90s
        alertname: HoldfastSiteLinkDown
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, site_name: paris, peer: virginia}
            exp_annotations:
              summary: "The site paris is not linked with virginia"
              runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastsitelinkdown"
      - eval_time: 90s
        alertname: HoldfastSiteMetadataHalfFull
        exp_alerts:
          - exp_labels: {severity: critical, instance: a, site_name: paris}
            exp_annotations:
              summary: "The site paris uses 60% of site-metadata-limit"
              runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastsitemetadatahalffull"

  # A proxy in a job of any name, and memory pressure that changes its level.
  - interval: 5s
    input_series:
      - series: 'up{instance="p1", job="applications"}'
        values: "1 1 1 0x20"
      - series: 'holdfast_build_info{instance="p1", job="applications", component="proxy"}'
        values: "1 1 1 stale"
      - series: 'holdfast_tls_certificate_expiry_timestamp_seconds{instance="p2"}'
        values: "86460x20"
      - series: 'holdfast_tls_certificate_start_timestamp_seconds{instance="p2"}'
        values: "-7689540x20"
      - series: 'holdfast_memory_pressure{instance="n1", level="high"}'
        values: "1x6 0x14"
      - series: 'holdfast_memory_pressure{instance="n1", level="critical"}'
        values: "0x6 1x14"
      - series: 'holdfast_memory_pressure{instance="n2", level="moderate"}'
        values: "1x20"
      - series: 'holdfast_memory_pressure{instance="n3", level="high"}'
        values: "0x10 1x10"
    alert_rule_test:
      - eval_time: 60s
        alertname: HoldfastProcessDown
        exp_alerts:
          - exp_labels: {severity: critical, instance: p1, job: applications}
            exp_annotations:
              summary: "p1 is not responding to scrapes"
              runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastprocessdown"
      - eval_time: 60s
        alertname: HoldfastCertificateExpires
        exp_alerts:
          - exp_labels: {severity: warning, instance: p2}
            exp_annotations:
              summary: "p2 has a TLS certificate that expires in 1d 0h 0m 0s"
              runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastcertificateexpires"
      - eval_time: 70s
        alertname: HoldfastMemoryPressure
        exp_alerts:
          - exp_labels: {severity: warning, instance: n1}
            exp_annotations:
              summary: "n1 is close to the memory limit of its host or container, and slows or rejects writes"
              runbook_url: "file:///usr/share/doc/holdfast/operating/alerts.md#holdfastmemorypressure"
