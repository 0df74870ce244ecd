{{- if (.Values.backup).to }}
{{- $name := print (include "holdfast.name" .) "-archive" }}
{{- $values := .Values.backup }}
# The holdfast command recognizes the archiver's pod by its having only this file.
apiVersion: v1
kind: ConfigMap
metadata: {{- include "holdfast.metadata" (list . "-archive") | nindent 2 }}
data:
  archive.conf: |
    {{- include "holdfast.archive.conf" . | replace "\r\n" "\n" | trim | nindent 4 }}
---
apiVersion: apps/v1
kind: Deployment
metadata: {{- include "holdfast.metadata" (list . "-archive") | nindent 2 }}
spec:
  replicas: 1
  # Two archivers cannot share a spool.
  strategy: {type: Recreate}
  selector:
    matchLabels: {{- include "holdfast.archive.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "holdfast.pod.labels" (list . $values (include "holdfast.archive.selector" .)) | nindent 8 }}
      annotations:
        holdfast/config-checksum: {{ include "holdfast.archive.conf" . | sha256sum | quote }}
        {{- with $values.annotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      {{- include "holdfast.pod" (list . $values (include "holdfast.archive.serviceAccount" .)) | nindent 6 }}
      # An archiver that stops uploads for up to 10 s more.
      terminationGracePeriodSeconds: 30
      containers:
        - name: archive
          command: [holdfast-node, --archive, /etc/holdfast/config/archive.conf]
          {{- include "holdfast.env" (list . "backup" "") | indent 10 }}
          ports:
            - {name: archive-http, containerPort: 9349}
          {{- include "holdfast.probes" (list $values 9349 "/health" "/health" "/health") | nindent 10 }}
          {{- include "holdfast.container" (list . $values true) | nindent 10 }}
            - {name: spool, mountPath: /data}
            # A restore downloads the files to this directory.
            - {name: scratch, mountPath: /tmp}
            {{- if $values.rcloneSecret }}
            - {name: rclone, mountPath: /etc/holdfast/rclone, readOnly: true}
            {{- end }}
            {{- if include "holdfast.archive.onVolume" . }}
            - {name: backups, mountPath: {{ quote $values.to }}}
            {{- end }}
      volumes:
        - name: config
          configMap: {name: {{ $name }}}
        {{- include "holdfast.secret.volumes" . | indent 8 }}
        {{- include "holdfast.http.volume" . | nindent 8 }}
        - name: spool
          {{- if .Values.persistence.enabled }}
          persistentVolumeClaim: {claimName: {{ $name }}}
          {{- else }}
          emptyDir: {}
          {{- end }}
        - name: scratch
          emptyDir: {}
        {{- with $values.rcloneSecret }}
        - name: rclone
          secret:
            secretName: {{ quote . }}
            items: [{key: {{ $values.rcloneSecretKey | default "rclone.conf" | quote }}, path: rclone.conf}]
        {{- end }}
        {{- if include "holdfast.archive.onVolume" . }}
        - name: backups
          persistentVolumeClaim: {claimName: {{ quote $values.existingClaim }}}
        {{- end }}
        {{- with $values.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
{{- if .Values.persistence.enabled }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {{- include "holdfast.metadata" (list . "-archive") | nindent 2 }}
spec:
  accessModes: [ReadWriteOnce]
  {{- with include "holdfast.storageClass" . }}
  storageClassName: {{ quote . }}
  {{- end }}
  resources:
    requests: {storage: {{ include "holdfast.archive.spoolSize" . }}}
{{- end }}
{{- if ($values.serviceAccount).create }}
---
apiVersion: v1
kind: ServiceAccount
metadata: {{- include "holdfast.metadata" (list . "-archive" $values.serviceAccount) | nindent 2 }}
{{- end }}
{{- end }}
