{{- /* The CronJob and the reader pod are deprecated in favor of archive.yaml. */}}
{{- if (.Values.backup).schedule }}
---
apiVersion: batch/v1
kind: CronJob
metadata: {{- include "holdfast.metadata" (list . "-backup") | nindent 2 }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # A backup that hangs would otherwise prevent all later ones.
      activeDeadlineSeconds: {{ .Values.backup.timeoutSeconds | default 3600 | int }}
      template:
        metadata:
          labels: {{- include "holdfast.backup.labels" . | nindent 12 }}
          annotations: {{- toYaml (.Values.backup.annotations | default dict) | nindent 12 }}
        spec: {{- include "holdfast.backup.pod" (list . (list "sh" "-ec" (include "holdfast.backup.script" .))) | nindent 10 }}
{{- end }}
{{- if (.Values.backup).reader }}
---
apiVersion: v1
kind: Pod
{{- $own := dict "labels" (include "holdfast.backup.labels" . | fromYaml) "annotations" .Values.backup.annotations }}
metadata: {{- include "holdfast.metadata" (list . "-backups" $own) | nindent 2 }}
spec: {{- include "holdfast.backup.pod" (list . (list "sleep" "infinity")) | nindent 2 }}
{{- end }}
