# A pod with a claim, whose volume a provisioner would delete with it.
apiVersion: v1
kind: PersistentVolume
metadata: {name: NAME, annotations: {pv.kubernetes.io/provisioned-by: csi.example.org}}
spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], persistentVolumeReclaimPolicy: Delete, storageClassName: NAME, hostPath: {path: /var/lib/volumes/NAME}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], storageClassName: NAME, resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: db}
spec:
  volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
  containers:
    - name: db
      image: localhost/pause:1
      volumeMounts: [{name: data, mountPath: /data}]
      lifecycle: {preStop: {sleep: {seconds: 20}}}
