{{- if .Values.networkPolicy.enabled -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "quorate.metadata" (dict "root" .) | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "quorate.selector" . | nindent 6 }}
  policyTypes: [Ingress{{ if .Values.networkPolicy.extraEgress }}, Egress{{ end }}]
  {{- with .Values.networkPolicy.extraEgress }}
  egress:
    - ports: [{port: 2378}, {port: 2379}, {port: 2380}]
      to:
        - podSelector:
            matchLabels:
              {{- include "quorate.selector" $ | nindent 14 }}
    # DNS, the API server and the store. A selector cannot name the last two. OpenShift's DNS pods listen on 5353.
    - ports: [{port: 53, protocol: UDP}, {port: 53}, {port: 5353, protocol: UDP}, {port: 5353}, {port: 443}, {port: 6443}]
    {{- toYaml . | nindent 4 }}
  {{- end }}
  ingress:
    - ports: [{port: 2378}, {port: 2379}, {port: 2380}]
      from:
        - podSelector:
            matchLabels:
              {{- include "quorate.selector" . | nindent 14 }}
    - ports: [{port: 2379}]
      {{- with .Values.networkPolicy.clientsFrom }}
      from:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    - ports: [{port: 2381}]
    {{- if .Values.podMonitor.enabled }}
    - ports: [{port: 2378}]
      from:
        {{- toYaml .Values.networkPolicy.prometheusFrom | nindent 8 }}
    {{- end }}
{{- end }}
