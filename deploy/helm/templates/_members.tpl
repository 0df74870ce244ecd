{{- define "holdfast.sentinel.env" -}}
{{ include "holdfast.member.env" (list . "HOLDFAST_SENTINEL_GROUP_MEMBERS") }}
{{ include "holdfast.http.env" (list . "HOLDFAST_SENTINEL_HTTP_PASSWORD_FILE") }}
{{- if .Values.tls.announceHostnames }}
- {name: HOLDFAST_SENTINEL_ANNOUNCE_DOMAIN, value: "$(POD_NAMESPACE).pod.{{ .Values.clusterDomain }}"}
{{- end }}
{{- end }}

{{- define "holdfast.node.env" -}}
{{ include "holdfast.member.env" (list . "HOLDFAST_GROUP_MEMBERS") }}
{{ include "holdfast.zone.env" (list . "HOLDFAST_AVAILABILITY_ZONE") }}
{{ include "holdfast.http.env" (list . "HOLDFAST_HTTP_PASSWORD_FILE") }}
{{- if ne (toString .Values.replicateSettings) "false" }}
- {name: HOLDFAST_REPLICATE_SETTINGS, value: "yes"}
{{- end }}
{{- if or .Values.auth.usersSecret (include "holdfast.sitesSecret" .) }}
- {name: HOLDFAST_ACLFILE, value: /etc/holdfast/users/users.acl}
{{- end }}
{{- if include "holdfast.sitesSecret" . }}
- {name: HOLDFAST_SITE_PASSWORD_FILE, value: /etc/holdfast/sites/password}
{{- end }}
{{- end }}

{{- define "holdfast.member.labels" -}}
{{- include "holdfast.pod.labels" (list . .Values.members (include "holdfast.member.selector" .)) -}}
{{- end }}

{{- define "holdfast.member.annotations" -}}
holdfast/config-checksum: {{ print (include "holdfast.node.conf" .) (include "holdfast.sentinel.conf" .) | sha256sum | quote }}
holdfast/group-size: {{ int .Values.replicas | quote }}
kubectl.kubernetes.io/default-container: node
{{- with .Values.members.annotations }}{{ toYaml . | nindent 0 }}{{ end }}
{{- end }}

{{- define "holdfast.member.spec" -}}
{{- $sitesSecret := include "holdfast.sitesSecret" . -}}
{{- $usersSecret := .Values.auth.usersSecret | default $sitesSecret -}}
{{ include "holdfast.pod" (list . .Values.members) }}
{{ include "holdfast.spread" (list .Values.members (include "holdfast.member.selector" .)) }}
terminationGracePeriodSeconds: {{ int .Values.members.terminationGracePeriodSeconds }}
initContainers:
  {{- with .Values.members.extraInitContainers }}{{ toYaml . | nindent 2 }}{{ end }}
  # As a sidecar, the sentinel stops after the node, so it can vote in the node's handover.
  - name: sentinel
    restartPolicy: Always
    command: [holdfast-sentinel, /etc/holdfast/config/sentinel.conf]
    {{- include "holdfast.env" (list . "sentinel" (include "holdfast.sentinel.env" .)) | indent 4 }}
    ports:
      - {name: sentinel, containerPort: 26379}
      - {name: sentinel-http, containerPort: 9369}
    {{- /* The node waits for this container's startup probe, which therefore must not depend on the group. */}}
    {{- include "holdfast.probes" (list .Values.sentinel 9369 "/livez" "/joinedz" "/livez") | nindent 4 }}
    {{- include "holdfast.container" (list . .Values.sentinel true) | nindent 4 }}
      - {name: data, mountPath: /data}
containers:
  - name: node
    command: [holdfast-node, /etc/holdfast/config/node.conf]
    {{- include "holdfast.env" (list . "node" (include "holdfast.node.env" .)) | indent 4 }}
    ports:
      - {name: node, containerPort: 6379}
      - {name: node-http, containerPort: 9379}
    # Updates and drains take the next pod once this one is ready.
    {{- include "holdfast.probes" (list .Values.node 9379 "/livez" "/joinedz" "/startupz") | nindent 4 }}
    {{- include "holdfast.container" (list . .Values.node true) | nindent 4 }}
      - {name: data, mountPath: /data}
      {{- if $usersSecret }}
      - {name: users, mountPath: /etc/holdfast/users, readOnly: true}
      {{- end }}
      {{- if $sitesSecret }}
      - {name: sites, mountPath: /etc/holdfast/sites, readOnly: true}
      {{- end }}
  {{- with .Values.members.extraContainers }}{{ toYaml . | nindent 2 }}{{ end }}
volumes:
  {{- include "holdfast.volumes" . | nindent 2 }}
  {{- include "holdfast.http.volume" . | nindent 2 }}
  {{- with .Values.members.extraVolumes }}{{ toYaml . | nindent 2 }}{{ end }}
  {{- with $usersSecret }}
  - name: users
    secret:
      secretName: {{ quote . }}
      items: [{key: {{ and $.Values.auth.usersSecret $.Values.auth.usersSecretKey | default "users.acl" | quote }}, path: users.acl}]
  {{- end }}
  {{- with $sitesSecret }}
  - name: sites
    secret:
      secretName: {{ quote . }}
      items: [{key: password, path: password}]
  {{- end }}
  {{- if not .Values.persistence.enabled }}
  - {name: data, emptyDir: {}}
  {{- end }}
{{- end }}

{{/* Changes whenever the members would restart. The installed template cannot be compared, because Kubernetes adds defaults to it. */}}
{{- define "holdfast.member.checksum" -}}
{{- $parts := list -}}
{{- range list "labels" "annotations" "spec" }}{{ $parts = append $parts (include (print "holdfast.member." .) $ | fromYaml) }}{{ end -}}
{{- toJson $parts | sha256sum -}}
{{- end }}

{{/*
The pods that are down, if a rolling update would leave no majority beside them. Takes the installed StatefulSet.
Kubernetes replaces the pods from the highest ordinal down, and waits for each. It ignores the state of those with lower ordinals.
*/}}
{{- define "holdfast.member.endangering" -}}
{{- $pods := int .spec.replicas -}}
{{- $down := list -}}
{{- $ignored := list -}}
{{- if and (ne .spec.updateStrategy.type "OnDelete") (lt (int (dig "status" "readyReplicas" 0 .)) $pods) }}
{{- range until $pods }}
{{- $name := printf "%s-%d" $.metadata.name . }}
{{- $pod := lookup "v1" "Pod" $.metadata.namespace $name }}
{{- $ready := false }}
{{- range dig "status" "conditions" list $pod }}{{ if eq .type "Ready" }}{{ $ready = eq .status "True" }}{{ end }}{{ end }}
{{- if and $ready (not $pod.metadata.deletionTimestamp) }}{{ $ignored = $down }}{{ else }}{{ $down = append $down $name }}{{ end }}
{{- end }}
{{- end }}
{{- if le (sub $pods (add1 (len $ignored))) (div $pods 2) }}{{ join " " $ignored }}{{ end -}}
{{- end }}
