global:
  scrape_interval: 5s
  evaluation_interval: 5s

rule_files: [../prometheus/alerts.yml]

scrape_configs:
  - job_name: holdfast
    static_configs:
      - targets: ["172.30.79.11:9379", "172.30.79.12:9379", "172.30.79.13:9379", "172.30.79.21:9500", "172.30.79.22:9500", "172.30.79.23:9500"]
  - job_name: holdfast-proxy
    static_configs:
      - targets: ["172.30.79.31:9359"]
