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

{{/* Merges a list of maps into labels or annotations. The last map wins, and numbers become strings without an exponent. */}}
{{- define "quorate.strings" -}}
{{- $all := dict }}
{{- range . }}{{ range $key, $value := . }}{{ $_ := set $all $key (kindIs "float64" $value | ternary (toJson $value) (toString $value)) }}{{ end }}{{ end }}
{{- toYaml $all }}
{{- end }}

{{/* An object's metadata. It takes a dict of root and, if needed, name, labels, annotations and clusterWide. */}}
{{- define "quorate.metadata" -}}
{{- $root := .root }}
{{- $own := merge (include "quorate.selector" $root | fromYaml) (dict "app.kubernetes.io/version" $root.Chart.AppVersion "app.kubernetes.io/managed-by" $root.Release.Service) -}}
name: {{ .name | default (include "quorate.fullname" $root) | quote }}
{{- if not .clusterWide }}
namespace: {{ $root.Release.Namespace | quote }}
{{- end }}
labels:
  {{- include "quorate.strings" (list $root.Values.commonLabels $own .labels) | nindent 2 }}
{{- if or $root.Values.commonAnnotations .annotations }}
annotations:
  {{- include "quorate.strings" (list $root.Values.commonAnnotations .annotations) | nindent 2 }}
{{- end }}
{{- end }}

{{- define "quorate.serviceAccount" -}}
{{ .Values.serviceAccount.name | default (include "quorate.fullname" .) }}
{{- end }}

{{/* /etc/quorate/config.yaml, which the agent and the commands read. */}}
{{- define "quorate.config" -}}
{{- $name := include "quorate.fullname" . }}
{{- $c := dict "cluster" (include "quorate.clusterName" .) "peers" (printf "kubernetes://%s/%s" .Release.Namespace $name) "size" "auto" "health-port" 2381 }}
{{- with .Values.store.url }}{{ $_ := set $c "store" . }}{{ end }}
{{- if .Values.store.keysSecret }}{{ $_ := set $c "backup-key-dir" "/etc/quorate/keys" }}{{ end }}
{{- with .Values.etcdFlags }}{{ $_ := set $c "etcd-flags" . }}{{ end }}
{{- if eq (include "quorate.tlsSource" .) "certificate" }}
  {{- range list "" "peer-" }}
    {{- $_ := set $c (print . "cert-file") "/etc/quorate/tls/tls.crt" }}
    {{- $_ := set $c (print . "key-file") "/etc/quorate/tls/tls.key" }}
    {{- $_ := set $c (print . "trusted-ca-file") "/etc/quorate/tls/ca.crt" }}
    {{- $_ := set $c (print . "client-cert-auth") true }}
  {{- end }}
  {{- /* One CA signs members and clients, so a member is known by its host name. No certificate can name a pod's address. */}}
  {{- $host := printf "%s-0.%s-headless.%s.svc.%s" $name $name .Release.Namespace .Values.clusterDomain }}
  {{- $peers := list (print "--peer-cert-allowed-hostname=" $host) "--peer-skip-client-san-verification" }}
  {{- $flags := .Values.etcdFlags | default list }}
  {{- if kindIs "string" $flags }}{{ $flags = printf "%s %s" (join " " $peers) $flags }}{{ else }}{{ $flags = concat $peers $flags }}{{ end }}
  {{- $_ := set $c "etcd-flags" $flags }}
  {{- if not (get .Values.config "operators") }}{{ $_ := set $c "operators" (list $host) }}{{ end }}
{{- else if .Values.tls.enabled }}
  {{- $c = merge $c (dict "tls-dir" "/etc/quorate/tls" "tls-names" (include "quorate.tlsNames" . | fromJsonArray)) }}
{{- end }}
{{- if .Values.auth.existingSecret }}
  {{- $c = merge $c (dict "etcd-user" "root" "etcd-password-file" "/etc/quorate/auth/password" "etcd-enable-auth" true) }}
{{- end }}
{{- range $key, $value := .Values.config }}
  {{- if and (regexMatch "^(.*-interval|.*-wait|compaction-keep|dead-after|learner-patience)$" $key) (regexMatch "^[1-9][0-9.e+]*$" (toString $value)) }}
    {{- $revisions := ternary "; to keep a number of revisions, put --auto-compaction-mode=revision and --auto-compaction-retention in etcdFlags" "" (eq $key "compaction-keep") }}
    {{- fail (printf "config.%s: %v has no unit: want a time such as 30m%s" $key $value $revisions) }}
  {{- end }}
  {{- if eq $key "keys" }}{{ fail "config.keys: put that directory in a Secret, and name it in store.keysSecret" }}{{ end }}
  {{- if or (hasKey $c $key) (has $key (list "name" "host" "data-dir" "etcd-data-dir" "client-port" "peer-port" "agent-port" "store" "tls-dir")) }}
    {{- fail (printf "config.%s: the chart sets this itself; remove it" $key) }}
  {{- end }}
{{- end }}
{{- toYaml (merge $c .Values.config) }}
{{- end }}
