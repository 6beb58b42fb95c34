{{/* The templates here take a dict of root and installed: the StatefulSet, or an empty map. */}}

{{/* The claim template. Kubernetes refuses any change to it, so an installed one ignores global.storageClass. */}}
{{- define "quorate.claim" -}}
{{- $values := .root.Values.persistence }}
{{- $class := (.root.Values.global).storageClass }}
{{- range dig "spec" "volumeClaimTemplates" list .installed }}
  {{- $class = hasKey .spec "storageClassName" | ternary (.spec.storageClassName | default "-") "" }}
{{- end -}}
metadata:
  name: data
  {{- with $values.labels }}
  labels:
    {{- include "quorate.strings" (list .) | nindent 4 }}
  {{- end }}
  annotations:
    {{- include "quorate.strings" (list $values.annotations (dict "quorate-tls" .root.Values.tls.enabled)) | nindent 4 }}
spec:
  accessModes: [ReadWriteOnce]
  {{- with $values.storageClass | default $class }}
  storageClassName: {{ eq . "-" | ternary "" . | quote }}
  {{- end }}
  {{- with $values.selector }}
  selector:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  resources:
    requests: {storage: {{ quote $values.size }}}
{{- end }}

{{/* Refuses a change that the volumes cannot follow, before Helm has changed any other object. */}}
{{- define "quorate.checkVolumes" -}}
{{- $root := .root }}
{{- $name := include "quorate.fullname" $root }}
{{- $tls := toString $root.Values.tls.enabled }}
{{- $was := dig "metadata" "annotations" "quorate-tls" $tls (lookup "v1" "PersistentVolumeClaim" $root.Release.Namespace (printf "data-%s-0" $name)) }}
{{- if ne $was $tls }}
  {{- fail (printf "tls.enabled is %s for the cluster on the existing volumes, and cannot change: set tls.enabled=%s" $was $was) }}
{{- end }}
{{- range dig "spec" "volumeClaimTemplates" list .installed }}
  {{- $size := .spec.resources.requests.storage }}
  {{- if and (hasKey (.metadata.annotations | default dict) "quorate-tls") (ne (include "quorate.bytes" $size) (include "quorate.bytes" $root.Values.persistence.size)) }}
    {{- fail (printf "persistence.size is %s in the StatefulSet %s, and Kubernetes cannot change that: set persistence.size=%s, or see `quorate manual kubernetes#grow-the-volumes`" $size $name $size) }}
  {{- end }}
{{- end }}
{{- end }}

{{/* A quantity in bytes: the API server stores 1.5Gi as 1536Mi. */}}
{{- define "quorate.bytes" -}}
{{- $units := dict "" 1 "m" 1e-3 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 }}
{{- $number := regexFind "^[0-9.]+" . }}
{{- mulf $number (get $units (trimPrefix $number .)) | printf "%.0f" }}
{{- end }}
