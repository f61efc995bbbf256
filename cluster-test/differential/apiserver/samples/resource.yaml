deviceclass:
  apiVersion: resource.k8s.io/v1
  kind: DeviceClass
  spec:
    selectors:
      - cel: { expression: "device.driver == 'gpu.example.com'" }
      - cel:
          {
            expression: "cel.bind(a, device.attributes['example.com'], a.model.startsWith('a') && a.version.isGreaterThan(semver('1.0.0')))",
          }
      - cel: { expression: "device.capacity['example.com'].memory.compareTo(quantity('1Gi')) >= 0" }
    config: [{ opaque: &opaque { driver: gpu.example.com, parameters: { a: 1 } } }]
    extendedResourceName: example.com/gpu

resourceclaim:
  apiVersion: resource.k8s.io/v1
  kind: ResourceClaim
  x-gated: { DRAConsumableCapacity: [spec.devices.constraints.1] }
  spec:
    devices:
      requests:
        - name: gpu
          exactly:
            deviceClassName: gpus
            selectors: [{ cel: { expression: "device.attributes['example.com'].healthy" } }]
            allocationMode: ExactCount
            count: 2
            adminAccess: false
            tolerations:
              [{ key: a, operator: Equal, value: b, effect: NoExecute, tolerationSeconds: 5 }]
            capacity: { requests: { memory: 1Gi } }
        - name: nic
          firstAvailable: [{ name: fast, deviceClassName: nics, allocationMode: All }]
      constraints:
        - { requests: [gpu, nic/fast], matchAttribute: example.com/numa }
        - { distinctAttribute: example.com/slot }
      config: [{ requests: [gpu], opaque: *opaque }]
  status:
    allocation:
      allocationTimestamp: &time '2015-03-04T05:06:07Z'
      nodeSelector: &nodes
        nodeSelectorTerms: [{ matchExpressions: [{ key: zone, operator: Exists }] }]
      devices:
        results:
          - request: gpu
            driver: gpu.example.com
            pool: a/b
            device: gpu-0
            shareID: &share 11111111-2222-3333-4444-555555555555
            adminAccess: false
            consumedCapacity: { memory: 1Gi }
            tolerations: [{ key: a }]
            bindingConditions: [Attached]
            bindingFailureConditions: [Broken]
        config: [{ source: FromClaim, requests: [gpu], opaque: *opaque }]
    reservedFor: [{ apiGroup: apps, resource: deployments, name: web, uid: u }]
    devices:
      - driver: gpu.example.com
        pool: a/b
        device: gpu-0
        shareID: *share
        conditions: [{ type: Ready, status: 'True', reason: Up, lastTransitionTime: *time }]
        data: { a: 1 }
        networkData: { interfaceName: eth1, hardwareAddress: aa, ips: [10.1.2.3/24] }

resourceclaimtemplate:
  apiVersion: resource.k8s.io/v1
  kind: ResourceClaimTemplate
  spec:
    metadata: { labels: { a: b }, annotations: { c: d } }
    spec:
      devices: { requests: [{ name: gpu, exactly: { deviceClassName: gpus, adminAccess: false } }] }

resourceslice: &slice
  apiVersion: resource.k8s.io/v1
  kind: ResourceSlice
  spec:
    driver: gpu.example.com
    pool: &pool { name: a/b, generation: 1, resourceSliceCount: 1 }
    nodeName: node-1
    devices:
      - name: gpu-0
        attributes:
          model: { string: a100 }
          example.com/cores: { int: 8 }
          healthy: { bool: true }
          firmware: { version: 1.2.3-rc.1+b }
        allowMultipleAllocations: true
        capacity:
          memory:
            {
              value: 8Gi,
              requestPolicy: { default: 2Gi, validRange: { min: 1Gi, max: 4Gi, step: 1Gi } },
            }
          lanes: { value: '4', requestPolicy: { default: '1', validValues: ['1', '2'] } }
        taints: [{ key: a, value: b, effect: NoSchedule, timeAdded: *time }]
        bindsToNode: true
        bindingConditions: [Attached]
        bindingFailureConditions: [Broken]

resourceslice-per-device:
  <<: *slice
  # Without its kind, the whole sample is left out.
  x-gated: { DRAPartitionableDevices: [kind] }
  spec:
    driver: gpu.example.com
    pool: *pool
    perDeviceNodeSelection: true
    devices:
      - { name: a, nodeName: node-1 }
      - { name: b, nodeSelector: *nodes }
      - { name: c, allNodes: true }

resourceslice-counters:
  <<: *slice
  spec:
    driver: gpu.example.com
    pool: *pool
    nodeSelector: *nodes
    sharedCounters: [{ name: gpu, counters: { memory: { value: 8Gi } } }]
devicetaintrule:
  apiVersion: resource.k8s.io/v1
  kind: DeviceTaintRule
  spec:
    deviceSelector: { driver: gpu.example.com, pool: p, device: d }
    taint: { key: example.com/k, value: v, effect: NoSchedule, timeAdded: '2020-01-01T00:00:00Z' }
  status:
    conditions:
      [
        {
          type: EvictionInProgress,
          status: 'True',
          reason: R,
          message: m,
          lastTransitionTime: '2020-01-01T00:00:00Z',
        },
      ]
