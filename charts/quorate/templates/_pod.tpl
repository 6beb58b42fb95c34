{{/* Takes two maps. Each key of the second replaces the first's, also with false or 0. */}}
{{- define "quorate.over" -}}
{{- $all := first . }}
{{- range $key, $value := last . }}{{ $_ := set $all $key $value }}{{ end }}
{{- toYaml $all }}
{{- end }}

{{/* Takes the root and an image. global.imageRegistry does not replace a registry that the user has named. */}}
{{- define "quorate.inRegistry" -}}
{{- $registry := ((first .).Values.global).imageRegistry }}
{{- $image := last . }}
{{- if and $registry (not (regexMatch "^[^/]*[.:][^/]*/" $image)) }}
  {{- $image = printf "%s/%s" (trimSuffix "/" $registry) (trimPrefix "localhost/" $image) }}
{{- end }}
{{- $image }}
{{- end }}

{{/* What the containers with quorate's image have in common. */}}
{{- define "quorate.container" -}}
{{- with .Values.image -}}
image: "{{ include "quorate.inRegistry" (list $ .repository) }}{{ if .digest }}@{{ .digest }}{{ else }}:{{ kindIs "float64" .tag | ternary (int64 .tag) .tag | default $.Chart.AppVersion }}{{ end }}"
imagePullPolicy: {{ .pullPolicy }}
{{- end }}
securityContext:
  {{- $restricted := dict "allowPrivilegeEscalation" false "readOnlyRootFilesystem" true "capabilities" (dict "drop" (list "ALL")) }}
  {{- include "quorate.over" (list $restricted .Values.containerSecurityContext) | nindent 2 }}
resources:
  {{- toYaml .Values.resources | nindent 2 }}
{{- end }}

{{/* Takes a dict of root and installed, the StatefulSet. One that runs with a fixed user keeps it, as its files do. */}}
{{- define "quorate.podSecurityContext" -}}
{{- $security := .root.Values.podSecurityContext | default dict }}
{{- $assigned := kindIs "invalid" .root.Values.assignedIDs | ternary "auto" (toString .root.Values.assignedIDs) }}
{{- $openShift := .root.Capabilities.APIVersions.Has "security.openshift.io/v1" }}
{{- $auto := and (eq $assigned "auto") $openShift (not (dig "spec" "template" "spec" "securityContext" "runAsUser" 0 .installed | int64 | eq 2379)) }}
{{- range list "runAsUser" "runAsGroup" "fsGroup" }}
  {{- if or (eq $assigned "true") (and $auto (get $security . | int64 | eq 2379)) }}{{ $security = omit $security . }}{{ end }}
{{- end }}
{{- toYaml $security }}
{{- end }}
