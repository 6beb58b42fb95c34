{{- if and .Values.tls.enabled (not .Values.tls.existingSecret) }}
{{- $name := include "quorate.fullname" . }}
{{- $cas := (lookup "v1" "Secret" .Release.Namespace (include "quorate.caSecret" .)).data }}
{{- if not $cas }}
  {{- $main := genCA (printf "quorate ca %s" (randAlphaNum 8)) 3650 }}
  {{- $peer := genCA (printf "quorate peer-ca %s" (randAlphaNum 8)) 3650 }}
  {{- $cas = dict "ca.crt" (b64enc $main.Cert) "ca.key" (b64enc $main.Key) "peer-ca.crt" (b64enc $peer.Cert) "peer-ca.key" (b64enc $peer.Key) }}
{{- end }}
{{- $client := (lookup "v1" "Secret" .Release.Namespace (printf "%s-client" $name)).data | default dict }}
{{- if ne (get $client "ca.crt") (get $cas "ca.crt") }}
  {{- $issued := genSignedCert "client" nil nil 3650 (buildCustomCert (get $cas "ca.crt") (get $cas "ca.key")) }}
  {{- $client = dict "ca.crt" (get $cas "ca.crt") "tls.crt" (b64enc $issued.Cert) "tls.key" (b64enc $issued.Key) }}
{{- end -}}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "quorate.caSecret" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "quorate.labels" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
# `helm template` cannot look the CAs up, and makes new ones. Applying those must fail.
immutable: true
data:
  {{- toYaml $cas | nindent 2 }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}-client
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "quorate.labels" . | nindent 4 }}
type: kubernetes.io/tls
data:
  {{- toYaml $client | nindent 2 }}
{{- end }}
