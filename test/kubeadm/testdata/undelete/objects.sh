#!/bin/bash
# Creates the objects that TestUndelete deletes.
set -euo pipefail
create() { kubectl create "$@" -f -; }
# ownedBy KIND NAME prints a reference to a custom resource in the namespace $ns.
ownedBy() { echo "ownerReferences: [{apiVersion: example.org/v1, kind: $1, name: $2, controller: true, uid: $(kubectl -n "$ns" get "$1" "$2" -o jsonpath='{.metadata.uid}')}]"; }

# definition KIND SHORT-NAME
definition() {
  create <<END
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: ${1,}s.example.org}
spec:
  group: example.org
  scope: Namespaced
  names: {kind: $1, plural: ${1,}s, shortNames: [$2]}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
END
  until kubectl get "$2"; do sleep 0.5; done
}

# volume NAME CLASS SIZE holds a file with its name.
volume() {
  mkdir -p "/var/lib/volumes/$1"
  echo "$1" >"/var/lib/volumes/$1/name"
  create <<END
apiVersion: v1
kind: PersistentVolume
metadata: {name: $1}
spec: {capacity: {storage: $3}, accessModes: [ReadWriteOnce], persistentVolumeReclaimPolicy: Retain, storageClassName: $2, hostPath: {path: /var/lib/volumes/$1}}
END
}

# database WHEN-DELETED creates a custom resource that owns a Secret and a StatefulSet.
# A new claim would get the spare volume, as it would get an empty one from a provisioner.
database() {
  volume "$ns" "$ns" 1Gi
  volume "$ns-spare" "$ns" 2Gi
  create -n "$ns" <<<'{"apiVersion": "example.org/v1", "kind": "Database", "metadata": {"name": "db"}, "spec": {"size": 1}}'
  owner=$(ownedBy Database db)
  create -n "$ns" <<END
apiVersion: v1
kind: Secret
metadata: {name: password, $owner}
stringData: {password: open sesame}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db, $owner}
spec:
  selector: {matchLabels: {app: db}}
  persistentVolumeClaimRetentionPolicy: {whenDeleted: $1}
  volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], storageClassName: $ns, resources: {requests: {storage: 1Gi}}}}]
  template:
    metadata: {labels: {app: db}}
    spec:
      terminationGracePeriodSeconds: 2
      volumes: [{name: cat, hostPath: {path: $PWD/cat}}, {name: secret, secret: {secretName: password}}]
      containers:
        - name: db
          image: localhost/pause:1
          volumeMounts: [{name: data, mountPath: /data}, {name: secret, mountPath: /secret}, {name: cat, mountPath: /cat}]
END
}

# The image has no program that reads a file.
gcc -static -x c -o cat - <<END
#include <stdio.h>
int main(int argc, char **argv) { while (*++argv && freopen(*argv, "r", stdin)) for (int c; (c = getchar()) != EOF;) putchar(c); }
END
kubectl taint node a node-role.kubernetes.io/control-plane-
definition Database db
definition Widget wg
for ns in shop apps kinds; do
  kubectl create namespace $ns
  kubectl -n $ns wait --for create serviceaccount/default --timeout 5m
done
kubectl create clusterrolebinding revoked --clusterrole cluster-admin --serviceaccount shop:default

ns=shop
database Retain
kubectl -n shop patch serviceaccount default -p '{"imagePullSecrets": [{"name": "registry"}]}'
kubectl -n shop create deployment web --image localhost/pause:1
kubectl -n shop create service nodeport web --tcp 80 --node-port 30080
kubectl -n shop create service nodeport loses-port --tcp 80 --node-port 30081
kubectl -n shop create service clusterip loses-address --tcp 80 --clusterip 10.96.0.81
kubectl -n shop create secret generic till --from-literal code=1234
kubectl -n shop create role reader --verb get --resource secrets
kubectl -n shop create rolebinding reader --role reader --user clerk
kubectl -n shop create rolebinding revoked --clusterrole admin --user former
create -n shop <<<'{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "held", "finalizers": ["example.org/hold"]}}'

ns=apps
database Delete
for name in web web-2 foreground orphan; do kubectl -n apps create deployment $name --image localhost/pause:1; done
for name in left right retired; do
  create -n apps <<<"{\"apiVersion\": \"example.org/v1\", \"kind\": \"Widget\", \"metadata\": {\"name\": \"$name\"}}"
  create -n apps <<END
apiVersion: v1
kind: ConfigMap
metadata: {name: $name, $(ownedBy Widget $name)}
END
done
