# For a guide, see docs/operating/kubernetes.md. Install new releases with values-recommended.yaml.

# A parent chart's values for all its dependencies. This chart reads these three:
#   imageRegistry: the registry, unless image.repository names one
#   imagePullSecrets: Secrets in addition to image.pullSecrets
#   storageClass: the default of persistence.storageClass at the installation
global: {}
# Disregard them.
ignoreGlobal: false

image:
  # Build the image from deploy/package/Dockerfile, and push it to a registry that your cluster can reach.
  repository: holdfast
  # The default is the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of Secrets with credentials for the registry.
  pullSecrets: []

# Number of members. Each is a pod with a node and a sentinel. For development, 1 runs a single pod without proxies or
# failover, and all Services lead to it. It can grow to three later.
replicas: 3

# Additional pods that keep running while the members learn a smaller size. To shrink a group from five to three, upgrade
# with replicas=3 and retiring=2, and then with retiring=0.
retiring: 0

# Acknowledge a write only when a replica has it too. To restart unattended after all nodes have crashed at once, also add
# `appendfsync always` to node.config.
strictMode: false

# The Redis version that the nodes report and behave like. If this is empty, they report 7.4.0 but behave like 7.0. Keep it
# once you have data: from 7.2, a script that stored 19.989999999999998 writes 19.99, and no longer finds such an element.
redisVersion: ""

# Changes by ACL SETUSER, ACL DELUSER and CONFIG SET reach all nodes, and survive failovers and restarts. The hashes of those
# users' passwords are then in the volumes and backups.
replicateSettings: true

# Milliseconds for which a primary may be silent before it is replaced. A primary that is running a slow command does not
# count as silent. Without strictMode, a primary that is isolated for this long also refuses writes.
downAfterMilliseconds: 1000

# The name that clients with Sentinel support ask for. The default, <name>.<namespace>, is unique in the cluster. Groups that
# share a name must have different passwords. Do not change it after the installation.
groupName: ""

# The name of the clients' Service, and the prefix of all other names. The default is <release>-holdfast, in which
# nameOverride or the chart's alias replaces "holdfast". Changing the name starts a new, empty group.
fullnameOverride: ""
nameOverride: ""

# Labels for the chart's objects and pods, and annotations for its objects.
commonLabels: {}
commonAnnotations: {}

# The clients' Service. It also takes nodePort, externalTrafficPolicy, loadBalancerClass and loadBalancerSourceRanges.
service:
  # ClusterIP (the default), NodePort or LoadBalancer.
  type: ""
  # ClientIP keeps each client on one proxy, which can then reject the retries of a request that caused a failover. That is
  # the default, except for a LoadBalancer, which has None because AWS and OCI would give it no address.
  sessionAffinity: ""
  annotations: {}
  labels: {}

# The account of all pods. Holdfast itself does not use the Kubernetes API.
serviceAccount:
  create: false
  # With create, the default is the name of the clients' Service.
  name: ""
  annotations: {}
  # Mount the account's token, for containers that you add.
  automount: false

# More objects for the release, as maps or strings. They are rendered as templates.
extraObjects: []

clusterDomain: cluster.local

auth:
  # Require a password on the nodes and the sentinels. A changed password takes effect within two minutes, without a restart.
  # The pods get it at different times, so add it as secondPassword first.
  enabled: true
  # If this is empty, the chart generates a password and keeps it across upgrades. Tools that only render the chart, such as
  # Argo CD, cannot keep it, so the chart requires a password or an existingSecret from them.
  password: ""
  # Another password that is accepted, while you move clients from one to the other.
  secondPassword: ""
  # A Secret of your own, in place of the two values above. Its key holds one password, or two on separate lines. If
  # applications share the Secret, give the servers a key of their own, because applications would read both lines.
  existingSecret: ""
  existingSecretKey: password
  # A Secret with an ACL file for the nodes, with lines such as `user app on >password ~app:* +@all -@admin`. Leave out the
  # default user, as which the servers log in to each other. A node reads the file at startup and on ACL LOAD.
  usersSecret: ""
  usersSecretKey: users.acl

tls:
  # A Secret with tls.crt, tls.key and ca.crt, as cert-manager writes it. With it, all ports except HTTP accept only TLS.
  # The certificate must be valid for both servers and clients. Choose this at the installation, because pods with and
  # without TLS cannot reach each other.
  existingSecret: ""
  # Require a certificate from clients.
  authClients: false
  # Give clients with Sentinel support host names, which they can verify, in place of the pods' addresses. The certificate
  # must cover *.<namespace>.pod.<clusterDomain>, and CoreDNS needs its usual `pods insecure` or `pods verified`.
  announceHostnames: false
  # Make the pods refuse servers whose certificate has neither one of these names nor the one that they have dialed. List a
  # name of your certificate, because pods dial each other by address. With sites, add a name of each site's certificate.
  peerNames: []

# Kubernetes does not allow these values to change after the installation. The guide shows how to enlarge the volumes.
persistence:
  # Without volumes, the data survives as long as one pod keeps running.
  enabled: true
  # Allow three times the node's memory limit, for the AOF, its rewrite and RDB files.
  size: 8Gi
  # The default is the cluster's default class.
  storageClass: ""
  # For the PersistentVolumeClaims, which do not get commonAnnotations and commonLabels.
  annotations: {}
  labels: {}

# The continuous backup, which the pod of the Deployment <name>-archive makes.
backup:
  # Where to store it: an rclone remote, such as store:backups/shop, or a path, such as /archive, at which existingClaim is
  # mounted.
  to: ""
  # Any second of these days can be restored. With 0, nothing is ever deleted.
  keepDays: 7
  # A Secret with rclone's config file, which defines the remote. RCLONE_CONFIG_* variables in extraEnv can do that too.
  rcloneSecret: ""
  rcloneSecretKey: rclone.conf
  # An account for the archiver alone, whose annotations can give it a cloud identity. The remote then needs `env_auth = true`.
  serviceAccount:
    create: false
    # With create, the default is <name>-archive.
    name: ""
    annotations: {}
  # A PersistentVolumeClaim for this release's backups alone. You create it, so that it outlives the release.
  existingClaim: ""
  # The volume on which files wait until they are stored. It needs room for twice the dataset's RDB file, and can only grow. The
  # default is persistence.size at its creation. Without persistence.enabled, it is an emptyDir.
  spoolSize: ""
  # Additional lines for archive.conf.
  config: ""
  # A restore in this pod needs memory for the whole dataset, so a limit should be at least the node's.
  resources:
    requests: {cpu: 100m, memory: 64Mi}
  # As for the node and the members.
  extraEnv: []
  extraEnvFrom: []
  livenessProbe: {}
  readinessProbe: {}
  startupProbe: {}
  extraVolumeMounts: []
  annotations: {}
  labels: {}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  priorityClassName: ""
  extraVolumes: []

node:
  # With a memory limit, maxmemory is 75% of it, or 55% with sites.name.
  resources:
    requests: {cpu: 100m, memory: 1Gi}
    limits: {memory: 1Gi}
  # Additional lines for node.conf, which override the chart's. For a cache:
  #   config: |
  #     maxmemory-policy allkeys-lru
  #     appendonly no
  #     save ""
  config: ""
  # Entries for the container's env and envFrom. HOLDFAST_* variables override the config file.
  extraEnv: []
  extraEnvFrom: []
  # Fields that override those of the chart's probes, such as {timeoutSeconds: 10}. `enabled: false` removes a probe, except
  # for readiness. There is a startup probe only if you set one of its fields. It succeeds once the node has loaded its data,
  # so allow enough time. The liveness probe succeeds during the load.
  livenessProbe: {}
  readinessProbe: {}
  startupProbe: {}
  extraVolumeMounts: []

sentinel:
  resources:
    requests: {cpu: 20m, memory: 32Mi}
    limits: {memory: 128Mi}
  # Additional lines for sentinel.conf. Options of the group take its groupName:
  #   config: |
  #     sentinel busy-timeout shop-holdfast.default 30000
  #     sentinel sick-timeout shop-holdfast.default 10000
  config: ""
  # As for the node.
  extraEnv: []
  extraEnvFrom: []
  livenessProbe: {}
  readinessProbe: {}
  startupProbe: {}
  extraVolumeMounts: []

# The pods of the members.
members:
  # Never put two members on one machine. Otherwise the scheduler only prefers different machines and zones.
  requireSeparateMachines: false
  # These replace the preference for different machines and zones. The default labelSelector matches the members.
  topologySpreadConstraints: []
  # Time for the handover and the last save.
  terminationGracePeriodSeconds: 120
  annotations: {}
  labels: {}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  priorityClassName: ""
  extraVolumes: []
  extraContainers: []
  # These run before the sentinel and the node, whose volume is named data.
  extraInitContainers: []

# The pods behind the clients' Service. Restarting one disconnects its clients.
proxy:
  replicas: 2
  # For a cache, false keeps the replies to writes out of the replication stream and the AOF. A crash then disconnects the
  # clients that have requests in flight. This is an option of the nodes, so a change restarts the members.
  receipts: true
  # Set this to keep the proxies running while image.tag changes.
  imageTag: ""
  resources:
    requests: {cpu: 100m, memory: 64Mi}
    limits: {memory: 512Mi}
  # Additional lines for proxy.conf. Keep proxy-max-memory, which the chart sets to 256mb, below the memory limit.
  config: ""
  # As for the node and the members.
  extraEnv: []
  extraEnvFrom: []
  livenessProbe: {}
  readinessProbe: {}
  startupProbe: {}
  topologySpreadConstraints: []
  extraVolumeMounts: []
  annotations: {}
  labels: {}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  priorityClassName: ""
  extraVolumes: []
  extraContainers: []

replicaReads:
  # A Service, <name>-read, whose clients the replicas serve. It accepts no writes. Changing this restarts the proxies.
  enabled: true
  # Prefer the proxies and replicas in the client's zone. The pods need the label topology.kubernetes.io/zone, which
  # Kubernetes copies from their machines if its feature gate PodTopologyLabelsAdmission is on.
  preferSameZone: false
  # The same values as in service.
  service: {}

# Active-active replication with releases in other clusters. Read docs/operating/active-active.md first.
sites:
  # The name of this site. If it is changed or removed, the site refuses writes until it is back, or until leave is true.
  name: ""
  # Set this while you remove the name, to take the data out of the sites' dataset for good.
  leave: false
  # The addresses of each site's <name>-sites Service. An entry for this site is ignored, so all sites can share the map:
  #   peers:
  #     paris: ["paris.example.com:6379"]
  #     virginia: ["virginia.example.com:6379"]
  peers: {}
  # Send Pub/Sub messages to the other sites too. values-recommended.yaml turns this on.
  forwardPubSub: false
  # The password of the user `site`, which must be the same at all sites. The chart defines that user, unless you have an
  # auth.usersSecret; then add the line `user site on >password +site|hello` to it. After a change, restart the members.
  password: ""
  # A Secret of your own instead. It has the key `password` and, without auth.usersSecret, that line in the key `users.acl`.
  existingSecret: ""
  # The same values as in service, but the default type is LoadBalancer. It leads to the proxies, where any user can log in, so
  # restrict it with loadBalancerSourceRanges.
  service: {}

# For all pods. On OpenShift, which assigns the IDs, set fsGroup to null.
podSecurityContext:
  runAsNonRoot: true
  fsGroup: 102
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}

networkPolicy:
  enabled: false
  # The peers that may connect to the proxies, nodes and sentinels. The default is every pod in the namespace.
  clients:
    - podSelector: {}
  # The peers that may read the metrics and live pages.
  monitoring: []
  # The other sites, which may connect only to the proxies, such as `- ipBlock: {cidr: 203.0.113.0/24}`. Most load balancers
  # preserve these addresses only with sites.service.externalTrafficPolicy set to Local.
  sites: []

monitoring:
  auth:
    # Require a password for the metrics and live pages, but not for health checks. The PodMonitor sends it; give it to any
    # other scraper first.
    enabled: false
    # If this is empty, the chart generates a password, as it does for auth.password. Its Secret is <name>-http.
    password: ""
    # A Secret of your own instead.
    existingSecret: ""
    existingSecretKey: password
  # A PodMonitor and a PrometheusRule, for the Prometheus Operator. The alerts cover all groups, so enable them only once.
  podMonitor: false
  alerts: false
  # A ConfigMap with the label grafana_dashboard, for Grafana's sidecar.
  dashboard: false
  # Labels by which your Prometheus and Grafana select these objects.
  labels: {}
