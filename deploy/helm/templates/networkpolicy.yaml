{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{- include "holdfast.metadata" (list . "") | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{- include "holdfast.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 6379}, {port: 26379}{{ if (.Values.replicaReads).enabled }}, {port: 6380}{{ end }}]
      from:
        - podSelector:
            matchLabels: {{- include "holdfast.selector" . | nindent 14 }}
        {{- with .Values.networkPolicy.clients }}{{ toYaml . | nindent 8 }}{{ end }}
    {{- /* A rule without peers would admit everyone. */}}
    {{- with .Values.networkPolicy.monitoring }}
    - ports: [{port: 9379}, {port: 9369}, {port: 9359}{{ if ($.Values.backup).to }}, {port: 9349}{{ end }}]
      from: {{- toYaml . | nindent 8 }}
    {{- end }}
{{- end }}
