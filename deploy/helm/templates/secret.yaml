{{- if and .Values.auth.enabled (not .Values.auth.existingSecret) }}
{{- $password := include "holdfast.password" (list . (include "holdfast.name" .) .Values.auth "auth") }}
---
apiVersion: v1
kind: Secret
metadata: {{- include "holdfast.metadata" (list . "") | nindent 2 }}
data:
  # Applications read the first key, and the servers read the second.
  password: {{ b64enc $password | quote }}
  passwords: {{ list $password .Values.auth.secondPassword | compact | uniq | join "\n" | b64enc | quote }}
{{- end }}
{{- if and (.Values.monitoring.auth).enabled (not (.Values.monitoring.auth).existingSecret) }}
{{- $name := (include "holdfast.httpSecret" . | fromYaml).name }}
---
apiVersion: v1
kind: Secret
metadata: {{- include "holdfast.metadata" (list . "-http") | nindent 2 }}
data:
  password: {{ include "holdfast.password" (list . $name .Values.monitoring.auth "monitoring.auth") | b64enc | quote }}
{{- end }}
