# More of kubeadm's ClusterConfiguration: Secrets are encrypted at rest.
apiServer:
  extraArgs: [{name: encryption-provider-config, value: /etc/kubernetes/pki/encryption.yaml}]
scheduler: {extraArgs: [{name: leader-elect, value: "false"}]}
