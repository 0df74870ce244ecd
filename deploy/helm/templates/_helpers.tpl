{{- define "holdfast.name" -}}
{{- $usual := ternary .Release.Name (printf "%s-holdfast" .Release.Name) (contains "holdfast" .Release.Name) -}}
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

{{/* An object's metadata. Takes the root context, the suffix of the name, and any number of maps with more labels. */}}
{{- define "holdfast.metadata" -}}
{{- $ := first . -}}
name: {{ include "holdfast.name" $ }}{{ index . 1 }}
namespace: {{ $.Release.Namespace | quote }}
labels:
  {{- include "holdfast.selector" $ | nindent 2 }}
  app.kubernetes.io/version: {{ $.Chart.AppVersion | quote }}
  app.kubernetes.io/managed-by: {{ $.Release.Service }}
  {{- range rest (rest .) }}
  {{- with . }}{{ toYaml . | nindent 2 }}{{ end }}
  {{- end }}
{{- end }}
