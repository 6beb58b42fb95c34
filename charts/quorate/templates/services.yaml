apiVersion: v1
kind: Service
metadata:
  {{- include "quorate.metadata" (dict "root" . "annotations" .Values.service.annotations) | nindent 2 }}
spec:
  type: {{ .Values.service.type }}
  {{- with .Values.service.loadBalancerSourceRanges }}
  {{- if ne $.Values.service.type "LoadBalancer" }}{{ fail "service.loadBalancerSourceRanges: needs service.type=LoadBalancer" }}{{ end }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  selector:
    {{- include "quorate.selector" . | nindent 4 }}
  ports:
    - name: client
      port: 2379
      targetPort: client
      {{- with (.Values.service.nodePorts).client }}
      {{- if eq $.Values.service.type "ClusterIP" }}{{ fail "service.nodePorts.client: needs service.type=NodePort or LoadBalancer" }}{{ end }}
      nodePort: {{ int . }}
      {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "quorate.metadata" (dict "root" . "name" (print (include "quorate.fullname" .) "-headless")) | nindent 2 }}
spec:
  clusterIP: None
  # No pod is Ready until the members have found each other.
  publishNotReadyAddresses: true
  selector:
    {{- include "quorate.selector" . | nindent 4 }}
  ports:
    - {name: agent, port: 2378, targetPort: agent}
    - {name: client, port: 2379, targetPort: client}
    - {name: peer, port: 2380, targetPort: peer}
