global:
  scrape_interval: 5s
  evaluation_interval: 5s

rule_files: [../prometheus/alerts.yml]

scrape_configs:
  - job_name: holdfast
    static_configs:
      - targets: ["node1:9379", "node2:9379", "node3:9379", "sentinel1:9500", "sentinel2:9500", "sentinel3:9500"]
  - job_name: holdfast-proxy
    static_configs:
      - targets: ["proxy:9359"]
