# One object of every kind that the API server stores.
apiVersion: v1
kind: List
items:
  - {apiVersion: v1, kind: ConfigMap, metadata: {name: sample}, data: {text: "two\nlines\n", number: "1"}, binaryData: {bytes: AP8=}}
  - {apiVersion: v1, kind: Endpoints, metadata: {name: sample-endpoints}, subsets: [{addresses: [{ip: 10.88.0.200}], ports: [{port: 80}]}]}
  - {apiVersion: v1, kind: Event, metadata: {name: sample}, involvedObject: {kind: Pod, namespace: kinds, name: sample}, reason: Tested}
  - {apiVersion: v1, kind: LimitRange, metadata: {name: sample}, spec: {limits: [{type: Container, max: {cpu: 2}}]}}
  - {apiVersion: v1, kind: Namespace, metadata: {name: sample}}
  - {apiVersion: v1, kind: Node, metadata: {name: sample}, spec: {unschedulable: true}}
  - {apiVersion: v1, kind: PersistentVolume, metadata: {name: sample},
     spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], hostPath: {path: /var/lib/volumes/sample}}}
  - {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: sample},
     spec: {accessModes: [ReadWriteOnce], storageClassName: none, resources: {requests: {storage: 1Gi}}}}
  - {apiVersion: v1, kind: Pod, metadata: {name: sample},
     spec: &pod {nodeSelector: {runs: nowhere}, containers: &containers [{name: c, image: none, readinessProbe: {httpGet: {port: http}}}]}}
  - {apiVersion: v1, kind: PodTemplate, metadata: {name: sample}, template: &template {metadata: {labels: {app: sample}}, spec: *pod}}
  - {apiVersion: v1, kind: ReplicationController, metadata: {name: sample}, spec: {replicas: 0, template: *template}}
  - {apiVersion: v1, kind: ResourceQuota, metadata: {name: sample}, spec: {hard: {services.loadbalancers: 0}}}
  - {apiVersion: v1, kind: Secret, metadata: {name: sample}, stringData: {code: "1234"}}
  - {apiVersion: v1, kind: Service, metadata: {name: sample}, spec: {ports: [{port: 80}]}}
  - {apiVersion: v1, kind: ServiceAccount, metadata: {name: sample}, automountServiceAccountToken: false}
  - {apiVersion: admissionregistration.k8s.io/v1, kind: MutatingWebhookConfiguration, metadata: {name: sample}}
  - {apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration, metadata: {name: sample}}
  - {apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicy, metadata: {name: sample},
     spec: {validations: [{expression: "true"}], matchConstraints: {resourceRules: [{apiGroups: [none], apiVersions: [v1], operations: [CREATE], resources: [none]}]}}}
  - {apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicyBinding, metadata: {name: sample},
     spec: {policyName: sample, validationActions: [Warn]}}
  - {apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: samples.example.com},
     spec: {group: example.com, scope: Cluster, names: {kind: Sample, plural: samples}, versions: [{name: v1, served: false, storage: true, schema: {openAPIV3Schema: {type: object}}}]}}
  - {apiVersion: apiregistration.k8s.io/v1, kind: APIService, metadata: {name: v1.example.net},
     spec: {group: example.net, version: v1, groupPriorityMinimum: 1, versionPriority: 1}}
  - {apiVersion: apps/v1, kind: ControllerRevision, metadata: {name: sample}, revision: 1, data: {colour: blue}}
  - {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: sample}, spec: {selector: &selector {matchLabels: {app: sample}}, template: *template}}
  - {apiVersion: apps/v1, kind: Deployment, metadata: {name: sample}, spec: &none {replicas: 0, selector: *selector, template: *template}}
  - {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: sample}, spec: *none}
  - {apiVersion: apps/v1, kind: StatefulSet, metadata: {name: sample}, spec: *none}
  - {apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: {name: sample},
     spec: {maxReplicas: 2, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: sample}}}
  - {apiVersion: batch/v1, kind: Job, metadata: {name: sample},
     spec: &job {suspend: true, template: {spec: {restartPolicy: Never, containers: *containers}}}}
  - {apiVersion: batch/v1, kind: CronJob, metadata: {name: sample}, spec: {suspend: true, schedule: "@daily", jobTemplate: {spec: *job}}}
  - {apiVersion: certificates.k8s.io/v1, kind: CertificateSigningRequest, metadata: {name: sample},
     spec: {signerName: example.org/none, usages: [client auth], request: REQUEST}}
  - {apiVersion: coordination.k8s.io/v1, kind: Lease, metadata: {name: sample}, spec: {renewTime: "2025-01-02T03:04:05.678901Z"}}
  - {apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {name: sample}, addressType: IPv4, endpoints: [{addresses: [10.88.0.200]}]}
  - {apiVersion: example.org/v1, kind: Database, metadata: {name: sample}, spec: {size: 3}}
  - {apiVersion: example.org/v1, kind: Widget, metadata: {name: sample}}
  - {apiVersion: flowcontrol.apiserver.k8s.io/v1, kind: FlowSchema, metadata: {name: sample}, spec: {priorityLevelConfiguration: {name: sample}}}
  - {apiVersion: flowcontrol.apiserver.k8s.io/v1, kind: PriorityLevelConfiguration, metadata: {name: sample},
     spec: {type: Limited, limited: {limitResponse: {type: Reject}}}}
  - {apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: sample}, spec: {controller: example.org/none}}
  - {apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: sample}, spec: {defaultBackend: {service: {name: sample, port: {number: 80}}}}}
  - {apiVersion: networking.k8s.io/v1, kind: IPAddress, metadata: {name: 10.200.0.1},
     spec: {parentRef: {group: example.org, resource: widgets, name: sample}}}
  - {apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: sample}, spec: {podSelector: {}, ingress: [{}]}}
  - {apiVersion: networking.k8s.io/v1, kind: ServiceCIDR, metadata: {name: sample}, spec: {cidrs: [10.96.1.0/24]}}
  - {apiVersion: node.k8s.io/v1, kind: RuntimeClass, metadata: {name: sample}, handler: none}
  - {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: sample}, spec: {minAvailable: 50%, selector: *selector}}
  - {apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: "system:sample"},
     rules: &rules [{apiGroups: [""], resources: [pods], verbs: [get]}]}
  - {apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRoleBinding, metadata: {name: sample},
     roleRef: {apiGroup: "", kind: ClusterRole, name: view}, subjects: [{kind: User, name: sample}]}
  - {apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: sample}, rules: *rules}
  - {apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: sample}, roleRef: {apiGroup: "", kind: Role, name: sample}}
  - {apiVersion: resource.k8s.io/v1, kind: DeviceClass, metadata: {name: sample}, spec: {}}
  - {apiVersion: resource.k8s.io/v1, kind: ResourceClaim, metadata: {name: sample},
     spec: &claim {devices: {requests: [{name: one, exactly: {deviceClassName: sample}}]}}}
  - {apiVersion: resource.k8s.io/v1, kind: ResourceClaimTemplate, metadata: {name: sample}, spec: {spec: *claim}}
  - {apiVersion: resource.k8s.io/v1, kind: ResourceSlice, metadata: {name: sample},
     spec: {driver: example.org, allNodes: true, devices: [{name: one}], pool: {name: sample, generation: 1, resourceSliceCount: 1}}}
  - {apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: sample}, value: -1}
  - {apiVersion: storage.k8s.io/v1, kind: CSIDriver, metadata: {name: sample}, spec: {}}
  - {apiVersion: storage.k8s.io/v1, kind: CSINode, metadata: {name: sample}, spec: {drivers: []}}
  - {apiVersion: storage.k8s.io/v1, kind: CSIStorageCapacity, metadata: {name: sample}, storageClassName: sample, capacity: 1Gi}
  - {apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: sample}, provisioner: example.org/none}
  - {apiVersion: storage.k8s.io/v1, kind: VolumeAttachment, metadata: {name: sample},
     spec: {attacher: sample, nodeName: sample, source: {persistentVolumeName: sample}}}
  - {apiVersion: storage.k8s.io/v1, kind: VolumeAttributesClass, metadata: {name: sample}, driverName: sample, parameters: {speed: high}}
