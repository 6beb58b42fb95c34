apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "quorate.metadata" (dict "root" .) | nindent 2 }}
data:
  config.yaml: |
    {{- include "quorate.config" . | nindent 4 }}
