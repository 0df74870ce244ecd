{{- define "holdfast.backup.labels" -}}
{{- $selector := printf "%s\napp.kubernetes.io/component: backup" (include "holdfast.selector" .) -}}
{{- include "holdfast.pod.labels" (list . .Values.backup $selector) -}}
{{- end }}

{{/* The spec of a pod that has the backups' volume. Takes the root context and the command. */}}
{{- define "holdfast.backup.pod" -}}
{{- $ := first . -}}
{{ include "holdfast.pod" (list $ $.Values.backup) }}
restartPolicy: Never
terminationGracePeriodSeconds: 1
containers:
  - name: backup
    command: {{- toYaml (last .) | nindent 6 }}
    workingDir: /backups
    {{- include "holdfast.env" (list $ "backup" "") | indent 4 }}
    {{- include "holdfast.container" (list $ $.Values.backup false) | nindent 4 }}
      - {name: backups, mountPath: /backups}
volumes:
  {{- include "holdfast.volumes" $ | nindent 2 }}
  - name: backups
    persistentVolumeClaim: {claimName: {{ quote $.Values.backup.existingClaim }}}
  {{- with $.Values.backup.extraVolumes }}{{ toYaml . | nindent 2 }}{{ end }}
{{- end }}

{{/* It asks the sentinels for the primary, because a release may have no proxies. */}}
{{- define "holdfast.backup.script" -}}
{{- if .Values.auth.enabled -}}
export REDISCLI_AUTH="$(LC_ALL=C sed -E 's/^\xef\xbb\xbf//; s/^\s+//; s/\r.*//; s/\s+$//; /^$/d; q' /etc/holdfast/auth/passwords)"
{{ end -}}
{{- if .Values.tls.existingSecret -}}
set -- --tls --cacert /etc/holdfast/tls/ca.crt --cert /etc/holdfast/tls/tls.crt --key /etc/holdfast/tls/tls.key
{{ end -}}
address=$(redis-cli -e "$@" -h {{ include "holdfast.name" . }}-sentinels -p 26379 sentinel get-master-addr-by-name {{ include "holdfast.group" . }})
host=$(echo "$address" | sed q)
exec holdfast-backup /backups "$@" -h "${host:?the sentinels name no primary}"
{{- end }}
