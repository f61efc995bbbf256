a pod has a generation:
  patches: [{ spec: { activeDeadlineSeconds: 5 } }]
  has: { metadata.generation: 2 }
  upTo: { '1.32': { has: { metadata.generation: null } } }

the fields that are on since 1.33 are kept:
  spec:
    hostUsers: false
    securityContext: { supplementalGroupsPolicy: Strict, seLinuxChangePolicy: Recursive }
  container:
    securityContext: { procMount: Unmasked }
    resizePolicy: [{ resourceName: cpu, restartPolicy: NotRequired }]
  has:
    spec.hostUsers: false
    spec.securityContext: { supplementalGroupsPolicy: Strict, seLinuxChangePolicy: Recursive }
    spec.containers.0.securityContext.procMount: Unmasked
    spec.containers.0.resizePolicy.length: 1
  upTo:
    '1.32':
      has:
        spec.hostUsers: null
        spec.securityContext: {}
        spec.containers.0.securityContext.procMount: Default
        spec.containers.0.resizePolicy: null

pod-level resources and claims are kept:
  spec:
    resources: { limits: { cpu: '1' } }
    resourceClaims: [{ name: a, resourceClaimName: a }]
  container: { resources: { claims: [{ name: a }] } }
  has: { status.qosClass: Burstable, spec.containers.0.resources.claims.length: 1 }
  upTo:
    '1.33':
      has:
        status.qosClass: BestEffort
        spec.resources: null
        spec.resourceClaims: null
        spec.containers.0.resources: {}

an image volume is kept in a template:
  kind: Deployment
  spec: { template: { spec: { volumes: [{ name: v, image: { reference: r } }] } } }
  container: { volumeMounts: [{ name: v, mountPath: /v }] }
  has: { spec.template.spec.volumes.0.image.pullPolicy: Always }
  upTo:
    '1.34':
      has: { spec.template.spec.volumes: null, spec.template.spec.containers.0.volumeMounts: null }

a host name override is kept:
  spec: { hostnameOverride: a }
  has: { spec.hostnameOverride: a }
  upTo: { '1.33': null, '1.34': { has: { spec.hostnameOverride: null } } }

a variable comes from a file:
  spec: { volumes: [{ name: v }] }
  container: { env: [{ name: A, valueFrom: { fileKeyRef: { volumeName: v, path: p, key: K } } }] }
  upTo: { '1.33': null, '1.34': { causes: ['spec.containers[0].env[0].valueFrom Invalid'] } }

containers have their own restart policies:
  spec: { initContainers: [{ name: i, image: i, restartPolicy: Never }] }
  container: { restartPolicy: Never }
  has: { spec.containers.0.restartPolicy: Never, spec.initContainers.0.restartPolicy: Never }
  upTo:
    '1.33':
      causes:
        - spec.containers[0].restartPolicy Forbidden
        - spec.initContainers[0].restartPolicy NotSupported
    '1.34':
      has: { spec.containers.0.restartPolicy: null, spec.initContainers.0.restartPolicy: null }

rules restart all containers:
  spec:
    initContainers:
      - name: i
        image: i
        restartPolicy: Always
        restartPolicyRules: &all [{ action: RestartAllContainers, exitCodes: { operator: In } }]
  container: { restartPolicy: Never, restartPolicyRules: *all }
  upTo:
    '1.34': null
    '1.35':
      causes:
        - spec.containers[0].restartPolicyRules[0].action NotSupported
        - spec.initContainers[0].restartPolicyRules Forbidden

a hook sleeps for no time, and a search domain is the root:
  spec: { dnsConfig: { searches: [., a.b.] } }
  container: { lifecycle: { preStop: { sleep: { seconds: 0 } } } }
  upTo:
    '1.32':
      causes:
        - spec.containers[0].lifecycle.preStop.sleep Invalid
        - spec.dnsConfig.searches[0] Invalid

a required node affinity needs label values:
  spec:
    affinity:
      nodeAffinity:
        requiredDuringSchedulingIgnoredDuringExecution:
          nodeSelectorTerms: [{ matchExpressions: [{ key: a, operator: In, values: ['-'] }] }]
  causes:
    - spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[0].matchExpressions[0].values[0] Invalid
  upTo: { '1.32': {} }

an address has no leading zeros:
  spec: { hostAliases: [{ ip: 010.1.2.3 }] }
  causes: ['spec.hostAliases[0].ip Invalid']
  upTo:
    '1.32': {}
    '1.35':
      warnings:
        - 'spec.hostAliases[0].ip: non-standard IP address "010.1.2.3" will be considered invalid in
          a future Kubernetes release: use "10.1.2.3"'

the label keys of a spread constraint are merged into its selector:
  metadata: { labels: { a: b } }
  spec:
    topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: k
        whenUnsatisfiable: DoNotSchedule
        matchLabelKeys: [a]
        labelSelector: {}
  has: { spec.topologySpreadConstraints.0.labelSelector.matchExpressions.0.key: a }
  upTo: { '1.33': { has: { spec.topologySpreadConstraints.0.labelSelector: {} } } }

the label key of a spread constraint is in its selector once:
  spec:
    topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: k
        whenUnsatisfiable: DoNotSchedule
        matchLabelKeys: [a]
        labelSelector: { matchLabels: { a: b } }
  upTo: { '1.33': { causes: ['spec.topologySpreadConstraints[0].matchLabelKeys[0] Invalid'] } }

a pod with its own users has no block devices:
  spec: { hostUsers: false, volumes: [{ name: v, persistentVolumeClaim: { claimName: c } }] }
  container: { volumeDevices: [{ name: v, devicePath: /v }] }
  causes: ['spec.containers[0].volumeDevices Forbidden']
  upTo: { '1.33': {} }

an init container is not restarted for a resize:
  spec:
    initContainers:
      - name: i
        image: i
        resizePolicy: [{ resourceName: cpu, restartPolicy: RestartContainer }]
  causes: ['spec.initContainers[0].resizePolicy[0].restartPolicy Invalid']
  upTo: { '1.35': {} }

an empty driver name is only missing:
  spec: { volumes: [{ name: v, csi: { driver: '' } }] }
  causes: ['spec.volumes[0].csi.driver Required']
  upTo:
    '1.34':
      { causes: ['spec.volumes[0].csi.driver Invalid', 'spec.volumes[0].csi.driver Required'] }

a resize lowers a memory limit:
  container: { resources: { limits: { memory: 2Gi }, requests: { memory: 1Mi } } }
  patches:
    - { via: resize, spec: { containers: [{ name: c, resources: { limits: { memory: 1Gi } } }] } }
  upTo:
    '1.32': null
    '1.33': { causes: ['spec.containers[0].resources.limits[memory] Forbidden'] }

a resize changes an init container:
  spec: { initContainers: [{ name: i, image: i, resources: { requests: { cpu: '1' } } }] }
  patches:
    - {
        via: resize,
        spec: { initContainers: [{ name: i, resources: { requests: { cpu: '2' } } }] },
      }
  upTo: { '1.32': null, '1.35': { causes: [spec Forbidden] } }

a resize changes pod-level resources:
  spec: { resources: { requests: { cpu: '1' } } }
  patches: [{ via: resize, spec: { resources: { requests: { cpu: '2' } } } }]
  has: { spec.resources.requests.cpu: '2' }
  upTo: { '1.33': null, '1.35': { causes: ['[] Forbidden'] } }

a bound pod is not nominated:
  spec: { nodeName: n }
  patches: [{ status: { nominatedNodeName: m } }]
  causes: [status.nominatedNodeName Forbidden]
  upTo: { '1.34': {} }

a pod's status has a generation:
  patches: [{ status: { observedGeneration: 1 } }]
  has: { status.observedGeneration: 1 }
  upTo: { '1.32': null, '1.33': { has: { status.observedGeneration: null } } }

a container's status has the health of its resources:
  container: { resources: { requests: { cpu: '1' } } }
  patches:
    [{ status: { containerStatuses: [{ name: c, allocatedResourcesStatus: [{ name: cpu }] }] } }]
  has: { status.containerStatuses.0.allocatedResourcesStatus.length: 1 }
  upTo:
    '1.32': { has: { status.containerStatuses.0.allocatedResourcesStatus.length: 1 } }
    '1.35': { has: { status.containerStatuses.0.allocatedResourcesStatus: null } }

the name of a pod's claim is checked in its status:
  spec: { resourceClaims: [{ name: a, resourceClaimTemplateName: a }] }
  patches: [{ status: { resourceClaimStatuses: [{ name: a, resourceClaimName: A }] } }]
  causes: ['status.resourceClaimStatuses[0].resourceClaimName Invalid']
  upTo: { '1.33': null, '1.35': { causes: ['status.resourceClaimStatuses[0].name Invalid'] } }

a ReplicaSet counts terminating replicas:
  kind: ReplicaSet
  patches: [{ status: { terminatingReplicas: 1 } }]
  has: { status.terminatingReplicas: 1 }
  upTo: { '1.32': null, '1.34': { has: { status.terminatingReplicas: null } } }

the service name and pod spec of a StatefulSet are checked:
  kind: StatefulSet
  spec: { serviceName: A }
  container: { name: C }
  causes: [spec.serviceName Invalid, 'spec.template.spec.containers[0].name Invalid']
  upTo: { '1.32': {}, '1.33': { causes: [spec.serviceName Invalid] } }

the resources of a suspended job may change:
  kind: Job
  spec: { suspend: true }
  patches:
    - spec:
        template: { spec: { containers: [{ name: c, resources: { requests: { cpu: '1' } } }] } }
  upTo: { '1.35': { causes: [spec.template Invalid] } }

the nodes of a job may change when it is suspended again:
  kind: Job
  spec: { suspend: true }
  patches:
    - status:
        startTime: '2020-01-01T00:00:00Z'
        conditions: [{ type: Suspended, status: 'True' }]
    - spec: { template: { spec: { nodeSelector: { a: b } } } }
  upTo: { '1.35': { causes: [spec.template Invalid] } }

the start time of a job stays:
  kind: Job
  patches:
    - status: { startTime: '2020-01-01T00:00:00Z' }
    - status: { startTime: '2021-01-01T00:00:00Z' }
  causes: [status.startTime Invalid]
  upTo: { '1.35': { causes: [status.startTime Required] } }

an autoscaler needs a maximum and a group:
  kind: HorizontalPodAutoscaler
  spec: { maxReplicas: 0, scaleTargetRef: { apiVersion: v1 } }
  causes:
    - spec.maxReplicas Invalid
    - spec.maxReplicas Required
    - spec.scaleTargetRef.apiVersion Invalid
  upTo:
    '1.33': { causes: [spec.maxReplicas Invalid] }
    '1.35': { causes: [spec.maxReplicas Invalid, spec.scaleTargetRef.apiVersion Invalid] }

an autoscaler has a tolerance:
  kind: HorizontalPodAutoscaler
  spec: { behavior: { scaleUp: { tolerance: 50m } } }
  has: { spec.behavior.scaleUp.tolerance: 50m }
  upTo: { '1.32': null, '1.34': { has: { spec.behavior.scaleUp.tolerance: null } } }

a device has taints and can be shared:
  kind: ResourceSlice
  spec:
    driver: D
    devices: [{ name: a, allowMultipleAllocations: true, taints: [{ key: a, effect: None }] }]
  warnings:
    &capital ['spec.driver: driver names should be lowercase; "D" contains uppercase characters']
  has: { spec.devices.0.allowMultipleAllocations: true, spec.devices.0.taints.length: 1 }
  upTo:
    '1.33': null
    '1.34': { has: { spec.devices: [{ name: a }] } }
    '1.35': { has: { spec.devices: [{ name: a }] }, warnings: *capital }

devices have distinct names and proper attributes:
  kind: ResourceSlice
  spec: { devices: [{ name: a, attributes: { b: {}, '-': { int: 1 } } }, { name: a }] }
  causes:
    - spec.devices[0].attributes Invalid
    - spec.devices[0].attributes[b] Invalid
    - spec.devices[1] Duplicate
  upTo:
    '1.33': null
    '1.34':
      causes:
        - spec.devices[0].attributes[-] Invalid
        - spec.devices[0].attributes[b] Required
        - spec.devices[1].name Duplicate
    '1.35':
      causes:
        - spec.devices[0].attributes[-] Invalid
        - spec.devices[0].attributes[b] Invalid
        - spec.devices[1] Duplicate

a claim tolerates taints without an effect, and constrains an attribute:
  kind: ResourceClaim
  spec:
    devices:
      requests:
        - { name: r, exactly: { deviceClassName: c, tolerations: [{ key: a, effect: None }] } }
      constraints: [{}]
  causes: ['spec.devices.constraints[0] Required']
  upTo:
    '1.33': null
    '1.34':
      causes:
        - spec.devices.constraints[0].matchAttribute Required
        - spec.devices.requests[0].exactly.tolerations[0].effect NotSupported
    '1.35': { causes: ['spec.devices.constraints[0].matchAttribute Required'] }

an AppArmor field stays a field:
  spec: { securityContext: { appArmorProfile: { type: RuntimeDefault } } }
  has: { metadata.annotations: null }
  upTo:
    '1.33':
      has:
        metadata.annotations: { container.apparmor.security.beta.kubernetes.io/c: runtime/default }

the conditions in the failure policy of a CronJob have a default:
  kind: CronJob
  spec:
    jobTemplate:
      spec: { podFailurePolicy: { rules: [{ action: Count, onPodConditions: [{ type: A }] }] } }
  upTo:
    '1.33':
      causes: ['spec.jobTemplate.spec.podFailurePolicy.rules[0].onPodConditions[0].status Required']

the history limit of a StatefulSet may change:
  kind: StatefulSet
  patches: [{ spec: { revisionHistoryLimit: 3 } }]
  upTo: { '1.32': { causes: [spec Forbidden] } }

a StatefulSet updates one Pod at a time by default:
  kind: StatefulSet
  has: { spec.updateStrategy.rollingUpdate.maxUnavailable: 1 }
  upTo: { '1.36': { has: { spec.updateStrategy.rollingUpdate.maxUnavailable: null } } }

an autoscaler has a generation:
  kind: HorizontalPodAutoscaler
  patches: [{ spec: { maxReplicas: 4 } }]
  has: { metadata.generation: 2 }
  upTo: { '1.36': { has: { metadata.generation: null } } }

an autoscaler with an external metric scales to zero:
  kind: HorizontalPodAutoscaler
  spec:
    minReplicas: 0
    metrics:
      [{ type: External, external: { metric: { name: m }, target: { type: Value, value: '1' } } }]
  upTo: { '1.36': { causes: [spec.minReplicas Invalid] } }

the containers' limits become the pod's, raised to its request:
  spec: { resources: { requests: { cpu: '2' } } }
  container: { resources: { limits: { cpu: '1', memory: 1Gi } } }
  has: { spec.resources.limits: { cpu: '2', memory: 1Gi }, status.qosClass: Guaranteed }
  upTo:
    { '1.33': null, '1.36': { has: { spec.resources.limits: null, status.qosClass: Burstable } } }

an image volume of a template needs a reference:
  kind: Deployment
  spec: { template: { spec: { volumes: [{ name: v, image: {} }] } } }
  causes: ['spec.template.spec.volumes[0].image.reference Required']
  upTo: { '1.36': {} }

the fields that 1.37 added are dropped while they are alpha:
  kind: Job
  spec:
    scheduling: { schedulingPolicy: { basic: {} } }
    template:
      spec:
        evictionResponders: [{ name: a, priority: 1 }]
        volumes:
          - { name: a, emptyDir: { mode: 1 } }
          - {
              name: b,
              projected:
                { defaultUser: 1, sources: [{ serviceAccountToken: { path: t, user: 1 } }] },
            }
  container:
    volumeMounts: [{ name: a, mountPath: /a, bindMountOptions: [noexec] }]
    livenessProbe: { httpGet: { port: 1, protocol: HTTP2 } }
  has:
    spec.scheduling: null
    spec.template.spec.evictionResponders: null
    spec.template.spec.volumes.0.emptyDir.mode: 1
    spec.template.spec.volumes.1.projected.defaultUser: 1
    spec.template.spec.volumes.1.projected.sources.0.serviceAccountToken.user: 1
    spec.template.spec.containers.0.volumeMounts.0.bindMountOptions: null
    spec.template.spec.containers.0.livenessProbe.httpGet.protocol: HTTP2
  upTo:
    '1.36': null
    '1.37':
      has:
        spec.scheduling: null
        spec.template.spec.evictionResponders: null
        spec.template.spec.volumes.0.emptyDir: {}
        spec.template.spec.volumes.1.projected.defaultUser: null
        spec.template.spec.volumes.1.projected.sources.0.serviceAccountToken.user: null
        spec.template.spec.containers.0.volumeMounts.0.bindMountOptions: null
        spec.template.spec.containers.0.livenessProbe.httpGet.protocol: null
