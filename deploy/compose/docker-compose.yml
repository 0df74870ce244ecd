# A group to look at: a primary, two replicas, three sentinels, a proxy in front of them, Prometheus with our alerts,
# and Grafana with our dashboard.
#
#   cd deploy/compose
#   docker compose -f docker-compose.yml -f strict.yml up --build
#   redis-cli -p 6379 set foo bar        through the proxy, which always leads to the primary
#   docker compose kill node1
#
# strict.yml adds strict mode, which we recommend unless the data is a cache. Without it, replication is asynchronous.
#
# http://127.0.0.1:3000 is the dashboard, http://127.0.0.1:9090/alerts the alerts, http://127.0.0.1:9500 the live page of a
# sentinel, and http://127.0.0.1:9359 that of the proxy. There is no password: every port is open to this machine only.
#
# The servers read the image's copy of configs/recommended, and the variables below override it. They find each other under
# the DNS name `members` and elect the primary. An edited setting applies at the next `up`, because the volumes hold only data
# and learned state.
#
# If your containers come from a version of this file with fixed addresses, run `down` (without -v) before `up --build`.

x-holdfast: &holdfast
  image: holdfast
  build:
    context: ../..
    dockerfile: deploy/package/Dockerfile
  restart: unless-stopped

x-node: &node
  <<: *holdfast
  command: [holdfast-node, /usr/share/holdfast/recommended/node.conf]
  environment:
    HOLDFAST_GROUP_MEMBERS: members
    HOLDFAST_STRICT_MODE: "no"  # See strict.yml.
    HOLDFAST_MAXMEMORY: 25%  # The three nodes share one machine.
    HOLDFAST_REQUIREPASS_FILE: &none '""'
    HOLDFAST_MASTERAUTH_FILE: *none
    HOLDFAST_HTTP_PASSWORD_FILE: *none
    HOLDFAST_PROTECTED_MODE: "no"
  networks: &member {holdfast: {aliases: [members]}}
  stop_grace_period: 1m  # for the handover and the last save

x-sentinel: &sentinel
  <<: *holdfast
  command: [holdfast-sentinel, /usr/share/holdfast/recommended/sentinel.conf]
  environment:
    HOLDFAST_SENTINEL_GROUP_MEMBERS: members
    HOLDFAST_SENTINEL_REQUIREPASS_FILE: *none
    HOLDFAST_SENTINEL_MASTERAUTH_FILE: *none
    HOLDFAST_SENTINEL_HTTP_PASSWORD_FILE: *none
    HOLDFAST_SENTINEL_PROTECTED_MODE: "no"
    HOLDFAST_SENTINEL_HTTP_PORT: "9500"
  networks: *member

services:
  node1: {<<: *node, volumes: ["node1:/data"]}
  node2: {<<: *node, volumes: ["node2:/data"]}
  node3: {<<: *node, volumes: ["node3:/data"]}

  sentinel1: {<<: *sentinel, volumes: ["sentinel1:/data"], ports: ["127.0.0.1:26379:26379", "127.0.0.1:9500:9500"]}
  sentinel2: {<<: *sentinel, volumes: ["sentinel2:/data"]}
  sentinel3: {<<: *sentinel, volumes: ["sentinel3:/data"]}

  proxy:
    <<: *holdfast
    # A variable would add to the sample's example sentinels instead of replacing them.
    command:
      - sh
      - -c
      - grep -v ^proxy-sentinel /usr/share/holdfast/recommended/proxy.conf >proxy.conf && exec holdfast-sentinel proxy.conf --proxy
    environment:
      HOLDFAST_PROXY_SENTINEL: |
        sentinel1 26379
        sentinel2 26379
        sentinel3 26379
      HOLDFAST_PROXY_SENTINEL_PASS_FILE: *none
      HOLDFAST_PROXY_MASTERAUTH_FILE: *none
      HOLDFAST_PROXY_HTTP_PASSWORD_FILE: *none
      HOLDFAST_PROXY_BIND: 0.0.0.0
    networks: [holdfast]
    ports: ["127.0.0.1:6379:6379", "127.0.0.1:9359:9359"]

  prometheus:
    image: prom/prometheus:v2.53.0
    command: [--config.file=/deploy/compose/prometheus.yml, --storage.tsdb.path=/prometheus]
    volumes: ["..:/deploy:ro", "prometheus:/prometheus"]
    networks: [holdfast]
    ports: ["127.0.0.1:9090:9090"]
    restart: unless-stopped
  grafana:
    image: grafana/grafana:10.4.2
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_PATHS_PROVISIONING: /deploy/grafana/provisioning
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /deploy/grafana/holdfast.json
    volumes: ["..:/deploy:ro"]
    networks: [holdfast]
    ports: ["127.0.0.1:3000:3000"]
    restart: unless-stopped

volumes: {node1: , node2: , node3: , sentinel1: , sentinel2: , sentinel3: , prometheus: }

networks: {holdfast: }
