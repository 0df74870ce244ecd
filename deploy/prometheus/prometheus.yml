# Scrapes the recommended deployment. Replace the addresses with those of your members and application hosts, and copy the
# password from /etc/holdfast/http-password into the file holdfast-http-password next to this one.
#
# To check this file: promtool check config prometheus.yml
global:
  scrape_interval: 5s
  evaluation_interval: 5s

rule_files:
  - alerts.yml

scrape_configs:
  - job_name: holdfast
    basic_auth: {username: prometheus, password_file: holdfast-http-password}
    static_configs:
      - targets: ["10.0.0.1:9379", "10.0.0.2:9379", "10.0.0.3:9379"]  # nodes
      - targets: ["10.0.0.1:9369", "10.0.0.2:9369", "10.0.0.3:9369"]  # sentinels
  # List every proxy. Remove this job if you run none, because HoldfastProcessDown would fire for it.
  - job_name: holdfast-proxy
    basic_auth: {username: prometheus, password_file: holdfast-http-password}
    static_configs:
      - targets: ["10.0.0.4:9359"]
