# The number of voters. Use an odd number.
replicaCount: 3

nameOverride: ""
# The name of the StatefulSet and of the Service for clients.
fullnameOverride: ""
# The cluster's name in the store. It cannot change later. Default: NAMESPACE.NAME.
clusterName: ""

# The code with which a refused upgrade says how to go on. It allows that one change.
confirmChange: ""

# The DNS domain of the Kubernetes cluster, for the certificates.
clusterDomain: cluster.local

# For every object and pod, but not for the claims.
commonLabels: {}
commonAnnotations: {}

# Also read: global.imageRegistry, for a repository that names no registry or localhost;
# global.imagePullSecrets; and global.storageClass, for a new release.
image:
  repository: localhost/quorate
  # Default: the chart's appVersion.
  tag: ""
  # Overrides the tag.
  digest: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

persistence:
  # 8Gi suits a database of up to 1.5 GiB. Allow four times the database plus 2 GiB.
  # To raise it later, see `quorate manual kubernetes#grow-the-volumes`.
  size: 8Gi
  # Default: the cluster's default class. "-" is no class, for volumes that were made by hand.
  storageClass: ""
  # For the claims. Like the size and the class, they are fixed in the StatefulSet.
  labels: {}
  annotations: {}
  selector: {}

# An init container that runs as root, and gives the volume to podSecurityContext.runAsUser.
# It is for volumes that ignore fsGroup, such as hostPath. The image needs chown.
volumePermissions:
  enabled: false
  image: busybox:1.37

resources:
  requests: {cpu: 100m, memory: 256Mi}

tls:
  # Mutual TLS on every port except the health port. It cannot change after the first install.
  # false needs config.insecure.
  enabled: true
  # A Secret with the files of `quorate keygen`. Default: the chart creates NAME-ca once,
  # and NAME-client with a certificate for clients.
  existingSecret: ""
  # These two keep the CA's key out of the pods. Set at most one of the three, at the first install.
  # A cert-manager issuer, such as {name: etcd, kind: Issuer}. It fills NAME-member and NAME-client.
  issuerRef: {}
  # A Secret with ca.crt, tls.crt and tls.key for all members, from any other source.
  certificateSecret: ""
  # More DNS names or IP addresses for the members' certificates.
  extraNames: []
  # The common name in NAME-client, which etcd's authentication takes as the user. A change issues a new certificate.
  # Default: an existing certificate is kept, and a new one has none, which the HTTP/JSON API needs for a login.
  clientCommonName: ""

auth:
  # A Secret with the password of etcd's root user. A new cluster then enables authentication.
  existingSecret: ""
  passwordKey: password

store:
  # s3://BUCKET/PREFIX, gs://BUCKET or azblob://CONTAINER, for backups and the ledger.
  # A new release needs it. With none, there are no backups, and the ledger is kept in ConfigMaps.
  url: ""
  # A Secret with the files of `quorate keygen`, which encrypt and sign the backups. A store needs it.
  keysSecret: ""
  # A Secret whose keys become environment variables, such as AWS_ACCESS_KEY_ID.
  existingSecret: ""

# Extra flags for etcd, such as [--quota-backend-bytes=4294967296].
etcdFlags: []

# Other settings of `quorate run`, such as {backup-interval: 30m}.
# {insecure: true} allows a new release without TLS, or a store without keys.
config: {}

service:
  type: ClusterIP
  annotations: {}
  nodePorts:
    # Default: Kubernetes chooses.
    client: ""
  loadBalancerSourceRanges: []

serviceAccount:
  # With false, the chart binds its Role to the existing account that name gives.
  create: true
  # Default: NAME.
  name: ""
  annotations: {}

rbac:
  # Adds a ClusterRole to read each node's zone. Not needed where pods carry the label
  # topology.kubernetes.io/zone.
  readNodes: false

podDisruptionBudget:
  enabled: true

networkPolicy:
  enabled: true
  # Who may connect to etcd's client port, as NetworkPolicy peers. Default: everyone.
  clientsFrom: []
  # Who may connect to the agent's port if podMonitor.enabled is set.
  prometheusFrom:
    - namespaceSelector: {}
      podSelector:
        matchLabels: {app.kubernetes.io/name: prometheus}
  # Egress rules. With any, the pods reach only each other, the ports 53, 443 and 6443, and
  # what these rules allow. [{}] allows everything. Default: the policy says nothing about egress.
  extraEgress: []

podMonitor:
  enabled: false
  labels: {}
  # With TLS: a Secret with the files of `quorate tls issue --role viewer`.
  tlsSecret: ""

prometheusRule:
  enabled: false
  labels: {}

# soft prefers one pod for each node, and hard requires it.
podAntiAffinity: soft
# These two replace the chart's spreading over nodes and zones.
affinity: {}
topologySpreadConstraints: []

nodeSelector: {}
tolerations: []
priorityClassName: ""
podAnnotations: {}
podLabels: {}

# A pod uses this time to leave the cluster, or to wait until its stop is safe.
terminationGracePeriodSeconds: 120

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 2379
  runAsGroup: 2379
  fsGroup: 2379
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
# Leaves runAsUser, runAsGroup and fsGroup to the platform: true, false or auto.
# auto does so for a new release on OpenShift, with the IDs that are still 2379.
assignedIDs: auto
# Each key replaces the chart's: no privilege escalation, no capabilities, a read-only root.
containerSecurityContext: {}

# The probes' timing, such as {periodSeconds: 5}.
readinessProbe: {}
livenessProbe: {}

initContainers: []
sidecars: []
# More objects, as maps or strings. They are rendered as templates.
extraDeploy: []
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
