a pod's HTTP probe gets a protocol:
  container: { livenessProbe: { httpGet: { port: 1 } } }
  has: { spec.containers.0.livenessProbe.httpGet.protocol: HTTP1 }
  upTo:
    { '1.36': null, '1.37': { has: { spec.containers.0.livenessProbe.httpGet.protocol: null } } }

a template's HTTP probe gets no protocol:
  kind: Deployment
  container: { livenessProbe: { httpGet: { port: 1 } } }
  has: { spec.template.spec.containers.0.livenessProbe.httpGet.protocol: null }

HTTP/2 goes in clear text to the pod itself, and gRPC has two modes:
  container:
    livenessProbe: { httpGet: { port: 1, protocol: HTTP2, scheme: HTTPS } }
    readinessProbe: { httpGet: { port: 1, protocol: HTTP2, host: a } }
    startupProbe: { grpc: { port: 1, mode: Other } }
  causes:
    - spec.containers[0].livenessProbe.httpGet.protocol Invalid
    - spec.containers[0].readinessProbe.httpGet.host Invalid
    - spec.containers[0].startupProbe.grpc.mode NotSupported
  upTo: { '1.36': null, '1.37': {} }

a stop signal needs an operating system:
  container: { lifecycle: { stopSignal: SIGHUP } }
  causes: ['spec.containers[0].lifecycle.stopSignal Forbidden']
  upTo: { '1.36': null, '1.37': { has: { spec.containers.0.lifecycle.stopSignal: null } } }

Linux has real-time stop signals:
  spec: { os: { name: linux } }
  container: { lifecycle: { stopSignal: SIGRTMIN+15 } }
  has: { spec.containers.0.lifecycle.stopSignal: SIGRTMIN+15 }
  upTo: { '1.37': null }

Windows has two stop signals:
  spec: { os: { name: windows } }
  container: { lifecycle: { stopSignal: SIGHUP } }
  causes: ['spec.containers[0].lifecycle.stopSignal NotSupported']
  upTo: { '1.37': null }

a folder has a mode, and files have an owner:
  spec:
    volumes:
      - { name: a, emptyDir: { mode: 1023 } }
      - { name: b, emptyDir: { mode: 1024 } }
      - { name: c, secret: { secretName: s, defaultUser: 0 } }
      - { name: d, configMap: { name: c, defaultUser: -1 } }
  causes: ['spec.volumes[1].emptyDir.mode Invalid', 'spec.volumes[3].configMap.defaultUser Invalid']
  upTo: { '1.36': null, '1.37': {} }

the pod's limit covers init containers:
  spec:
    resources: { limits: { cpu: '1' }, requests: { cpu: '1' } }
    initContainers:
      [{ name: i, image: i, resources: { limits: { cpu: '2' }, requests: { cpu: '1' } } }]
  causes: ['spec.initContainers[0].resources.limits[cpu] Invalid']
  upTo: { '1.36': null, '1.37': {} }

a resize changes a volume in memory:
  spec: { volumes: [{ name: v, emptyDir: { medium: Memory, sizeLimit: 1Mi } }] }
  patches: [{ via: resize, spec: { volumes: [{ name: v, emptyDir: { sizeLimit: 2Mi } }] } }]
  has: { spec.volumes.0.emptyDir.sizeLimit: 2Mi }
  upTo: { '1.36': null, '1.37': { has: { spec.volumes.0.emptyDir.sizeLimit: 1Mi } } }

a resize changes no volume on disk:
  spec: { volumes: [{ name: v, emptyDir: { sizeLimit: 1Mi } }] }
  patches: [{ via: resize, spec: { volumes: [{ name: v, emptyDir: { sizeLimit: 2Mi } }] } }]
  causes: ['spec.volumes[0].emptyDir.sizeLimit Forbidden']
  upTo: { '1.37': null }

a resize needs no sign of support in the status:
  container: { resources: { requests: { cpu: '1' } } }
  patches:
    - { status: { containerStatuses: [{ name: c, state: { running: {} } }] } }
    - { via: resize, spec: { containers: [{ name: c, resources: { requests: { cpu: '2' } } }] } }
  upTo: { '1.32': null, '1.37': { causes: [spec Forbidden] } }

a StatefulSet is recreated:
  kind: StatefulSet
  spec: { updateStrategy: { type: Recreate } }
  upTo: { '1.37': { causes: [spec.updateStrategy Invalid] } }

a Workload's annotations come as a pair:
  kind: Deployment
  metadata: { annotations: { scheduling.k8s.io/workload-name: w } }
  causes: ['metadata.annotations[scheduling.k8s.io/group-template-name] Required']
  upTo: { '1.37': {} }

a Workload's annotations stay:
  kind: Job
  metadata:
    annotations: { scheduling.k8s.io/workload-name: w, scheduling.k8s.io/group-template-name: t }
  patches: [{ metadata: { annotations: { scheduling.k8s.io/workload-name: x } } }]
  causes: ['metadata.annotations[scheduling.k8s.io/workload-name] Invalid']
  upTo: { '1.37': {} }

the name of an attribute has one slash, and a version has short numbers:
  kind: ResourceSlice
  spec:
    devices:
      - { name: d, attributes: { a/b/c: { int: 1 }, v: { version: 1000000000000000000.0.0 } } }
  causes: ['spec.devices[0].attributes Invalid', 'spec.devices[0].attributes[v].version Invalid']
  upTo: { '1.36': null, '1.37': {} }

an attribute is a list:
  kind: ResourceSlice
  spec: { devices: [{ name: d, attributes: { a: { versions: [1.0.0, x] } } }] }
  causes: ['spec.devices[0].attributes[a].versions[1] Invalid']
  upTo: { '1.37': null }

a driver that prepares nothing has nothing to undo:
  kind: ResourceSlice
  spec: { skipNodeOperations: [NodePrepareResources] }
  causes: [spec.skipNodeOperations Invalid]
  upTo: { '1.36': null, '1.37': { has: { spec.skipNodeOperations: null } } }

a claim asks for no negative capacity:
  kind: ResourceClaim
  spec:
    devices:
      requests: [{ name: r, exactly: { deviceClassName: c, capacity: { requests: { a: '-1' } } } }]
  causes: ['spec.devices.requests[0].exactly.capacity.requests[a] Invalid']
  upTo: { '1.36': null, '1.37': {} }
