{{- define "quorate.name" -}}
{{ .Values.nameOverride | default .Chart.Name }}
{{- end }}

{{/* Kubernetes adds 11 characters to a StatefulSet's name in a label, which holds 63. */}}
{{- define "quorate.fullname" -}}
{{- $name := include "quorate.name" . }}
{{- $usual := ternary .Release.Name (printf "%s-%s" .Release.Name $name) (contains $name .Release.Name) }}
{{- .Values.fullnameOverride | default $usual | replace "." "-" | trunc 52 | trimSuffix "-" }}
{{- end }}

{{/* With the namespace in it, two releases of one name can share a store. It holds 63 characters. */}}
{{- define "quorate.clusterName" -}}
{{- $usual := printf "%s.%s" .Release.Namespace (include "quorate.fullname" .) }}
{{- if gt (len $usual) 63 }}{{ $usual = printf "%.54s-%.8s" $usual (sha256sum $usual) }}{{ end }}
{{- .Values.clusterName | default $usual }}
{{- end }}

{{- define "quorate.selector" -}}
app.kubernetes.io/name: {{ include "quorate.name" . | quote }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "quorate.labels" -}}
{{ include "quorate.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{/* The metadata of an object that has the release's full name. */}}
{{- define "quorate.metadata" -}}
name: {{ include "quorate.fullname" . | quote }}
namespace: {{ .Release.Namespace | quote }}
labels:
  {{- include "quorate.labels" . | nindent 2 }}
{{- end }}

{{- define "quorate.caSecret" -}}
{{ .Values.tls.existingSecret | default (printf "%s-ca" (include "quorate.fullname" .)) }}
{{- end }}

{{/* /etc/quorate/config.yaml, which the agent and the commands read. */}}
{{- define "quorate.config" -}}
{{- $name := include "quorate.fullname" . }}
{{- $c := dict "cluster" (include "quorate.clusterName" .) "peers" (printf "kubernetes://%s/%s" .Release.Namespace $name) "size" "auto" "health-port" 2381 }}
{{- with .Values.store.url }}{{ $_ := set $c "store" . }}{{ end }}
{{- with .Values.etcdFlags }}{{ $_ := set $c "etcd-flags" . }}{{ end }}
{{- if .Values.tls.enabled }}
  {{- $names := .Values.tls.extraNames }}
  {{- range list $name (printf "%s-headless" $name) }}
    {{- $in := printf "%s.%s" . $.Release.Namespace }}
    {{- $names = concat $names (list . $in (printf "%s.svc" $in) (printf "%s.svc.%s" $in $.Values.clusterDomain)) }}
  {{- end }}
  {{- $pods := printf "*.%s-headless" $name }}
  {{- $names = concat $names (list $pods (printf "%s.%s" $pods .Release.Namespace) (printf "%s.%s.svc" $pods .Release.Namespace)) }}
  {{- $c = merge $c (dict "tls-dir" "/etc/quorate/tls" "tls-names" $names) }}
{{- end }}
{{- if .Values.auth.existingSecret }}
  {{- $c = merge $c (dict "etcd-user" "root" "etcd-password-file" "/etc/quorate/auth/password" "etcd-enable-auth" true) }}
{{- end }}
{{- range $key, $_ := .Values.config }}
  {{- if or (hasKey $c $key) (has $key (list "name" "host" "data-dir" "etcd-data-dir" "client-port" "peer-port" "agent-port" "store" "tls-dir")) }}
    {{- fail (printf "config.%s: the chart sets this itself; remove it" $key) }}
  {{- end }}
{{- end }}
{{- toYaml (merge $c .Values.config) }}
{{- end }}
