# A StatefulSet that owns its claim, whose volume a provisioner would delete with it.
apiVersion: v1
kind: PersistentVolume
metadata: {name: set, annotations: {pv.kubernetes.io/provisioned-by: csi.example.org}}
spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], persistentVolumeReclaimPolicy: Delete, storageClassName: set, hostPath: {path: /var/lib/volumes/set}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: set}
spec:
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete}
  selector: {matchLabels: {app: set}}
  template:
    metadata: {labels: {app: set}}
    spec: {containers: [{name: set, image: "localhost/pause:1", volumeMounts: [{name: data, mountPath: /data}]}]}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], storageClassName: set, resources: {requests: {storage: 1Gi}}}
