{{/* `helm upgrade --reuse-values` leaves out the values that the installed chart did not have, so any newer one can be missing. */}}

{{/* An alias is appended even if the release's name contains it, because two aliases could otherwise get the same name. */}}
{{- define "holdfast.name" -}}
{{- $chart := .Values.nameOverride | default .Chart.Name | lower | replace "_" "-" -}}
{{- $usual := ternary .Release.Name (printf "%s-%s" .Release.Name $chart) (and (eq $chart "holdfast") (contains "holdfast" .Release.Name)) -}}
{{- .Values.fullnameOverride | default $usual -}}
{{- end }}

{{- define "holdfast.group" -}}
{{- .Values.groupName | default (printf "%s.%s" (include "holdfast.name" .) .Release.Namespace) -}}
{{- end }}

{{- define "holdfast.domain" -}}
{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "holdfast.secret" -}}
{{- .Values.auth.existingSecret | default (include "holdfast.name" .) -}}
{{- end }}

{{/* The Secret with the site user's password. Empty without sites. */}}
{{- define "holdfast.sitesSecret" -}}
{{- if (.Values.sites).name }}{{ .Values.sites.existingSecret | default (printf "%s-sites" (include "holdfast.name" .)) }}{{ end -}}
{{- end }}

{{/* The name and key of the Secret with the HTTP password. Empty without that password. */}}
{{- define "holdfast.httpSecret" -}}
{{- $auth := .Values.monitoring.auth | default dict -}}
{{- if $auth.enabled -}}
name: {{ $auth.existingSecret | default (printf "%s-http" (include "holdfast.name" .)) | quote }}
key: {{ and $auth.existingSecret $auth.existingSecretKey | default "password" | quote }}
{{- end }}
{{- end }}

{{/*
A password that is given, installed or generated, in this order. Takes the root context, the name of the chart's Secret, the
values that may have the password, and their name.
*/}}
{{- define "holdfast.password" -}}
{{- $ := first . -}}
{{- $known := (index . 2).password | default (lookup "v1" "Secret" $.Release.Namespace (index . 1) | dig "data" "password" "" | b64dec) -}}
{{- if not (or $known (include "holdfast.seesCluster" $)) -}}
{{- fail (printf "Without access to the cluster, as in `helm template` and Argo CD, each rendering would generate another password and lock out running applications. Set %s.password or %s.existingSecret. If the release exists, copy its password there, and do not name the chart's own Secret, which would be deleted. For a preview, use --dry-run=server." (last .) (last .)) -}}
{{- end -}}
{{- $known | default (randAlphaNum 32) -}}
{{- end }}

{{/* The labels of all pods. They contain no version, so that a new chart alone restarts nothing. */}}
{{- define "holdfast.selector" -}}
app.kubernetes.io/name: holdfast
app.kubernetes.io/instance: {{ include "holdfast.name" . | quote }}
{{- end }}

{{- define "holdfast.member.selector" -}}
{{ include "holdfast.selector" . }}
app.kubernetes.io/component: member
{{- end }}

{{- define "holdfast.proxy.selector" -}}
{{ include "holdfast.selector" . }}
app.kubernetes.io/component: proxy
{{- end }}

{{/* Not empty if one pod runs alone, without proxies. */}}
{{- define "holdfast.single" -}}
{{- if eq (int .Values.replicas) 1 }}yes{{ end -}}
{{- end }}

{{/* Not empty if lookup works, which it does not in `helm template`. Helm itself needs the permission to list Secrets. */}}
{{- define "holdfast.seesCluster" -}}
{{- if lookup "v1" "Secret" .Release.Namespace "" }}yes{{ end -}}
{{- end }}

{{- define "holdfast.global" -}}
{{- if not .Values.ignoreGlobal }}{{ toYaml (.Values.global | default dict) }}{{ end -}}
{{- end }}

{{/* Converts a quantity such as 8Gi. */}}
{{- define "holdfast.bytes" -}}
{{- $units := dict "" 1 "m" 0.001 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 -}}
{{- mulf (regexFind "^[0-9.]+" .) (get $units (regexFind "[A-Za-z]*$" .)) | int64 -}}
{{- end }}

{{/* The installed StatefulSet's template for volumes, if there is one. */}}
{{- define "holdfast.installedClaim" -}}
{{- range lookup "apps/v1" "StatefulSet" .Release.Namespace (include "holdfast.name" .) | dig "spec" "volumeClaimTemplates" list }}
{{- toYaml . }}
{{- end }}
{{- end }}

{{/* Kubernetes refuses to change the class, so global.storageClass applies only to a new StatefulSet. */}}
{{- define "holdfast.storageClass" -}}
{{- $inherited := (include "holdfast.global" . | fromYaml).storageClass -}}
{{- with include "holdfast.installedClaim" . }}{{ $inherited = (fromYaml .).spec.storageClassName }}{{ end -}}
{{- .Values.persistence.storageClass | default $inherited | default "" -}}
{{- end }}

{{- define "holdfast.serviceAccount" -}}
{{- if (.Values.serviceAccount).name }}{{ .Values.serviceAccount.name }}
{{- else if (.Values.serviceAccount).create }}{{ include "holdfast.name" . }}
{{- end }}
{{- end }}

{{/* Merges a list of maps, of which any may be missing. Earlier maps take precedence. */}}
{{- define "holdfast.merged" -}}
{{- $all := dict -}}
{{- range reverse . }}{{ range $key, $value := . }}{{ $_ := set $all $key $value }}{{ end }}{{ end -}}
{{- with $all }}{{ toYaml . }}{{ end -}}
{{- end }}

{{/* An object's metadata. Takes the root context, the suffix of the name, and optionally a map with name, labels or annotations. */}}
{{- define "holdfast.metadata" -}}
{{- $ := first . -}}
{{- $own := rest (rest .) | first | default dict -}}
{{- $release := dict "app.kubernetes.io/version" $.Chart.AppVersion "app.kubernetes.io/managed-by" $.Release.Service -}}
name: {{ $own.name | default (print (include "holdfast.name" $) (index . 1)) | quote }}
namespace: {{ $.Release.Namespace | quote }}
labels:
  {{- include "holdfast.merged" (list $own.labels (include "holdfast.selector" $ | fromYaml) $release $.Values.commonLabels) | nindent 2 }}
{{- with include "holdfast.merged" (list $own.annotations $.Values.commonAnnotations) }}
annotations: {{- nindent 2 . }}
{{- end }}
{{- end }}

{{/* A Service for clients. Takes the root context, the suffix of the name, the Service's values and the proxies' port. */}}
{{- define "holdfast.clientService" -}}
{{- $ := first . -}}
{{- $values := index . 2 | default dict -}}
{{- $single := not (empty (include "holdfast.single" $)) -}}
apiVersion: v1
kind: Service
metadata: {{- include "holdfast.metadata" (list $ (index . 1) $values) | nindent 2 }}
spec:
  {{- range $key := list "type" "externalTrafficPolicy" "loadBalancerClass" "loadBalancerSourceRanges" }}
  {{- with get $values $key }}
  {{ $key }}: {{ toJson . }}
  {{- end }}
  {{- end }}
  {{- /* Only the proxy that carried a request which caused a failover can reject its retries. But the load balancers of AWS
  and OCI refuse a Service with affinity. */}}
  sessionAffinity: {{ $values.sessionAffinity | default (ternary "None" "ClientIP" (eq ($values.type | default "") "LoadBalancer")) }}
  selector: {{- include (ternary "holdfast.member.selector" "holdfast.proxy.selector" $single) $ | nindent 4 }}
  ports:
    - name: tcp-redis
      port: 6379
      targetPort: {{ ternary 6379 (last .) $single }}
      {{- with $values.nodePort }}
      nodePort: {{ int . }}
      {{- end }}
{{- end }}
