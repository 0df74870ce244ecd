{{- define "holdfast.proxy.env" -}}
{{- if (.Values.replicaReads).enabled }}
- {name: HOLDFAST_PROXY_READ_{{ if .Values.tls.existingSecret }}TLS_{{ end }}PORT, value: "6380"}
{{- end }}
{{ include "holdfast.zone.env" (list . "HOLDFAST_PROXY_AVAILABILITY_ZONE") }}
{{ include "holdfast.http.env" (list . "HOLDFAST_PROXY_HTTP_PASSWORD_FILE") }}
{{- end }}

{{- if not (include "holdfast.single" .) }}
apiVersion: apps/v1
kind: Deployment
metadata: {{- include "holdfast.metadata" (list . "-proxy") | nindent 2 }}
spec:
  replicas: {{ int .Values.proxy.replicas }}
  strategy:
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1}
  selector:
    matchLabels: {{- include "holdfast.proxy.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "holdfast.pod.labels" (list . .Values.proxy (include "holdfast.proxy.selector" .)) | nindent 8 }}
      annotations:
        holdfast/config-checksum: {{ include "holdfast.proxy.conf" . | sha256sum | quote }}
        {{- with .Values.proxy.annotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      {{- include "holdfast.pod" (list . .Values.proxy) | nindent 6 }}
      {{- include "holdfast.spread" (list .Values.proxy (include "holdfast.proxy.selector" .)) | nindent 6 }}
      # This covers the preStop hook and the drain, which may have to wait for a failover.
      terminationGracePeriodSeconds: 45
      containers:
        - name: proxy
          command: [holdfast-sentinel, /etc/holdfast/config/proxy.conf, --proxy]
          {{- include "holdfast.env" (list . "proxy" (include "holdfast.proxy.env" .)) | indent 10 }}
          ports:
            - {name: proxy, containerPort: 6379}
            {{- if (.Values.replicaReads).enabled }}
            - {name: proxy-read, containerPort: 6380}
            {{- end }}
            - {name: proxy-http, containerPort: 9359}
          {{- include "holdfast.probes" (list .Values.proxy 9359 "/livez" "/readyz" "/livez") | nindent 10 }}
          # New connections keep arriving until every machine has removed the pod from the Service.
          lifecycle:
            preStop:
              sleep: {seconds: 5}
          {{- include "holdfast.container" (list . .Values.proxy true) | nindent 10 }}
        {{- with .Values.proxy.extraContainers }}{{ toYaml . | nindent 8 }}{{ end }}
      volumes:
        {{- include "holdfast.volumes" . | nindent 8 }}
        {{- include "holdfast.http.volume" . | nindent 8 }}
        {{- with .Values.proxy.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "holdfast.metadata" (list . "-proxy") | nindent 2 }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{- include "holdfast.proxy.selector" . | nindent 6 }}
{{- end }}
