{{/* What all pods share. Takes the root context, the pods' values, and optionally their own service account. */}}
{{- define "holdfast.pod" -}}
{{- $ := first . -}}
{{- $values := index . 1 -}}
automountServiceAccountToken: {{ ($.Values.serviceAccount).automount | default false }}
{{- with rest (rest .) | first | default (include "holdfast.serviceAccount" $) }}
serviceAccountName: {{ quote . }}
{{- end }}
{{- /* A Service named holdfast would add variables such as HOLDFAST_PORT, which the programs read as options. */}}
enableServiceLinks: false
securityContext: {{- toYaml $.Values.podSecurityContext | nindent 2 }}
{{- $pullSecrets := $.Values.image.pullSecrets | default list }}
{{- range (include "holdfast.global" $ | fromYaml).imagePullSecrets }}
{{- if kindIs "map" . }}{{ $pullSecrets = append $pullSecrets .name }}{{ else }}{{ $pullSecrets = append $pullSecrets . }}{{ end }}
{{- end }}
{{- with uniq $pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- range $key := list "nodeSelector" "tolerations" "affinity" "priorityClassName" }}
{{- with get $values $key }}
{{ $key }}: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}

{{/* Takes the root context, the pods' values and their selector, which no other label may override. */}}
{{- define "holdfast.pod.labels" -}}
{{- include "holdfast.merged" (list (fromYaml (last .)) (index . 1).labels (first .).Values.commonLabels) -}}
{{- end }}

{{/* Takes the pods' values and their selector. */}}
{{- define "holdfast.spread" -}}
{{- $values := first . -}}
{{- $selector := dict "labelSelector" (dict "matchLabels" (fromYaml (last .))) -}}
{{- $machines := dict "topologyKey" "kubernetes.io/hostname" "maxSkew" 1 "whenUnsatisfiable" "ScheduleAnyway" -}}
{{- $zones := merge (dict "topologyKey" "topology.kubernetes.io/zone") $machines -}}
{{- $constraints := $values.topologySpreadConstraints | default (list $machines $zones) -}}
{{- if $values.requireSeparateMachines -}}
{{- /* With fewer machines than minDomains, each takes at most maxSkew pods. */ -}}
{{- $required := list (merge (dict "whenUnsatisfiable" "DoNotSchedule" "minDomains" 64) $machines) -}}
{{- /* That is stricter than any other constraint on machines, and Kubernetes refuses duplicates. */ -}}
{{- range $constraints }}{{ if ne .topologyKey $machines.topologyKey }}{{ $required = append $required . }}{{ end }}{{ end -}}
{{- $constraints = $required -}}
{{- end -}}
topologySpreadConstraints:
  {{- range $constraints }}
  - {{- include "holdfast.merged" (list . $selector) | nindent 4 }}
  {{- end }}
{{- end }}

{{/* Takes the container's values, its HTTP port, and the paths of its liveness, readiness and startup probes. */}}
{{- define "holdfast.probes" -}}
{{- $values := first . -}}
{{- $port := index . 1 -}}
{{- $defaults := dict
  "livenessProbe" (dict "httpGet" (dict "path" (index . 2) "port" $port) "timeoutSeconds" 5)
  "readinessProbe" (dict "httpGet" (dict "path" (index . 3) "port" $port) "periodSeconds" 2 "timeoutSeconds" 2)
  "startupProbe" (dict "httpGet" (dict "path" (last .) "port" $port) "periodSeconds" 2 "timeoutSeconds" 2 "failureThreshold" 300) -}}
{{- $probes := dict -}}
{{- range $kind, $probe := $defaults }}
{{- $own := get $values $kind | default dict }}
{{- if dig "enabled" (or (ne $kind "startupProbe") $own) $own }}
{{- if or $own.exec $own.tcpSocket }}{{ $probe = omit $probe "httpGet" }}{{ end }}
{{- $_ := set $probes $kind (mergeOverwrite $probe (omit $own "enabled")) }}
{{- end }}
{{- end }}
{{- toYaml $probes }}
{{- end }}

{{/*
Takes the root context, the name of the container's values, and the chart's variables for it.
The chart passes newer options as variables. A line in a config file would also reach the old pods of a rollout, and any image
that is held at an older version. Those could not start if they did not know the option, or did not have its file.
*/}}
{{- define "holdfast.env" -}}
{{- $key := index . 1 -}}
{{- $values := get (first .).Values $key -}}
{{- $variables := last . | fromYamlArray -}}
{{- range $extra := $values.extraEnv }}
{{- range $variables }}
{{- if eq .name $extra.name }}{{ fail (printf "%s.extraEnv sets %s, which the container already has. Remove that entry." $key .name) }}{{ end }}
{{- end }}
{{- $variables = append $variables $extra }}
{{- end }}
{{- with $variables }}
env: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with $values.extraEnvFrom }}
envFrom: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/* What all containers share. Takes the root context, the container's values, and whether it serves HTTP. */}}
{{- define "holdfast.container" -}}
{{- $ := first . -}}
{{- $values := index . 1 -}}
{{- $repository := $.Values.image.repository -}}
{{- if and (include "holdfast.global" $ | fromYaml).imageRegistry (not (regexMatch "^(localhost|[^/]*[.:][^/]*)/" $repository)) -}}
{{- $repository = printf "%s/%s" (trimSuffix "/" $.Values.global.imageRegistry) $repository -}}
{{- end -}}
image: "{{ $repository }}:{{ $values.imageTag | default $.Values.image.tag | default $.Chart.AppVersion }}"
imagePullPolicy: {{ $.Values.image.pullPolicy }}
resources: {{- toYaml $values.resources | nindent 2 }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
terminationMessagePolicy: FallbackToLogsOnError
volumeMounts:
  - {name: config, mountPath: /etc/holdfast/config, readOnly: true}
  {{- if $.Values.auth.enabled }}
  - {name: auth, mountPath: /etc/holdfast/auth, readOnly: true}
  {{- end }}
  {{- if $.Values.tls.existingSecret }}
  - {name: tls, mountPath: /etc/holdfast/tls, readOnly: true}
  {{- end }}
  {{- if and (last .) (include "holdfast.httpSecret" $) }}
  - {name: http, mountPath: /etc/holdfast/http, readOnly: true}
  {{- end }}
  {{- with $values.extraVolumeMounts }}{{ toYaml . | nindent 2 }}{{ end }}
{{- end }}

{{- define "holdfast.volumes" -}}
- name: config
  configMap: {name: {{ include "holdfast.name" . }}}
{{- include "holdfast.secret.volumes" . }}
{{- end }}

{{- define "holdfast.secret.volumes" -}}
{{- if .Values.auth.enabled }}
- name: auth
  secret:
    secretName: {{ include "holdfast.secret" . | quote }}
    items:
      - key: {{ ternary "passwords" .Values.auth.existingSecretKey (empty .Values.auth.existingSecret) | quote }}
        path: passwords
{{- end }}
{{- with .Values.tls.existingSecret }}
- name: tls
  secret: {secretName: {{ quote . }}}
{{- end }}
{{- end }}

{{/*
Takes the root context and the variable for group-members. The full names tell this group from a copy in another namespace,
even while DNS is down or stale. The final dot saves the lookups in the pod's search domains.
*/}}
{{- define "holdfast.member.env" -}}
{{- $name := include "holdfast.name" (first .) -}}
{{- $domain := printf "$(POD_NAMESPACE).svc.%s." (first .).Values.clusterDomain -}}
- name: POD_NAMESPACE
  valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
- name: {{ last . }}
  value: {{ $name }}-members.{{ $domain }} {{ $name }}-discovery.{{ $domain }}:0
{{- end }}

{{/* Takes the root context and the variable for availability-zone. */}}
{{- define "holdfast.zone.env" -}}
{{- if ((first .).Values.replicaReads).preferSameZone -}}
- name: {{ last . }}
  valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
{{- end }}
{{- end }}

{{/* Takes the root context and the variable for http-password-file. */}}
{{- define "holdfast.http.env" -}}
{{- if include "holdfast.httpSecret" (first .) -}}
- {name: {{ last . }}, value: /etc/holdfast/http/password}
{{- end }}
{{- end }}

{{- define "holdfast.http.volume" -}}
{{- with include "holdfast.httpSecret" . | fromYaml -}}
- name: http
  secret:
    secretName: {{ quote .name }}
    items: [{key: {{ quote .key }}, path: password}]
{{- end }}
{{- end }}
