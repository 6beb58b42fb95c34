{{- $name := include "quorate.fullname" . }}
{{- $tls := toString .Values.tls.enabled }}
{{- $was := dig "metadata" "annotations" "quorate-tls" $tls (lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-0" $name)) }}
{{- if ne $was $tls }}
  {{- fail (printf "tls.enabled is %s for the cluster on the existing volumes, and cannot change: set tls.enabled=%s" $was $was) }}
{{- end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "quorate.metadata" . | nindent 2 }}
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
        {{- merge (include "quorate.selector" . | fromYaml) .Values.podLabels | toYaml | nindent 8 }}
      annotations:
        checksum/config: {{ include "quorate.config" . | sha256sum }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      serviceAccountName: {{ $name | quote }}
      # A Service called quorate would otherwise add variables that look like settings.
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      securityContext:
        {{- toYaml .Values.podSecurityContext | nindent 8 }}
      {{- range $key := list "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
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
      containers:
        - name: quorate
          {{- with .Values.image }}
          image: "{{ .repository }}{{ if .digest }}@{{ .digest }}{{ else }}:{{ kindIs "float64" .tag | ternary (int64 .tag) .tag | default $.Chart.AppVersion }}{{ end }}"
          imagePullPolicy: {{ .pullPolicy }}
          {{- end }}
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
            periodSeconds: 1
            timeoutSeconds: 3
          livenessProbe:
            httpGet: {path: /livez, port: health}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 12
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/quorate}
            - {name: tmp, mountPath: /tmp}
            # With subPath, a pod keeps the settings that it started with.
            - {name: config, mountPath: /etc/quorate/config.yaml, subPath: config.yaml, readOnly: true}
            {{- if .Values.tls.enabled }}
            - {name: tls, mountPath: /etc/quorate/tls, readOnly: true}
            {{- end }}
            {{- if .Values.auth.existingSecret }}
            - {name: auth, mountPath: /etc/quorate/auth, readOnly: true}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - {name: tmp, emptyDir: {}}
        - {name: config, configMap: {name: {{ $name | quote }}}}
        {{- if .Values.tls.enabled }}
        - {name: tls, secret: {secretName: {{ include "quorate.caSecret" . | quote }}, defaultMode: 0440}}
        {{- end }}
        {{- with .Values.auth.existingSecret }}
        - name: auth
          secret:
            secretName: {{ quote . }}
            defaultMode: 0440
            items: [{key: {{ quote $.Values.auth.passwordKey }}, path: password}]
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
        annotations:
          quorate-tls: {{ $tls | quote }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ quote .Values.persistence.size }}}
