{{/*
Where the members' certificates come from:
  off          there are none
  certificate  one certificate for all members, from cert-manager or another source
  existing     the user's CAs
  helm         CAs that Helm creates once, and looks up afterwards
  pods         CAs that the first pod creates, because `helm template` can look nothing up
Only a lookup without an API server gives an empty map: an empty list still has its kind.
*/}}
{{- define "quorate.tlsSource" -}}
{{- $tls := .Values.tls }}
{{- if gt (len (compact (list $tls.existingSecret $tls.issuerRef $tls.certificateSecret))) 1 }}
  {{- fail "tls.existingSecret, tls.issuerRef and tls.certificateSecret: set at most one" }}
{{- else if and (not $tls.enabled) (or $tls.issuerRef $tls.certificateSecret) }}
  {{- fail "tls.issuerRef and tls.certificateSecret need tls.enabled=true" }}
{{- else if not $tls.enabled }}off
{{- else if or $tls.issuerRef $tls.certificateSecret }}certificate
{{- else if $tls.existingSecret }}existing
{{- else if lookup "v1" "PersistentVolumeClaim" .Release.Namespace "" }}helm
{{- else }}pods
{{- end }}
{{- end }}

{{/* The Secret with the files of /etc/quorate/tls. */}}
{{- define "quorate.tlsSecret" -}}
{{- $own := printf "%s-%s" (include "quorate.fullname" .) (empty .Values.tls.issuerRef | ternary "ca" "member") }}
{{- .Values.tls.existingSecret | default .Values.tls.certificateSecret | default $own }}
{{- end }}

{{/* The names under which clients reach the members, as JSON. */}}
{{- define "quorate.tlsNames" -}}
{{- $name := include "quorate.fullname" . }}
{{- $names := .Values.tls.extraNames }}
{{- range list $name (printf "%s-headless" $name) }}
  {{- $in := printf "%s.%s" . $.Release.Namespace }}
  {{- $names = concat $names (list . $in (printf "%s.svc" $in) (printf "%s.svc.%s" $in $.Values.clusterDomain)) }}
{{- end }}
{{- $pods := printf "*.%s-headless" $name }}
{{- concat $names (list $pods (printf "%s.%s" $pods .Release.Namespace) (printf "%s.%s.svc" $pods .Release.Namespace)) | toJson }}
{{- end }}
