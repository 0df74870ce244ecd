{{- define "holdfast.archive.selector" -}}
{{ include "holdfast.selector" . }}
app.kubernetes.io/component: archive
{{- end }}

{{/* Not empty if the archive is a directory on backup.existingClaim. */}}
{{- define "holdfast.archive.onVolume" -}}
{{- if hasPrefix "/" ((.Values.backup).to | default "") }}yes{{ end -}}
{{- end }}

{{/* Empty if the archiver has the account of the other pods. */}}
{{- define "holdfast.archive.serviceAccount" -}}
{{- $account := .Values.backup.serviceAccount | default dict -}}
{{- $account.name | default (ternary (print (include "holdfast.name" .) "-archive") "" (eq $account.create true)) -}}
{{- end }}

{{/* An installed claim does not follow persistence.size, because a rollback could not shrink it again. */}}
{{- define "holdfast.archive.spoolSize" -}}
{{- $claim := lookup "v1" "PersistentVolumeClaim" .Release.Namespace (print (include "holdfast.name" .) "-archive") -}}
{{- .Values.backup.spoolSize | default (dig "spec" "resources" "requests" "storage" .Values.persistence.size $claim) -}}
{{- end }}

{{/* The holdfast command in the archiver's pod reads this file too, so no option is passed as a variable. */}}
{{- define "holdfast.archive.conf" -}}
archive-to {{ quote .Values.backup.to }}
archive-keep-days {{ dig "keepDays" 7 .Values.backup | int }}
archive-group {{ include "holdfast.group" . }}
archive-sentinel {{ include "holdfast.name" . }}-sentinels 26379
dir /data
archive-spool-limit {{ div (mul 3 (include "holdfast.bytes" (include "holdfast.archive.spoolSize" .))) 4 }}
{{- if .Values.backup.rcloneSecret }}
archive-rclone-config /etc/holdfast/rclone/rclone.conf
{{- end }}
http-bind 0.0.0.0
http-port 9349
{{- if include "holdfast.httpSecret" . }}
http-password-file /etc/holdfast/http/password
{{- end }}
{{- if .Values.auth.enabled }}
sentinel-pass-file /etc/holdfast/auth/passwords
masterauth-file /etc/holdfast/auth/passwords
{{- end }}
{{- if .Values.tls.existingSecret }}
tls-cert-file /etc/holdfast/tls/tls.crt
tls-key-file /etc/holdfast/tls/tls.key
tls-ca-cert-file /etc/holdfast/tls/ca.crt
tls-replication yes
{{- with .Values.tls.peerNames }}
tls-verify-names yes
tls-peer-names {{ join " " . }}
{{- end }}
{{- end }}
{{ .Values.backup.config }}
{{- end }}
