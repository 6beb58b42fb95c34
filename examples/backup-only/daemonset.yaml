# Backs up the etcd that kubeadm runs on the control plane nodes. `quorate backup setup` is simpler,
# and also saves the PKI. See "The DaemonSet" in docs/backup/setup.md.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: quorate
  namespace: kube-system
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: quorate}
  template:
    metadata:
      labels: {app.kubernetes.io/name: quorate}
    spec:
      nodeSelector: {node-role.kubernetes.io/control-plane: ""}
      tolerations:
        - {key: node-role.kubernetes.io/control-plane, operator: Exists}
      hostNetwork: true # etcd's certificate names the node's address
      automountServiceAccountToken: false
      enableServiceLinks: false
      containers:
        - name: quorate
          image: registry.example.org/quorate:0.6.0
          args:
            - run
            - --backup-only
            - --keys=/etc/quorate/keys # from `quorate keygen`; keep a copy outside the cluster
            - --etcd-data-dir=/var/lib/etcd
            - --cert-file=/etc/kubernetes/pki/etcd/server.crt
            - --key-file=/etc/kubernetes/pki/etcd/server.key
            - --trusted-ca-file=/etc/kubernetes/pki/etcd/ca.crt
          envFrom:
            - secretRef: {name: quorate}
          resources:
            requests: {cpu: 50m, memory: 384Mi} # a restore test of 300,000 keys peaks near 300 MB
          securityContext:
            runAsUser: 0 # root owns etcd's key
            capabilities: {drop: [ALL], add: [DAC_OVERRIDE]} # to read a directory that the user etcd owns
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            seccompProfile: {type: RuntimeDefault}
          volumeMounts:
            - {name: etcd, mountPath: /var/lib/etcd, readOnly: true}
            # Single files, so that the pod cannot read the CA's key. kubeadm renews them in place.
            - {name: cert, mountPath: /etc/kubernetes/pki/etcd/server.crt, readOnly: true}
            - {name: key, mountPath: /etc/kubernetes/pki/etcd/server.key, readOnly: true}
            - {name: ca, mountPath: /etc/kubernetes/pki/etcd/ca.crt, readOnly: true}
            - {name: backup-keys, mountPath: /etc/quorate/keys, readOnly: true}
            - {name: state, mountPath: /var/lib/quorate}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - {name: etcd, hostPath: {path: /var/lib/etcd, type: Directory}}
        - {name: cert, hostPath: {path: /etc/kubernetes/pki/etcd/server.crt, type: File}}
        - {name: key, hostPath: {path: /etc/kubernetes/pki/etcd/server.key, type: File}}
        - {name: ca, hostPath: {path: /etc/kubernetes/pki/etcd/ca.crt, type: File}}
        # `quorate restore --in-place` runs on the node while the API server is stopped. It reads these two, at the same paths.
        - {name: backup-keys, hostPath: {path: /etc/quorate/keys, type: DirectoryOrCreate}}
        # Restore tests copy the database here. The agent leaves etcd its space.
        - {name: state, hostPath: {path: /var/lib/quorate, type: DirectoryOrCreate}}
        - {name: tmp, emptyDir: {}}
