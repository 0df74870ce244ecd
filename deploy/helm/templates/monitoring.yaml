{{- /* Helm cannot read files outside the chart, so files/ has copies of deploy/prometheus/alerts.yml and the dashboard. */ -}}
{{- if .Values.monitoring.podMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: {{- include "holdfast.metadata" (list . "" .Values.monitoring) | nindent 2 }}
spec:
  selector:
    matchLabels: {{- include "holdfast.selector" . | nindent 6 }}
  # The alerts expect a job whose name starts with "holdfast".
  jobLabel: app.kubernetes.io/name
  podMetricsEndpoints:
    {{- range list "node-http" "sentinel-http" "proxy-http" (and (.Values.backup).to "archive-http") | compact }}
    - port: {{ . }}
      interval: 15s
      {{- with include "holdfast.httpSecret" $ }}
      authorization:
        type: Bearer
        credentials: {{- nindent 10 . }}
      {{- end }}
    {{- end }}
{{- end }}
{{- if .Values.monitoring.alerts }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {{- include "holdfast.metadata" (list . "" .Values.monitoring) | nindent 2 }}
spec: {{- .Files.Get "files/alerts.yml" | nindent 2 }}
{{- end }}
{{- if .Values.monitoring.dashboard }}
---
apiVersion: v1
kind: ConfigMap
metadata: {{- include "holdfast.metadata" (list . "-dashboard" (dict "labels" (merge (dict) (.Values.monitoring.labels | default dict) (dict "grafana_dashboard" "1")))) | nindent 2 }}
data: {{- (.Files.Glob "files/holdfast.json").AsConfig | nindent 2 }}
{{- end }}
