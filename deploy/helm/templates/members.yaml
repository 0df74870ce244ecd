apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "holdfast.metadata" (list . "") | nindent 2 }}
spec:
  replicas: {{ add .Values.replicas .Values.retiring }}
  serviceName: {{ include "holdfast.name" . }}-members
  # No pod becomes ready alone, so starting them in order would wait forever.
  podManagementPolicy: Parallel
  {{- /* The chart leaves out updateStrategy, so that an upgrade keeps the OnDelete with which an operator repairs a pod. */}}
  selector:
    matchLabels: {{- include "holdfast.member.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "holdfast.member.labels" . | nindent 8 }}
      annotations:
        {{- include "holdfast.member.annotations" . | nindent 8 }}
        holdfast/template-checksum: {{ include "holdfast.member.checksum" . | quote }}
    spec: {{- include "holdfast.member.spec" . | nindent 6 }}
  {{- if .Values.persistence.enabled }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
        {{- range $key := list "annotations" "labels" }}
        {{- with get $.Values.persistence $key }}
        {{ $key }}: {{- toYaml . | nindent 10 }}
        {{- end }}
        {{- end }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with include "holdfast.storageClass" . }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.persistence.size }}}
  {{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "holdfast.metadata" (list . "") | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "holdfast.member.selector" . | nindent 6 }}
