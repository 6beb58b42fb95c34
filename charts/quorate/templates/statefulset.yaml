{{- $name := include "quorate.fullname" . }}
{{- $tlsSource := include "quorate.tlsSource" . }}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $context := dict "root" . "installed" $installed }}
{{- $podSecurity := include "quorate.podSecurityContext" $context | fromYaml }}
{{- include "quorate.checkVolumes" $context }}
{{- include "quorate.checkProtection" $context -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "quorate.metadata" (dict "root" .) | nindent 2 }}
spec:
  replicas: {{ .Values.replicaCount }}
  serviceName: {{ $name }}-headless
  # No pod is Ready without a quorum, so all must start at once.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      {{- include "quorate.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "quorate.strings" (list .Values.commonLabels .Values.podLabels (include "quorate.selector" . | fromYaml)) | nindent 8 }}
      annotations:
        {{- $own := dict "checksum/config" (include "quorate.config" . | sha256sum) "kubectl.kubernetes.io/default-container" "quorate" }}
        {{- include "quorate.strings" (list .Values.commonAnnotations $own .Values.podAnnotations) | nindent 8 }}
    spec:
      serviceAccountName: {{ include "quorate.serviceAccount" . | quote }}
      # A Service called quorate would otherwise add variables that look like settings.
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      securityContext:
        {{- toYaml $podSecurity | nindent 8 }}
      {{- with concat (.Values.imagePullSecrets | default list) ((.Values.global).imagePullSecrets | default list) }}
      imagePullSecrets:
        {{- range . }}
        - {{ kindIs "string" . | ternary (dict "name" .) . | toJson }}
        {{- end }}
      {{- end }}
      {{- range $key := list "nodeSelector" "tolerations" "priorityClassName" }}
      {{- with get $.Values $key }}
      {{- dict $key . | toYaml | nindent 6 }}
      {{- end }}
      {{- end }}
      {{- $ours := dict "matchLabels" (include "quorate.selector" . | fromYaml) }}
      {{- $nodes := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $ours }}
      affinity:
        {{- if .Values.affinity }}
        {{- toYaml .Values.affinity | nindent 8 }}
        {{- else if eq .Values.podAntiAffinity "hard" }}
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution: [{{ toJson $nodes }}]
        {{- else }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {{ toJson $nodes }}}]
        {{- end }}
      {{- $zones := dict "maxSkew" 1 "topologyKey" "topology.kubernetes.io/zone" "whenUnsatisfiable" "ScheduleAnyway" "labelSelector" $ours }}
      topologySpreadConstraints:
        {{- .Values.topologySpreadConstraints | default (list $zones) | toYaml | nindent 8 }}
      {{- $chown := (.Values.volumePermissions).enabled }}
      {{- if or $chown (eq $tlsSource "pods") .Values.initContainers }}
      initContainers:
        {{- if $chown }}
        - name: volume-permissions
          image: {{ include "quorate.inRegistry" (list . (.Values.volumePermissions.image | default "busybox:1.37")) | quote }}
          command: [chown, "{{ required "volumePermissions.enabled: needs podSecurityContext.runAsUser" $podSecurity.runAsUser | int64 }}", /var/lib/quorate]
          securityContext:
            runAsNonRoot: false
            runAsUser: 0
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL], add: [CHOWN]}
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/quorate}
        {{- end }}
        {{- if eq $tlsSource "pods" }}
        - name: secrets
          {{- include "quorate.container" . | nindent 10 }}
          args: [__secrets, {{ $name }}-ca, {{ $name }}-client, /etc/quorate/tls{{ with .Values.tls.clientCommonName }}, {{ quote . }}{{ end }}]
          volumeMounts:
            - {name: tls, mountPath: /etc/quorate/tls}
        {{- end }}
        {{- with .Values.initContainers }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- end }}
      containers:
        - name: quorate
          {{- include "quorate.container" . | nindent 10 }}
          args: [run]
          {{- with .Values.extraEnv }}
          env:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          {{- with .Values.store.existingSecret }}
          envFrom:
            - secretRef: {name: {{ quote . }}}
          {{- end }}
          ports:
            - {name: agent, containerPort: 2378}
            - {name: client, containerPort: 2379}
            - {name: peer, containerPort: 2380}
            - {name: health, containerPort: 2381}
          readinessProbe:
            httpGet: {path: /readyz, port: health}
            {{- include "quorate.over" (list (dict "periodSeconds" 1 "timeoutSeconds" 3) .Values.readinessProbe) | nindent 12 }}
          livenessProbe:
            httpGet: {path: /livez, port: health}
            {{- include "quorate.over" (list (dict "periodSeconds" 10 "timeoutSeconds" 5 "failureThreshold" 12) .Values.livenessProbe) | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/quorate}
            - {name: tmp, mountPath: /tmp}
            # With subPath, a pod keeps the settings that it started with.
            - {name: config, mountPath: /etc/quorate/config.yaml, subPath: config.yaml, readOnly: true}
            {{- if .Values.tls.enabled }}
            - {name: tls, mountPath: /etc/quorate/tls, readOnly: true}
            {{- end }}
            {{- if .Values.store.keysSecret }}
            - {name: backup-keys, mountPath: /etc/quorate/keys, readOnly: true}
            {{- end }}
            {{- if .Values.auth.existingSecret }}
            - {name: auth, mountPath: /etc/quorate/auth, readOnly: true}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
        {{- with .Values.sidecars }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      volumes:
        - {name: tmp, emptyDir: {}}
        - {name: config, configMap: {name: {{ $name | quote }}}}
        {{- if eq $tlsSource "pods" }}
        - {name: tls, emptyDir: {medium: Memory}}
        {{- else if .Values.tls.enabled }}
        - {name: tls, secret: {secretName: {{ include "quorate.tlsSecret" . | quote }}, defaultMode: 0440}}
        {{- end }}
        {{- with .Values.store.keysSecret }}
        - {name: backup-keys, secret: {secretName: {{ quote . }}, defaultMode: 0440}}
        {{- end }}
        {{- with .Values.auth.existingSecret }}
        - name: auth
          secret:
            secretName: {{ quote . }}
            defaultMode: 0440
            optional: true
            items: [{key: {{ quote $.Values.auth.passwordKey }}, path: password}]
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - {{- include "quorate.claim" $context | nindent 6 }}
