#!/bin/bash
# Prepares the node in the current directory, and starts containerd and the kubelet. They end with the PID namespace.
# KUBE is test/kube/testdata, HERE this directory, TOOLS the installed Kubernetes and ETCD an etcd release.
# NAME and ADDRESS are set for a further node; see machine.sh.
set -euo pipefail
fill() { sed "s|\${DIR}|$PWD|g; s|\${TOOLS}|$TOOLS|g; s|\${FILES}|$(ulimit -Hn)|g" "$1"; }

[ -n "${NAME:-}" ] || for host in 1 2 3; do ip address add 10.0.0.$host/32 dev cni0; done
install -D "$KUBE/pods.conflist" cni/pods.conflist
install "$KUBE/crun.sh" .
install -D -t bin "$HERE/systemctl" "$HERE/sudo"
fill "$KUBE/containerd.toml" >containerd.toml
{ cat "$KUBE/kubelet.yaml" && echo 'fileCheckFrequency: 2s' && echo 'resolvConf: /etc/resolv.conf'; } | fill /dev/stdin >kubelet.yaml
mkdir -p /etc/quorate /var/lib/quorate /var/lib/backups

LD_LIBRARY_PATH=$(echo "$TOOLS"/deb/usr/lib/*-linux-gnu) containerd --config containerd.toml &>containerd.log &
until ctr version &>/dev/null; do kill -0 $! && sleep 0.2; done
"$KUBE/pause-image.sh"
ctr -n k8s.io images import pause.tar

# image NAME:TAG FILE imports an image that holds the file as /usr/bin/NAME.
image() {
  install -D "$2" "layer/usr/bin/${1%:*}"
  cp --parents --dereference /lib*/ld-linux*.so.* layer # conda's programs name the loader
  tar -C layer -cf layer.tar .
  printf '{"os": "linux", "architecture": "%s", "config": {"Env": ["PATH=/usr/bin"], "Entrypoint": ["%s"]}, "rootfs": {"type": "layers", "diff_ids": ["sha256:%s"]}}' \
    "$(dpkg --print-architecture)" "${1%:*}" "$(sha256sum layer.tar | cut -d' ' -f1)" >image-config
  printf '[{"Config": "image-config", "RepoTags": ["localhost/%s"], "Layers": ["layer.tar"]}]' "$1" >manifest.json
  tar -c manifest.json image-config layer.tar | ctr -n k8s.io images import -
  rm -r layer layer.tar
}
for program in kube-apiserver kube-controller-manager kube-scheduler; do
  image "$program:$(kubeadm version -o short)" "$TOOLS/conda/bin/$program"
done
image "etcd:$("$ETCD" --version | sed -n 's/^etcd Version: //p')-0" "$ETCD"
image quorate:test "$(command -v quorate)"

# The kubelet's unit: it waits for kubeadm's files.
while sleep 1; do
  [ -f /var/lib/kubelet/config.yaml ] || continue
  kubelet --config /var/lib/kubelet/config.yaml --kubeconfig /etc/kubernetes/kubelet.conf --enforce-node-allocatable= \
    ${NAME:+--bootstrap-kubeconfig /etc/kubernetes/bootstrap-kubelet.conf --address "$ADDRESS"} --node-ip "${ADDRESS:-10.88.0.1}" --hostname-override "${NAME:-a}" &
  echo $! >kubelet.pid
  wait $! || true
done &>kubelet.log &
