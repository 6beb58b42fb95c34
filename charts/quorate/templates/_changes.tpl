{{/*
Refuses an upgrade that omits a value on which the cluster depends, or that changes one by which it finds
its data, unless confirmChange has the code of exactly these changes.
It takes a dict of root, installed, the namespace's claims, hasStore, and the settings as was and now.
*/}}
{{- define "quorate.checkChanges" -}}
{{- $root := .root }}
{{- $values := $root.Values }}
{{- $name := include "quorate.fullname" $root }}
{{- $pod := dig "spec" "template" "spec" dict .installed }}
{{- $secrets := dict }}
{{- range $pod.volumes }}{{ $_ := set $secrets .name ((.secret).secretName | default "") }}{{ end }}
{{- range (first ($pod.containers | default (list dict))).envFrom }}{{ $_ := set $secrets "credentials" (.secretRef).name }}{{ end }}

{{- /* A row's `now` is empty if the value is omitted. Only a row that is `fixed` may not change. */}}
{{- $rows := list }}
{{- if not .installed }}
  {{- range (lookup "apps/v1" "StatefulSet" $root.Release.Namespace "").items }}
    {{- $labels := .spec.selector.matchLabels | default dict }}
    {{- $ofThisChart := or $root.Chart.IsRoot (eq (get $labels "app.kubernetes.io/name") (include "quorate.name" $root)) }}
    {{- $ofThisRelease := eq (dig "annotations" "meta.helm.sh/release-name" "" .metadata) $root.Release.Name }}
    {{- if and $ofThisChart $ofThisRelease (eq (first .spec.template.spec.containers).name "quorate") }}
      {{- $rows = append $rows (dict "value" "fullnameOverride" "was" .metadata.name "now" $name "fixed" true "effect" "New pods with empty volumes would replace the cluster's") }}
    {{- end }}
  {{- end }}
{{- end }}
{{- $cluster := or $values.clusterName (eq (toString .was.cluster) .now.cluster) | empty | ternary "" .now.cluster }}
{{- $rows = append $rows (dict "value" "clusterName" "was" .was.cluster "now" $cluster "fixed" true "effect" "The pods would not find the cluster's data") }}
{{- if not (has "none" (list .was.store .now.store)) }}
  {{- $rows = append $rows (dict "value" "store.url" "was" (include "quorate.storePlace" .was.store) "now" (include "quorate.storePlace" .now.store) "fixed" true
    "effect" "The earlier backups would stay behind, and empty volumes would start an empty cluster. To stop the backups, set store.url=none") }}
{{- end }}
{{- if .hasStore }}
  {{- $settings := list "backup-key-dir" "backup-recipient" "backup-sign-key-file" }}
  {{- $had := "" }}
  {{- $has := "" }}
  {{- range $settings }}
    {{- if not (has (get $.was .) (list "" "none")) }}{{ $had = "given as settings" }}{{ end }}
    {{- if get $.now . }}{{ $has = "given as settings" }}{{ end }}
  {{- end }}
  {{- $secret := get $secrets "backup-keys" }}
  {{- $rows = append $rows (dict "value" "store.keysSecret" "was" ($secret | default $had) "now" ($values.store.keysSecret | default $has) "fixed" (and $secret $values.store.keysSecret)
    "effect" "The earlier backups need their keys. To turn the keys off, set config.backup-key-dir=none") }}
  {{- $rows = append $rows (dict "value" "store.existingSecret" "was" $secrets.credentials "now" $values.store.existingSecret "effect" "The pods would lack the store's credentials") }}
{{- end }}
{{- $certificates := include "quorate.tlsSecret" $root }}
{{- if and (eq (include "quorate.tlsSource" $root) "helm") (ne (get $secrets "tls") $certificates) }}{{ $certificates = "" }}{{ end }}
{{- $rows = append $rows (dict "value" "tls" "was" $secrets.tls "now" $certificates "fixed" true
  "effect" "Other CAs would lock out the members and clients. That Secret is named by tls.existingSecret, tls.issuerRef or tls.certificateSecret") }}
{{- $rows = append $rows (dict "value" "config.backup-copy" "was" (include "quorate.storePlace" (get .was "backup-copy")) "now" (get .now "backup-copy") "effect" "The second store would get no more backups") }}
{{- $rows = append $rows (dict "value" "auth.existingSecret" "was" $secrets.auth "now" $values.auth.existingSecret "effect" "The agents could not log in to etcd") }}
{{- if $values.networkPolicy.enabled }}
  {{- range dig "spec" "ingress" list (lookup "networking.k8s.io/v1" "NetworkPolicy" $root.Release.Namespace $name) }}
    {{- if and .from (eq (toString (first (.ports | default (list dict))).port) "2379") }}
      {{- $rows = append $rows (dict "value" "networkPolicy.clientsFrom" "was" (toJson .from) "now" $values.networkPolicy.clientsFrom "effect" "Every pod could connect to etcd") }}
    {{- end }}
  {{- end }}
{{- end }}

{{- $refusals := list }}
{{- $corrects := include "quorate.isStuck" . }}
{{- range $rows }}
  {{- if and .was (not .now) }}
    {{- $refusals = append $refusals (printf "%s: not given, but this release has %v. %s." .value .was .effect) }}
  {{- else if and .was .fixed (ne (toString .was) .now) (not $corrects) }}
    {{- $refusals = append $refusals (printf "%s: would change from %v to %s. %s." .value .was .now .effect) }}
  {{- end }}
{{- end }}
{{- $code := join "\n" $refusals | sha256sum | printf "c%.7s" }}
{{- if and $refusals (ne $code ($values.confirmChange | default "")) }}
  {{- fail (printf "%s\nGive the earlier values again, or upgrade with --reuse-values. If you mean this change, add --set confirmChange=%s" (join "\n" $refusals) $code) }}
{{- end }}
{{- end }}

{{/* A store's URL without the options that leave it the same store. */}}
{{- define "quorate.storePlace" -}}
{{- $url := . | default "" | toString }}
{{- splitList "?" $url | first | trimSuffix "/" }}
{{- with regexFind "endpoint=[^&]*" $url }}?{{ . }}{{ end }}
{{- end }}

{{/*
Is "true" if no pod is Ready, although a claim dates from the install. The data, if there is any, is then
still on the volumes, and a changed value is most likely the correction of one that keeps the pods down.
*/}}
{{- define "quorate.isStuck" -}}
{{- if and (dig "spec" "replicas" 0 .installed) (not (dig "status" "readyReplicas" 0 .installed)) }}
  {{- $install := toDate "2006-01-02T15:04:05Z07:00" .installed.metadata.creationTimestamp | dateModify "5s" }}
  {{- $stuck := "" }}
  {{- range .claims }}
    {{- $ours := regexMatch (printf "^data-%s-[0-9]+$" $.installed.metadata.name) .metadata.name }}
    {{- if and $ours ($install.After (toDate "2006-01-02T15:04:05Z07:00" .metadata.creationTimestamp)) }}{{ $stuck = "true" }}{{ end }}
  {{- end }}
  {{- $stuck }}
{{- end }}
{{- end }}
