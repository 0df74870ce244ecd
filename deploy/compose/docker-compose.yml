# A group to look at: a primary, two replicas, three sentinels, a proxy in front of them, Prometheus with our alerts,
# and Grafana with our dashboard.
#
#   docker compose -f deploy/compose/docker-compose.yml up --build
#   redis-cli -p 6379 set foo bar        through the proxy, which always leads to the primary
#   docker compose -f deploy/compose/docker-compose.yml kill node1
#
# http://127.0.0.1:3000 is the dashboard, http://127.0.0.1:9090/alerts the alerts, http://127.0.0.1:9500 the live page of a
# sentinel, and http://127.0.0.1:9359 that of the proxy. There is no password: every port is open to this machine only.
version: "3.8"

x-holdfast: &holdfast
  image: holdfast
  build:
    context: ../..
    dockerfile: deploy/package/Dockerfile
  entrypoint: [sh, /deploy/compose/start]
  restart: unless-stopped

services:
  node1:
    <<: *holdfast
    command: [holdfast-node, protected-mode no, appendonly yes, http-port 9379, http-bind 0.0.0.0]
    volumes: ["..:/deploy:ro", "node1:/var/lib/holdfast"]
    networks: {holdfast: {ipv4_address: 172.30.79.11}}
  node2:
    <<: *holdfast
    command: [holdfast-node, protected-mode no, appendonly yes, http-port 9379, http-bind 0.0.0.0, replicaof 172.30.79.11 6379]
    volumes: ["..:/deploy:ro", "node2:/var/lib/holdfast"]
    networks: {holdfast: {ipv4_address: 172.30.79.12}}
  node3:
    <<: *holdfast
    command: [holdfast-node, protected-mode no, appendonly yes, http-port 9379, http-bind 0.0.0.0, replicaof 172.30.79.11 6379]
    volumes: ["..:/deploy:ro", "node3:/var/lib/holdfast"]
    networks: {holdfast: {ipv4_address: 172.30.79.13}}

  sentinel1:
    <<: *holdfast
    command: &sentinel
      - holdfast-sentinel
      - protected-mode no
      - http-port 9500
      - http-bind 0.0.0.0
      - sentinel monitor mymaster 172.30.79.11 6379 2
      - sentinel down-after-milliseconds mymaster 1000
    volumes: ["..:/deploy:ro", "sentinel1:/var/lib/holdfast"]
    networks: {holdfast: {ipv4_address: 172.30.79.21}}
    ports: ["127.0.0.1:26379:26379", "127.0.0.1:9500:9500"]
  sentinel2:
    <<: *holdfast
    command: *sentinel
    volumes: ["..:/deploy:ro", "sentinel2:/var/lib/holdfast"]
    networks: {holdfast: {ipv4_address: 172.30.79.22}}
  sentinel3:
    <<: *holdfast
    command: *sentinel
    volumes: ["..:/deploy:ro", "sentinel3:/var/lib/holdfast"]
    networks: {holdfast: {ipv4_address: 172.30.79.23}}

  proxy:
    <<: *holdfast
    entrypoint: [holdfast-sentinel, --proxy]  # it has no state, so it needs no config file
    command: [
      --bind, 0.0.0.0, --http-port, "9359", --http-bind, 0.0.0.0, --proxy-group, mymaster,
      --proxy-sentinel, 172.30.79.21, "26379", --proxy-sentinel, 172.30.79.22, "26379", --proxy-sentinel, 172.30.79.23, "26379"]
    networks: {holdfast: {ipv4_address: 172.30.79.31}}
    ports: ["127.0.0.1:6379:6379", "127.0.0.1:9359:9359"]

  prometheus:
    image: prom/prometheus:v2.53.0
    command: [--config.file=/deploy/compose/prometheus.yml, --storage.tsdb.path=/prometheus]
    volumes: ["..:/deploy:ro", "prometheus:/prometheus"]
    networks: {holdfast: {ipv4_address: 172.30.79.32}}
    ports: ["127.0.0.1:9090:9090"]
    restart: unless-stopped
  grafana:
    image: grafana/grafana:10.4.2
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_PATHS_PROVISIONING: /deploy/grafana/provisioning
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /deploy/grafana/holdfast.json
    volumes: ["..:/deploy:ro"]
    networks: {holdfast: {ipv4_address: 172.30.79.33}}
    ports: ["127.0.0.1:3000:3000"]
    restart: unless-stopped

volumes: {node1: , node2: , node3: , sentinel1: , sentinel2: , sentinel3: , prometheus: }

# Sentinels tell clients addresses, so nodes must keep theirs.
networks:
  holdfast:
    ipam: {config: [{subnet: 172.30.79.0/24}]}
