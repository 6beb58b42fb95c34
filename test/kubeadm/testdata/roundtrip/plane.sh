#!/bin/bash
# Starts etcd, the API server and the controller manager in the current directory. They end with the PID namespace.
# The two start again when they exit. The API server then reads encryption.yaml again.
set -euo pipefail
openssl ecparam -name prime256v1 -genkey -noout -out accounts.key
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout api.key -out api.crt -subj /CN=api -addext subjectAltName=IP:127.0.0.1
mkdir -p /etc/kubernetes
fill() { sed "s|\${DIR}|$PWD|g; s|\${TOKEN}|test|g" "$1"; }
fill "$KUBE/tokens.csv" >tokens.csv
fill "$KUBE/kubeconfig" >"$KUBECONFIG"

keep() {
  while true; do
    "$@" &
    echo $! >"$1.pid"
    wait $! || true
  done &>"$1.log" &
}
"$ETCD" --data-dir "$PWD/etcd" --unsafe-no-fsync &>etcd.log &
keep kube-apiserver --etcd-servers http://127.0.0.1:2379 --secure-port 443 --advertise-address 10.88.0.1 --service-cluster-ip-range 10.96.0.0/16 \
  --tls-cert-file api.crt --tls-private-key-file api.key --token-auth-file tokens.csv --authorization-mode RBAC \
  --service-account-key-file accounts.key --service-account-signing-key-file accounts.key --service-account-issuer https://kubernetes.default.svc \
  --encryption-provider-config encryption.yaml
timeout 300 bash -c 'until kubectl get --raw /readyz; do sleep 0.5; done'

# The garbage collector learns the kinds at its start, and then only every 30 s.
kubectl create -f - <<END
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: databases.example.org}
spec:
  group: example.org
  scope: Namespaced
  names: {kind: Database, plural: databases}
  versions: [{name: v1, served: true, storage: true, subresources: {status: {}}, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
END
kubectl wait crd/databases.example.org --for condition=Established
keep kube-controller-manager --kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0 --root-ca-file api.crt \
  --service-account-private-key-file accounts.key --flex-volume-plugin-dir flex --pvclaimbinder-sync-period 2s
