apiVersion: v1
kind: ConfigMap
metadata: {{- include "holdfast.metadata" (list . "") | nindent 2 }}
data:
  {{- range $file := list "node.conf" "sentinel.conf" "proxy.conf" }}
  {{ $file }}: |
    {{- include (print "holdfast." $file) $ | replace "\r\n" "\n" | trim | nindent 4 }}
  {{- end }}
