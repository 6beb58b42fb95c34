apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint: {advertiseAddress: 10.0.0.1}
nodeRegistration:
  name: a
  criSocket: unix:///run/containerd/containerd.sock
  imagePullPolicy: Never
  ignorePreflightErrors: [SystemVerification, Swap, NumCPU, Service-Kubelet, FileContent--proc-sys-net-ipv4-ip_forward]
skipPhases: [addon]
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
imageRepository: localhost
controlPlaneEndpoint: 10.0.0.1:6443
dns: {disabled: true}
proxy: {disabled: true}
controllerManager: {extraArgs: [{name: flex-volume-plugin-dir, value: /var/lib/flex}]}
