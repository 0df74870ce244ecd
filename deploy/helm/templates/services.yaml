# The address for clients.
{{ include "holdfast.clientService" (list . "" .Values.service 6379) }}
{{- if (.Values.replicaReads).enabled }}
---
# The address for clients that read from replicas.
{{ include "holdfast.clientService" (list . "-read" .Values.replicaReads.service "proxy-read") }}
  {{- if .Values.replicaReads.preferSameZone }}
  trafficDistribution: PreferClose
  {{- end }}
{{- end }}
---
# The address for proxies, and for clients with Sentinel support.
apiVersion: v1
kind: Service
metadata: {{- include "holdfast.metadata" (list . "-sentinels") | nindent 2 }}
spec:
  selector: {{- include "holdfast.member.selector" . | nindent 4 }}
  ports:
    - {name: tcp-sentinel, port: 26379}
---
# The members find each other by this name, which they must do before they can become ready.
apiVersion: v1
kind: Service
metadata: {{- include "holdfast.metadata" (list . "-members") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "holdfast.member.selector" . | nindent 4 }}
  ports:
    - {name: tcp-redis, port: 6379}
    - {name: tcp-sentinel, port: 26379}
---
# After all pods have restarted, a DNS cache can hide their new addresses for a while. The sentinels then meet through this
# Service, whose address never changes.
apiVersion: v1
kind: Service
metadata: {{- include "holdfast.metadata" (list . "-discovery") | nindent 2 }}
spec:
  publishNotReadyAddresses: true
  selector: {{- include "holdfast.member.selector" . | nindent 4 }}
  ports:
    - {name: tcp-sentinel, port: 26379}
