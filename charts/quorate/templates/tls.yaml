{{- $name := include "quorate.fullname" . }}
{{- $source := include "quorate.tlsSource" . }}
{{- $secret := include "quorate.tlsSecret" . }}
{{- $caMetadata := include "quorate.metadata" (dict "root" . "name" $secret "annotations" (dict "helm.sh/resource-policy" "keep")) }}
{{- $clientMetadata := include "quorate.metadata" (dict "root" . "name" (print $name "-client")) }}
{{- $user := .Values.tls.clientCommonName | default "" }}
{{- if and $user (or (eq $source "off" "existing") .Values.tls.certificateSecret) }}
  {{- fail "tls.clientCommonName: the chart issues a client certificate only with its own CAs or tls.issuerRef" }}
{{- end }}
{{- if eq $source "existing" }}
  {{- $files := (lookup "v1" "Secret" .Release.Namespace $secret).data | default dict }}
  {{- if and (hasKey $files "tls.crt") (not (hasKey $files "ca.key")) }}
    {{- fail (printf "tls.existingSecret: %s holds a certificate, and not the CAs of `quorate keygen`: use tls.certificateSecret" $secret) }}
  {{- end }}
{{- else if eq $source "pods" }}
# The first pod fills these two. A later apply leaves their data alone, because it names none.
apiVersion: v1
kind: Secret
metadata:
  {{- $caMetadata | nindent 2 }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- $clientMetadata | nindent 2 }}
{{- else if eq $source "helm" }}
{{- $cas := (lookup "v1" "Secret" .Release.Namespace $secret).data }}
{{- if not $cas }}
  {{- $main := genCA (printf "quorate ca %s" (randAlphaNum 8)) 3650 }}
  {{- $peer := genCA (printf "quorate peer-ca %s" (randAlphaNum 8)) 3650 }}
  {{- $cas = dict "ca.crt" (b64enc $main.Cert) "ca.key" (b64enc $main.Key) "peer-ca.crt" (b64enc $peer.Cert) "peer-ca.key" (b64enc $peer.Key) }}
{{- end }}
{{- $installed := lookup "v1" "Secret" .Release.Namespace (print $name "-client") }}
{{- $client := $installed.data | default dict }}
{{- /* A template cannot read a certificate, so an annotation says which name it has. */}}
{{- $renamed := and $user (ne $user (dig "metadata" "annotations" "quorate-common-name" "" $installed)) }}
{{- if $user }}
  {{- $clientMetadata = include "quorate.metadata" (dict "root" . "name" (print $name "-client") "annotations" (dict "quorate-common-name" $user)) }}
{{- end }}
{{- if or $renamed (ne (get $client "ca.crt") (get $cas "ca.crt")) }}
  {{- /* With authentication on, etcd's HTTP/JSON API refuses a common name. A certificate without a subject needs another name. */}}
  {{- $issued := genSignedCert $user nil (list "client.invalid") 3650 (buildCustomCert (get $cas "ca.crt") (get $cas "ca.key")) }}
  {{- $client = dict "ca.crt" (get $cas "ca.crt") "tls.crt" (b64enc $issued.Cert) "tls.key" (b64enc $issued.Key) }}
{{- end }}
apiVersion: v1
kind: Secret
metadata:
  {{- $caMetadata | nindent 2 }}
immutable: true
data:
  {{- toYaml $cas | nindent 2 }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- $clientMetadata | nindent 2 }}
type: {{ $installed.type | default "kubernetes.io/tls" }}
data:
  {{- toYaml $client | nindent 2 }}
{{- else if .Values.tls.issuerRef }}
{{- $_ := required "tls.issuerRef.name: name the issuer" .Values.tls.issuerRef.name }}
{{- /* Every 10 of the default 90 days. cert-manager renews a CA 30 days before it expires, and updates ca.crt only with the certificate. */}}
{{- $renewBefore := "1920h0m0s" }}
{{- $dnsNames := list (printf "*.%s-headless.%s.svc.%s" $name .Release.Namespace .Values.clusterDomain) "localhost" }}
{{- $addresses := list "127.0.0.1" }}
{{- range include "quorate.tlsNames" . | fromJsonArray }}
  {{- if regexMatch "^[0-9.]+$|:" . }}{{ $addresses = append $addresses . }}{{ else }}{{ $dnsNames = append $dnsNames . }}{{ end }}
{{- end }}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "quorate.metadata" (dict "root" . "name" $secret) | nindent 2 }}
spec:
  secretName: {{ $secret }}
  issuerRef: {{ toJson .Values.tls.issuerRef }}
  renewBefore: {{ $renewBefore }}
  commonName: {{ $secret }}
  dnsNames: {{ toJson $dnsNames }}
  ipAddresses: {{ toJson $addresses }}
  usages: [digital signature, server auth, client auth]
  privateKey: {algorithm: ECDSA, size: 256}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- $clientMetadata | nindent 2 }}
spec:
  secretName: {{ $name }}-client
  issuerRef: {{ toJson .Values.tls.issuerRef }}
  renewBefore: {{ $renewBefore }}
  # No common name by default: with authentication on, etcd's HTTP/JSON API refuses one.
  {{- with $user }}
  commonName: {{ quote . }}
  {{- end }}
  subject: {organizations: [client], organizationalUnits: ["quorate:client"]}
  dnsNames: [client.invalid]
  usages: [digital signature, client auth]
  privateKey: {algorithm: ECDSA, size: 256}
{{- end }}
