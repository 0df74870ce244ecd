{{- if (.Values.sites).name }}
# The address for other sites.
{{ include "holdfast.clientService" (list . "-sites" (merge (dict) (.Values.sites.service | default dict) (dict "type" "LoadBalancer")) 6379) }}
{{- with .Values.sites.password }}
---
apiVersion: v1
kind: Secret
metadata: {{- include "holdfast.metadata" (list $ "-sites") | nindent 2 }}
data:
  # The nodes log in at other sites with the first key, and admit other sites with the second.
  password: {{ b64enc . | quote }}
  users.acl: {{ printf "user site on #%s +site|hello\n" (sha256sum .) | b64enc | quote }}
{{- end }}
{{- /* A rule without peers would admit everyone. */}}
{{- if and .Values.networkPolicy.enabled .Values.networkPolicy.sites }}
---
# This policy is separate because the nodes listen on the same port as the proxies.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{- include "holdfast.metadata" (list . "-sites") | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{- include "holdfast.proxy.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 6379}]
      from: {{- toYaml .Values.networkPolicy.sites | nindent 8 }}
{{- end }}
{{- end }}
