metadata:
  apiVersion: v1
  kind: ConfigMap
  metadata:
    generateName: gen-
    generation: 5
    labels: { app: web, example.com/tier: front }
    annotations: { example.com/note: text }
    finalizers: [example.com/keep]
    ownerReferences:
      - { apiVersion: apps/v1, kind: Deployment, name: a, uid: u1, controller: true }
      - { apiVersion: v1, kind: Pod, name: b, uid: u2, controller: false, blockOwnerDeletion: true }
configmap: &configmap
  apiVersion: v1
  kind: ConfigMap
  data: { key: value }
  binaryData: { bytes: YWJj }
  immutable: false
configmap-immutable: { <<: *configmap, immutable: true }
secret:
  apiVersion: v1
  kind: Secret
  x-selectors: [type=Opaque]
  type: Opaque
  data: { key: YWJj }
  stringData: { plain: text }
  immutable: true
secret-tls:
  apiVersion: v1
  kind: Secret
  type: kubernetes.io/tls
  data: { tls.crt: YWJj, tls.key: YWJj }
secret-docker:
  apiVersion: v1
  kind: Secret
  type: kubernetes.io/dockerconfigjson
  stringData: { .dockerconfigjson: '{"auths":{}}' }
secret-basic:
  apiVersion: v1
  kind: Secret
  type: kubernetes.io/basic-auth
  data: { username: YWJj }
secret-ssh:
  apiVersion: v1
  kind: Secret
  type: kubernetes.io/ssh-auth
  data: { ssh-privatekey: YWJj }
secret-token:
  apiVersion: v1
  kind: Secret
  metadata: { annotations: { kubernetes.io/service-account.name: default } }
  type: kubernetes.io/service-account-token
serviceaccount:
  apiVersion: v1
  kind: ServiceAccount
  metadata: { annotations: { kubernetes.io/enforce-mountable-secrets: 'true' } }
  secrets: [{ name: token, namespace: other }]
  imagePullSecrets: [{ name: registry }]
  automountServiceAccountToken: false
namespace:
  apiVersion: v1
  kind: Namespace
  x-selectors: [status.phase=Active, metadata.namespace=]
  spec: { finalizers: [example.com/clean] }
  status:
    phase: Active
    conditions: [{ type: Custom, status: 'True', lastTransitionTime: '2015-01-01T00:00:00Z' }]
node:
  apiVersion: v1
  kind: Node
  x-selectors: [spec.unschedulable=true, metadata.namespace=]
  metadata: { labels: { node-role.kubernetes.io/worker: '' } }
  spec:
    podCIDR: 192.0.2.0/24
    podCIDRs: [192.0.2.0/24, '2001:db8::/64']
    providerID: example://one
    externalID: one
    unschedulable: true
    taints: [{ key: dedicated, value: db, effect: NoExecute, timeAdded: '2015-01-01T00:00:00Z' }]
  status:
    capacity: { cpu: '4', memory: 8Gi, pods: '110', example.com/gpu: '1' }
    allocatable: { cpu: '3', pods: '100' }
    conditions: [{ type: Ready, status: 'True', lastHeartbeatTime: '2015-01-01T00:00:00Z' }]
    addresses: [{ type: InternalIP, address: 127.0.0.1 }]
    nodeInfo:
      { kubeletVersion: v1.36.0, osImage: Linux, architecture: amd64, swap: { capacity: 1024 } }
    images: [{ names: [nginx], sizeBytes: 1 }]
    volumesAttached: [{ name: volume, devicePath: /dev/a }]
limitrange:
  apiVersion: v1
  kind: LimitRange
  spec:
    limits:
      - type: Container
        min: { cpu: 100m }
        max: { cpu: '2', example.com/gpu: '2' }
        default: { cpu: '1' }
        defaultRequest: { cpu: 500m, example.com/gpu: '2' }
        maxLimitRequestRatio: { cpu: '10' }
      - { type: Pod, max: { memory: 1Gi } }
      - { type: PersistentVolumeClaim, min: { storage: 1Gi } }
resourcequota:
  apiVersion: v1
  kind: ResourceQuota
  spec:
    hard: { pods: '10', requests.cpu: '2', limits.cpu: '4', count/jobs.batch: '3' }
    scopes: [NotTerminating]
    scopeSelector:
      matchExpressions:
        - { scopeName: PriorityClass, operator: In, values: [high] }
        - { scopeName: NotBestEffort, operator: Exists }
  status:
    hard: { pods: '10', limits.cpu: '4' }
    used: { pods: '1', limits.cpu: 500m }
event:
  apiVersion: v1
  kind: Event
  x-selectors: [involvedObject.name=web, source=kubelet, reason=Pulled, reportingComponent=]
  involvedObject: { apiVersion: v1, kind: Pod, namespace: $NS, name: web, fieldPath: spec }
  reason: Pulled
  message: pulled the image
  type: Normal
  count: 2
  source: { component: kubelet, host: one }
  firstTimestamp: '2015-01-01T00:00:00Z'
  lastTimestamp: '2015-01-02T00:00:00Z'
event-timed:
  apiVersion: v1
  kind: Event
  x-selectors: [source=example.com/operator]
  involvedObject: { kind: Pod, namespace: $NS, name: web }
  eventTime: '2015-01-01T00:00:00.000000Z'
  reportingComponent: example.com/operator
  reportingInstance: one
  action: Pull
  reason: Pulled
  message: pulled the image
event-new:
  apiVersion: events.k8s.io/v1
  kind: Event
  x-selectors: [regarding.name=web, involvedObject.name=web, reportingController=x, source=x]
  regarding: { kind: Pod, namespace: $NS, name: web }
  related: { kind: Node, name: one }
  eventTime: '2015-01-01T00:00:00.000000Z'
  series: { count: 2, lastObservedTime: '2015-01-02T00:00:00.000000Z' }
  reportingController: example.com/operator
  reportingInstance: one
  action: Pull
  reason: Pulled
  note: pulled the image
  type: Normal
  deprecatedCount: 0
  deprecatedSource: { component: '' }
lease:
  apiVersion: coordination.k8s.io/v1
  kind: Lease
  spec:
    holderIdentity: one
    leaseDurationSeconds: 15
    leaseTransitions: 1
    acquireTime: '2015-01-01T00:00:00.000000Z'
    renewTime: '2015-01-01T00:00:01.500000Z'
    strategy: OldestEmulationVersion
priorityclass:
  apiVersion: scheduling.k8s.io/v1
  kind: PriorityClass
  value: 1000
  globalDefault: false
  description: important
  preemptionPolicy: Never
runtimeclass:
  apiVersion: node.k8s.io/v1
  kind: RuntimeClass
  handler: runsc
  overhead: { podFixed: { cpu: 100m } }
  scheduling:
    nodeSelector: { beta.kubernetes.io/os: linux }
    tolerations: [{ key: sandbox, operator: Equal, value: a, effect: NoSchedule }]
