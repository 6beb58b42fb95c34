{{/*
Refuses a new release that is not protected, and an upgrade that quorate.checkChanges refuses.
It refuses only on what it has looked up. `helm template` looks nothing up, and the pods refuse instead.
It takes a dict of root and installed: the StatefulSet, or an empty map.
*/}}
{{- define "quorate.checkProtection" -}}
{{- $root := .root }}
{{- $name := include "quorate.fullname" $root }}
{{- $namespace := $root.Release.Namespace }}
{{- with lookup "v1" "PersistentVolumeClaim" $namespace "" }}
  {{- $claims := false }}
  {{- range .items }}{{ $claims = or $claims (regexMatch (printf "^data-%s-[0-9]+$" $name) .metadata.name) }}{{ end }}
  {{- $ledger := lookup "v1" "ConfigMap" $namespace (print $name "-ledger-members") }}
  {{- $new := and $root.Release.IsInstall (not $claims) (not $ledger) }}

  {{- $environment := include "quorate.environment" $root | fromYaml }}
  {{- $now := merge (dict) $environment (include "quorate.config" $root | fromYaml) }}
  {{- $installed := dig "data" "config.yaml" "" (lookup "v1" "ConfigMap" $namespace $name) | fromYaml }}
  {{- $was := merge (dict) $environment $installed }}
  {{- $hadStore := ne ($was.store | default "none") "none" }}
  {{- $hasStore := or (ne ($now.store | default "none") "none") (get $now "backup-copy") }}
  {{- $insecure := eq (toString $now.insecure) "true" }}
  {{- $encrypts := ne (get $now "backup-recipient" | default (get $now "backup-key-dir") | default "none" | toString) "none" }}

  {{- if $root.Release.IsUpgrade }}
    {{- include "quorate.checkChanges" (dict "root" $root "installed" $.installed "claims" .items "was" $was "now" $now "hasStore" $hasStore) }}
  {{- end }}
  {{- /* After `helm uninstall`, a cluster that had no store still has its ledger in ConfigMaps. */}}
  {{- if not (or $now.store $installed $ledger) }}
    {{- fail "store.url: not given, so this cluster would have no backups. Name a bucket, such as s3://my-bucket. Or set store.url=none" }}
  {{- end }}
  {{- $addsStore := and $hasStore (or $new (and $installed (not $hadStore))) }}
  {{- if and $addsStore (not $encrypts) (not $insecure) }}
    {{- fail (printf "store.keysSecret: not given, so anyone who can read the store could read the backups. Run `quorate keygen keys` on your own machine, and keep that directory. Run `kubectl create secret generic %s-keys -n %s --from-file=keys`, and set store.keysSecret=%[1]s-keys. Or set config.insecure=true, as you must to restore unencrypted backups" $name $namespace) }}
  {{- end }}
  {{- if and $new (not $root.Values.tls.enabled) (not $insecure) }}
    {{- fail "tls.enabled: is false, so any pod could control this cluster. Leave TLS on, or set config.insecure=true" }}
  {{- end }}
{{- end }}
{{- end }}

{{/* The settings that the pods get as QUORATE_ variables, by their keys in config.yaml. */}}
{{- define "quorate.environment" -}}
{{- $variables := dict }}
{{- with .Values.store.existingSecret }}
  {{- range $name, $value := (lookup "v1" "Secret" $.Release.Namespace .).data }}{{ $_ := set $variables $name (b64dec $value) }}{{ end }}
{{- end }}
{{- range .Values.extraEnv }}{{ $_ := set $variables .name (.value | default .valueFrom | default "" | toString) }}{{ end }}
{{- range $name, $value := $variables }}
  {{- if hasPrefix "QUORATE_" $name }}
{{ trimPrefix "QUORATE_" $name | lower | replace "_" "-" }}: {{ quote $value }}
  {{- end }}
{{- end }}
{{- end }}
