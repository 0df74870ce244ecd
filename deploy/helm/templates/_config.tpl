{{/* Where a program listens. Takes the root context, its port and its HTTP port. */}}
{{- define "holdfast.network.conf" -}}
{{- $ := first . -}}
bind * -::*
protected-mode no
http-bind 0.0.0.0
http-port {{ last . }}
{{- if $.Values.tls.existingSecret }}
port 0
tls-port {{ index . 1 }}
tls-cert-file /etc/holdfast/tls/tls.crt
tls-key-file /etc/holdfast/tls/tls.key
tls-ca-cert-file /etc/holdfast/tls/ca.crt
tls-auth-clients {{ ternary "yes" "no" (eq $.Values.tls.authClients true) }}
tls-replication yes
{{- with $.Values.tls.peerNames }}
tls-verify-names yes
tls-peer-names {{ join " " . }}
{{- end }}
{{- else }}
port {{ index . 1 }}
{{- end }}
{{- end }}

{{/* What nodes and sentinels share. No DNS name has the namespace, so that a copy in another one finds only itself. */}}
{{- define "holdfast.member.conf" -}}
dir /data
state-dir /data
group-name {{ include "holdfast.group" . }}
group-members {{ include "holdfast.name" . }}-members {{ include "holdfast.name" . }}-discovery:0
group-size {{ int .Values.replicas }}
{{- if .Values.auth.enabled }}
requirepass-file /etc/holdfast/auth/passwords
masterauth-file /etc/holdfast/auth/passwords
{{- end }}
{{- end }}

{{- define "holdfast.node.conf" -}}
{{ include "holdfast.network.conf" (list . 6379 9379) }}
{{ include "holdfast.member.conf" . }}
appendonly yes
appendfsync everysec
{{- /* Values that may turn the AOF off keep the default save points, or the nodes would save nothing. */}}
{{- if not (or .Values.node.extraEnvFrom (regexMatch "(?i)appendonly" (toYaml .Values.node))) }}
save ""
{{- end }}
aof-timestamp-enabled yes
io-threads auto
repl-diskless-sync-delay 0
{{- with .Values.redisVersion }}
redis-version {{ . }}
{{- end }}
{{- if .Values.strictMode }}
strict-mode yes
{{- else }}
isolated-primary-timeout {{ int .Values.downAfterMilliseconds }}
{{- end }}
{{- if dig "resources" "limits" "memory" "" .Values.node }}
maxmemory {{ if (.Values.sites).name }}55%{{ else }}75%{{ end }}
{{- end }}
{{- if (.Values.sites).leave }}
site-leave yes
{{- end }}
{{- with (.Values.sites).name }}
site-name {{ . }}
site-user site
{{- if $.Values.sites.forwardPubSub }}
site-forward-pubsub yes
{{- end }}
{{- range $peer, $addresses := omit ($.Values.sites.peers | default dict) . }}
{{- with $addresses }}
site-peer {{ $peer }} {{ join " " . }}
{{- end }}
{{- end }}
{{- end }}
{{- if not (dig "receipts" true .Values.proxy) }}
proxy-receipts no
{{- end }}
{{ .Values.node.config }}
{{- end }}

{{- define "holdfast.sentinel.conf" -}}
{{ include "holdfast.network.conf" (list . 26379 9369) }}
{{ include "holdfast.member.conf" . }}
sentinel down-after-milliseconds {{ include "holdfast.group" . }} {{ int .Values.downAfterMilliseconds }}
sentinel fast-down {{ include "holdfast.group" . }} yes
{{ .Values.sentinel.config }}
{{- end }}

{{/* Nothing here depends on the number of members, so scaling does not restart the proxies. */}}
{{- define "holdfast.proxy.conf" -}}
{{ include "holdfast.network.conf" (list . 6379 9359) }}
proxy-group {{ include "holdfast.group" . }}
proxy-sentinel {{ include "holdfast.name" . }}-sentinels 26379
proxy-hold-time {{ max 30000 (mul 2 (int .Values.downAfterMilliseconds)) }}
proxy-max-memory 256mb
{{- if .Values.auth.enabled }}
sentinel-pass-file /etc/holdfast/auth/passwords
masterauth-file /etc/holdfast/auth/passwords
{{- end }}
{{ .Values.proxy.config }}
{{- end }}
