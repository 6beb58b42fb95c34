apiVersion: v1
kind: Secret
metadata: {name: blog}
stringData: {password: "{{ .Release.Revision }}"}
---
apiVersion: v1
kind: Service
metadata: {name: blog}
spec: {selector: {app: blog}, ports: [{port: 80}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: blog}
spec:
  selector: {matchLabels: {app: blog}}
  strategy: {type: Recreate}
  template:
    metadata: {labels: {app: blog}}
    spec:
      containers: [{name: main, image: "blog:{{ .Release.Revision }}", envFrom: [{secretRef: {name: blog}}]}]
