{{- $name := include "quorate.fullname" . }}
{{- if .Values.podMonitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  {{- include "quorate.metadata" (dict "root" . "labels" .Values.podMonitor.labels) | nindent 2 }}
spec:
  selector:
    matchLabels:
      {{- include "quorate.selector" . | nindent 6 }}
  podMetricsEndpoints:
    {{- range list "agent" "client" }}
    - port: {{ . }}
      # The alert rules need one job for each cluster.
      relabelings:
        - {action: replace, targetLabel: job, replacement: quorate/{{ $.Release.Namespace }}/{{ $name }}}
      {{- if $.Values.tls.enabled }}
      {{- $secret := required "podMonitor.tlsSecret: with TLS, name a Secret with the files of `quorate tls issue --role viewer`" $.Values.podMonitor.tlsSecret }}
      scheme: https
      tlsConfig:
        serverName: {{ $name | quote }}
        ca: {secret: {name: {{ quote $secret }}, key: ca.crt}}
        cert: {secret: {name: {{ quote $secret }}, key: tls.crt}}
        keySecret: {name: {{ quote $secret }}, key: tls.key}
      {{- end }}
    {{- end }}
{{- end }}
{{- if .Values.prometheusRule.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "quorate.metadata" (dict "root" . "labels" .Values.prometheusRule.labels) | nindent 2 }}
spec:
  {{- .Files.Get "files/alerts.yaml" | nindent 2 }}
{{- end }}
