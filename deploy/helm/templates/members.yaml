{{- $sitesSecret := include "holdfast.sitesSecret" . -}}
{{- $usersSecret := .Values.auth.usersSecret | default $sitesSecret -}}
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "holdfast.metadata" (list . "") | nindent 2 }}
spec:
  replicas: {{ add .Values.replicas .Values.retiring }}
  serviceName: {{ include "holdfast.name" . }}-members
  # No pod becomes ready alone, so starting them in order would wait forever.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "holdfast.member.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "holdfast.pod.labels" (list . .Values.members (include "holdfast.member.selector" .)) | nindent 8 }}
      annotations:
        holdfast/config-checksum: {{ print (include "holdfast.node.conf" .) (include "holdfast.sentinel.conf" .) | sha256sum | quote }}
        holdfast/group-size: {{ int .Values.replicas | quote }}
        kubectl.kubernetes.io/default-container: node
        {{- with .Values.members.annotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      {{- include "holdfast.pod" (list . .Values.members) | nindent 6 }}
      {{- include "holdfast.spread" (list .Values.members (include "holdfast.member.selector" .)) | nindent 6 }}
      terminationGracePeriodSeconds: {{ int .Values.members.terminationGracePeriodSeconds }}
      initContainers:
        {{- with .Values.members.extraInitContainers }}{{ toYaml . | nindent 8 }}{{ end }}
        # As a sidecar, the sentinel stops after the node, so it can vote in the node's handover.
        - name: sentinel
          restartPolicy: Always
          command: [holdfast-sentinel, /etc/holdfast/config/sentinel.conf]
          env: {{- include "holdfast.member.env" (list . "HOLDFAST_SENTINEL_GROUP_MEMBERS") | nindent 12 }}
            {{- if .Values.tls.announceHostnames }}
            - {name: HOLDFAST_SENTINEL_ANNOUNCE_DOMAIN, value: "$(POD_NAMESPACE).pod.{{ .Values.clusterDomain }}"}
            {{- end }}
          ports:
            - {name: sentinel, containerPort: 26379}
            - {name: sentinel-http, containerPort: 9369}
          readinessProbe:
            httpGet: {path: /joinedz, port: 9369}
            periodSeconds: 2
            timeoutSeconds: 2
          {{- include "holdfast.container" (list . .Values.sentinel 9369) | nindent 10 }}
            - {name: data, mountPath: /data}
      containers:
        - name: node
          command: [holdfast-node, /etc/holdfast/config/node.conf]
          env: {{- include "holdfast.member.env" (list . "HOLDFAST_GROUP_MEMBERS") | nindent 12 }}
            {{- include "holdfast.zone.env" (list . "HOLDFAST_AVAILABILITY_ZONE") | nindent 12 }}
            {{- if $usersSecret }}
            # A line in node.conf would also reach the old pods of a rollout, which do not have the file.
            - {name: HOLDFAST_ACLFILE, value: /etc/holdfast/users/users.acl}
            {{- end }}
            {{- if $sitesSecret }}
            - {name: HOLDFAST_SITE_PASSWORD_FILE, value: /etc/holdfast/sites/password}
            {{- end }}
          ports:
            - {name: node, containerPort: 6379}
            - {name: node-http, containerPort: 9379}
          # Updates and drains take the next pod once this one is ready. /livez succeeds while the node loads its data, so
          # it needs no startup probe.
          readinessProbe:
            httpGet: {path: /joinedz, port: 9379}
            periodSeconds: 2
            timeoutSeconds: 2
          {{- include "holdfast.container" (list . .Values.node 9379) | nindent 10 }}
            - {name: data, mountPath: /data}
            {{- if $usersSecret }}
            - {name: users, mountPath: /etc/holdfast/users, readOnly: true}
            {{- end }}
            {{- if $sitesSecret }}
            - {name: sites, mountPath: /etc/holdfast/sites, readOnly: true}
            {{- end }}
        {{- with .Values.members.extraContainers }}{{ toYaml . | nindent 8 }}{{ end }}
      volumes:
        {{- include "holdfast.volumes" . | nindent 8 }}
        {{- with .Values.members.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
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
  {{- if .Values.persistence.enabled }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with include "holdfast.storageClass" . }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.persistence.size }}}
  {{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "holdfast.metadata" (list . "") | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "holdfast.member.selector" . | nindent 6 }}
