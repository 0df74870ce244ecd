{{- if and .Values.auth.enabled (not .Values.auth.existingSecret) }}
{{- $installed := lookup "v1" "Secret" .Release.Namespace (include "holdfast.name" .) | dig "data" "password" "" | b64dec }}
{{- if not (or .Values.auth.password $installed (include "holdfast.seesCluster" .)) }}
{{- fail "Without access to the cluster, as in `helm template` and Argo CD, each rendering would generate another password and lock out running applications. Set auth.password or auth.existingSecret. If the release exists, copy its password there, and do not name the chart's own Secret, which would be deleted. For a preview, use --dry-run=server." }}
{{- end }}
{{- $password := .Values.auth.password | default $installed | default (randAlphaNum 32) }}
apiVersion: v1
kind: Secret
metadata: {{- include "holdfast.metadata" (list . "") | nindent 2 }}
data:
  # Applications read the first key, and the servers read the second.
  password: {{ b64enc $password | quote }}
  passwords: {{ list $password .Values.auth.secondPassword | compact | uniq | join "\n" | b64enc | quote }}
{{- end }}
