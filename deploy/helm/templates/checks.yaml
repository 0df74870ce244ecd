{{- /* Refuses the values that the schema cannot, and renders nothing. */ -}}
{{- $name := include "holdfast.name" . }}
{{- $replicas := int .Values.replicas }}
{{- $retiring := int .Values.retiring }}

{{- if or (gt (len $name) 52) (not (regexMatch "^[a-z][a-z0-9-]*$" $name)) }}
{{- fail (printf "The name %s must start with a letter, and have no dot and at most 52 characters. Choose another release name, or set fullnameOverride." $name) }}
{{- end }}

{{- if ge $retiring $replicas }}
{{- fail "retiring must be less than replicas, because the members that remain must be a majority. Shrink the group in several steps." }}
{{- end }}

{{- /* Kubernetes would stop the surplus pods and restart another one at the same time, which can leave no majority. */}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $pods := int .spec.replicas }}
{{- $size := int (dig "spec" "template" "metadata" "annotations" "holdfast/group-size" 0 .) }}
{{- if and (lt (add $replicas $retiring) $pods) (ne $size $replicas) }}
{{- fail (printf "Lowering replicas in one step could leave the group without a majority. Upgrade with replicas=%d and retiring=%d, wait for the rollout, and then set retiring=0." $replicas (sub $pods $replicas)) }}
{{- end }}
{{- end }}

{{- /* Pods that differ in these lines cannot work together, so the rollout would stop at its first pod. */}}
{{- with lookup "v1" "ConfigMap" .Release.Namespace $name | dig "data" "sentinel.conf" "" }}
{{- $installed := . }}
{{- range $value, $line := dict "auth.enabled" "(?m)^requirepass-file " "tls.existingSecret" "(?m)^tls-port " "groupName" "(?m)^group-name .*" }}
{{- if ne (regexFind $line $installed) (regexFind $line (include "holdfast.sentinel.conf" $)) }}
{{- fail (printf "This change of %s would isolate the new pods from the old ones. Keep the installed value, or uninstall the release and install it again, which keeps only data on persistent volumes." $value) }}
{{- end }}
{{- end }}
{{- end }}

{{- range $key := list "password" "secondPassword" }}
{{- with get $.Values.auth $key }}
{{- if or $.Values.auth.existingSecret (not $.Values.auth.enabled) }}
{{- fail (printf "auth.%s has no effect with auth.existingSecret or without auth.enabled. Remove one of them." $key) }}
{{- else if regexMatch "^\\s|\\s$|[\\r\\n]" . }}
{{- fail (printf "auth.%s contains a line break, or starts or ends with a space. Remove that character." $key) }}
{{- end }}
{{- end }}
{{- end }}

{{- if and .Values.tls.authClients (not .Values.tls.existingSecret) }}
{{- fail "tls.authClients has no effect without a certificate. Set tls.existingSecret." }}
{{- end }}

{{- if and (.Values.replicaReads).preferSameZone (not (.Values.replicaReads).enabled) }}
{{- fail "replicaReads.preferSameZone has no effect without replicaReads.enabled. Remove one of them." }}
{{- end }}

{{- $owned := "replicaof|slaveof|sentinel[ \\t]+monitor|cluster-enabled|group-(name|members|size)|dir|state-dir|daemonize|port|tls-port|proxy-read-(tls-)?port|http-port|http-tls|requirepass|masterauth|strict-mode" }}
{{- range $key := list "node" "sentinel" "proxy" }}
{{- with regexFind (printf "(?im)^[ \\t]*(%s)[ \\t]" $owned) ((get $.Values $key).config | default "") }}
{{- fail (printf "%s.config must not set %s, because the chart manages that. Remove the line, and see values.yaml for the chart's own values." $key (trim .)) }}
{{- end }}
{{- end }}
