{{/* What all pods share. Takes the root context and the pods' values. */}}
{{- define "holdfast.pod" -}}
{{- $ := first . -}}
{{- $values := index . 1 -}}
automountServiceAccountToken: {{ ($.Values.serviceAccount).automount | default false }}
{{- with include "holdfast.serviceAccount" $ }}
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
{{- $selector := last . -}}
topologySpreadConstraints:
  {{- range $key := list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
  - topologyKey: {{ $key }}
    maxSkew: 1
    {{- if and $values.requireSeparateMachines (eq $key "kubernetes.io/hostname") }}
    whenUnsatisfiable: DoNotSchedule
    {{- /* With fewer machines than minDomains, each takes at most maxSkew pods. */}}
    minDomains: 64
    {{- else }}
    whenUnsatisfiable: ScheduleAnyway
    {{- end }}
    labelSelector:
      matchLabels: {{- $selector | nindent 8 }}
  {{- end }}
{{- end }}

{{/* What all containers share. Takes the root context, the container's values and its HTTP port, or 0. */}}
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
{{- with last . }}
livenessProbe:
  httpGet: {path: /livez, port: {{ . }}}
  timeoutSeconds: 5
{{- end }}
volumeMounts:
  - {name: config, mountPath: /etc/holdfast/config, readOnly: true}
  {{- if $.Values.auth.enabled }}
  - {name: auth, mountPath: /etc/holdfast/auth, readOnly: true}
  {{- end }}
  {{- if $.Values.tls.existingSecret }}
  - {name: tls, mountPath: /etc/holdfast/tls, readOnly: true}
  {{- end }}
  {{- with $values.extraVolumeMounts }}{{ toYaml . | nindent 2 }}{{ end }}
{{- end }}

{{- define "holdfast.volumes" -}}
- name: config
  configMap: {name: {{ include "holdfast.name" . }}}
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
