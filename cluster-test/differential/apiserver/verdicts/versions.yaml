service:
  - create: { metadata: { name: 1st } }
    before: { '1.36': { causes: [metadata.name Invalid] } }
  - create: { spec: { trafficDistribution: PreferSameNode } }
    before: { '1.34': { causes: [spec.trafficDistribution NotSupported] } }
  - create: { spec: { trafficDistribution: PreferClose } }
    warning: '"PreferClose" is deprecated'
    before: { '1.35': { noWarning: deprecated; } }
  - create: { spec: { externalIPs: [192.0.2.1] } }
    warning: spec.externalIPs is deprecated
    before: { '1.36': { noWarning: spec.externalIPs } }
  - create: { spec: { externalIPs: [192.0.02.1] } }
    causes: ['spec.externalIPs[0] Invalid']
    before:
      '1.33': { warning: IPv4 field has octet with leading zero }
      '1.36':
        { warning: 'will be considered invalid in a future Kubernetes release: use "192.0.2.1"' }
  - create: { spec: { externalIPs: ['::ffff:192.0.2.1'] } }
    causes: ['spec.externalIPs[0] Invalid']
    before: { '1.36': {} }
  - create: { spec: { clusterIP: 10.96.0.077, clusterIPs: null } }
    causes: ['spec.clusterIPs[0] Invalid']
    before: { '1.36': { warning: 'spec.clusterIPs[0]' } }
service-balancer:
  - create: { spec: { loadBalancerIP: '2001:DB8::1', loadBalancerSourceRanges: ['2001:DB8::/64'] } }
    warning: should be in RFC 5952
    before: { '1.33': { warning: may cause controller apply-loops } }
  - create: { spec: { loadBalancerSourceRanges: [192.0.2.1/24] } }
    causes: ['spec.LoadBalancerSourceRanges[0] Invalid']
    before:
      '1.33': { noWarning: loadBalancerSourceRanges }
      '1.36': { warning: '(should be "192.0.2.0/24" or "192.0.2.1/32"?)' }
  - status: { loadBalancer: { ingress: [{ ip: 192.0.02.1 }] } }
    causes: ['status.loadBalancer.ingress[0].ip Invalid']
    before: { '1.33': { noWarning: ingress }, '1.36': { warning: non-standard IP address } }
service-headless:
  - create: { spec: { loadBalancerIP: 192.0.2.1, externalIPs: [192.0.2.1] } }
    warning: spec.loadBalancerIP is ignored for headless services
    before: { '1.34': { noWarning: headless } }
endpoints:
  - create: {}
    warning: v1 Endpoints is deprecated
    before: { '1.33': { noWarning: deprecated } }
endpointslice:
  - create: { endpoints: [{ addresses: [192.0.2.1], hints: { forNodes: [{ name: '!' }] } }] }
    causes: ['endpoints[0].hints.forNodes[0].name Invalid']
    before:
      { '1.34': { result: { endpoints: [{ addresses: [192.0.2.1], conditions: {}, hints: {} }] } } }
  - create: { endpoints: [{ addresses: ['::ffff:192.0.2.1'] }] }
    causes: ['endpoints[0].addresses[0] Invalid']
    before: { '1.36': {} }
  - update:
      {
        endpoints:
          [
            {
              addresses: [192.0.2.1],
              conditions: { ready: true },
              hostname: a,
              nodeName: one,
              zone: east,
              hints: { forZones: [{ name: east }], forNodes: [{ name: one }] },
            },
          ],
      }
    result: { metadata: { generation: 1 } }
    before:
      '1.33': { result: { metadata: { generation: 1 } } }
      '1.34': { result: { metadata: { generation: 2 } } }
endpointslice-ipv6:
  - create: { endpoints: [{ addresses: ['2001:DB8::1'] }] }
    causes: ['endpoints[0].addresses[0] Invalid']
    before: { '1.33': {} }
ingress:
  - create:
      { spec: { defaultBackend: { resource: null, service: { name: 1st, port: { number: 80 } } } } }
    before: { '1.36': { causes: [spec.defaultBackend.service.name Invalid] } }
networkpolicy:
  - create: { spec: { egress: [{ to: [{ ipBlock: { cidr: '2001:db8::1/64' } }] }] } }
    causes: ['spec.egress[0].to[0].ipBlock.cidr Invalid']
    before: { '1.33': { noWarning: CIDR }, '1.36': { warning: '(should be "2001:db8::/64" or' } }
servicecidr:
  - update: { status: { conditions: null } }
    result:
      {
        status:
          {
            conditions:
              [
                {
                  type: Custom,
                  status: 'True',
                  reason: Done,
                  message: done,
                  lastTransitionTime: '2015-01-01T00:00:00Z',
                },
              ],
          },
      }
    before: { '1.36': { result: { status: { conditions: null } } } }
  - update: { spec: { cidrs: [192.0.2.0/24, '2001:db8:1::/112'] } }
    causes: ['spec.cidrs[1] Invalid']
csr:
  - status: { conditions: [{ type: Failed, status: 'True' }, { type: Failed, status: 'True' }] }
    causes: ['status.conditions[1].type Duplicate']
node:
  - update: { spec: { podCIDR: null, podCIDRs: null } }
    causes: [spec.podCIDRs Invalid]
    before: { '1.38': { causes: [spec.podCIDRs Forbidden] } }
  - create: { spec: { podCIDRs: [192.0.2.0/24, 192.0.2.0/24] } }
    causes: [spec.podCIDRs Invalid]
    before: { '1.33': { causes: [spec.podCIDRs Invalid, 'spec.podCIDRs[1] Duplicate'] } }
  - create: { spec: { podCIDR: 192.0.2.1/24 } }
    causes: ['spec.podCIDRs[0] Invalid']
    before: { '1.36': {} }
  - create: { status: { features: { supplementalGroupsPolicy: true } } }
    result: { status: { features: { supplementalGroupsPolicy: true } } }
    before: { '1.33': { result: { status: { features: null } } } }
  - status:
      {
        features: { supplementalGroupsPolicy: true },
        runtimeHandlers: [{ name: a, features: { userNamespaces: true } }],
      }
  - status: { declaredFeatures: [B, A] }
    causes: ['status.declaredFeatures[1] Invalid']
    before: { '1.35': { result: { status: { declaredFeatures: null } } } }
resourcequota:
  - create: { spec: { hard: { requests.cpu: '5' } } }
    warning: 'requests.cpu (5) should be less than limits.cpu (4)'
    before: { '1.35': { noWarning: less than } }
  - create: { spec: { hard: null, scopes: [VolumeAttributesClass], scopeSelector: null } }
    before: { '1.33': { causes: [spec.scopes Invalid] } }
runtimeclass:
  - create: { handler: '', scheduling: { tolerations: [{ operator: Other, key: a }] } }
    causes: [handler Required, 'scheduling.tolerations[0].operator NotSupported']
    before:
      '1.36': { causes: [handler Invalid, 'scheduling.tolerations[0].operator NotSupported'] }
      '1.35':
        { causes: [handler Invalid, 'scheduling.tolerations.tolerations[0].operator NotSupported'] }
pv:
  - create: { spec: { csi: { driver: '' } } }
    causes: [spec.csi.driver Required]
    before: { '1.35': { causes: [spec.csi.driver Required, spec.csi.driver Invalid] } }
pvc:
  - status: { allocatedResourceStatuses: { storage: Other } }
    causes: [status.allocatedResourceStatuses NotSupported]
    before: { '1.34': { causes: [status.allocatedResourceStatus NotSupported] } }
  - create: {}
    result: { spec: { volumeAttributesClassName: gold } }
    before: { '1.34': { result: { spec: { volumeAttributesClassName: null } } } }
  - status: {}
    result: { status: { currentVolumeAttributesClassName: gold } }
    before:
      {
        '1.34':
          {
            result:
              { status: { currentVolumeAttributesClassName: null, modifyVolumeStatus: null } },
          },
      }
storageclass:
  - update: { provisioner: other }
    causes: [provisioner Invalid]
    before: { '1.36': { causes: [provisioner Forbidden] } }
volumeattachment:
  - update: { spec: { attacher: '!' } }
    causes: [spec Invalid, spec.attacher Invalid]
    before: { '1.36': { causes: [spec Invalid] } }
  - status: { detachError: { errorCode: -1 } }
    causes: [status.detachError.errorCode Invalid]
    before: { '1.35': { result: { status: { detachError: { errorCode: null } } } } }
csidriver:
  - create: { spec: { nodeAllocatableUpdatePeriodSeconds: 1 } }
    causes: [spec.nodeAllocatableUpdatePeriodSeconds Invalid]
    before: { '1.35': { result: { spec: { nodeAllocatableUpdatePeriodSeconds: null } } } }
csidriver-tokens:
  - create: {}
    warning: spec.serviceAccountTokenInSecrets is unset
    before: { '1.35': { noWarning: serviceAccountTokenInSecrets } }
csinode:
  - update: { spec: { drivers: [{ name: csi.example.com, nodeID: a, topologyKeys: [zone] }] } }
    before:
      '1.33': { causes: [CSINodeDriver Invalid] }
      '1.35': { causes: [spec.drivers Invalid] }
resourceclaim:
  - create: { spec: { devices: { constraints: [{ distinctAttribute: example.com/slot }] } } }
    before:
      { '1.35': {}, '1.36': { causes: ['spec.devices.constraints[0].matchAttribute Required'] } }
  - status: { allocation: { allocationTimestamp: '2020-01-01T00:00:00Z' } }
    causes: [status.allocation Invalid]
    before: { '1.35': {} }
