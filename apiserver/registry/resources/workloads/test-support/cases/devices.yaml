selectors are compiled:
  kind: DeviceClass
  spec:
    selectors:
      - cel: { expression: "device.attributes['a.b'].model.lowerAscii().matches('^a.*')" }
      - cel: { expression: "device.capacity['a.b'].memory.isGreaterThan(quantity('1Gi'))" }
      - cel:
          {
            expression: "cel.bind(a, device.attributes['a.b'], has(a.x) && a.x in ['u', 'v'] && a.y.contains('z'))",
          }
      - cel:
          {
            expression: "device.attributes.exists(d, 'x' in device.attributes[d]) || device.attributes['a.b'].?x.orValue(false)",
          }
      - cel: { expression: "device.attributes['a.b']['v'].compareTo(semver('1.0.0')) >= 0" }
      - cel:
          {
            expression: "device.attributes['a.b'].x == device.attributes['a.b'].y && device.capacity['a.b'].m == quantity('1')",
          }

selectors that do not compile or cost too much:
  kind: DeviceClass
  spec:
    selectors:
      - cel: { expression: device.colour == 1 }
      - cel: { expression: device.driver }
      - cel:
          {
            expression: 'device.attributes.all(a, device.attributes.all(b, device.attributes.all(c, device.attributes.all(d, a == d))))',
          }
      - {}
  causes:
    - spec.selectors[0].cel.expression Invalid
    - spec.selectors[1].cel.expression Invalid
    - spec.selectors[2].cel.expression Forbidden
    - spec.selectors[3].cel Required

malformed requests:
  kind: ResourceClaim
  spec:
    devices:
      requests:
        [
          { name: a },
          {
            name: b,
            exactly:
              { allocationMode: All, count: 1, tolerations: [{ operator: Exists, value: v }] },
          },
        ]
      constraints: [{ requests: [c], matchAttribute: numa }]
      config: [{ opaque: { driver: d, parameters: [] } }]
  causes:
    - spec.devices.config[0].opaque.parameters Invalid
    - spec.devices.constraints[0].matchAttribute Invalid
    - spec.devices.constraints[0].requests[0] Invalid
    - spec.devices.requests[0] Required
    - spec.devices.requests[1].exactly.count Invalid
    - spec.devices.requests[1].exactly.deviceClassName Required
    - spec.devices.requests[1].exactly.tolerations[0].value Invalid

admin access needs a labelled namespace:
  kind: ResourceClaim
  spec: { devices: { requests: [{ name: r, exactly: { deviceClassName: c, adminAccess: true } }] } }
  causes:
    - spec.devices.requests[0].adminAccess Forbidden

a reservation and a device status need an allocation:
  kind: ResourceClaim
  patches:
    [
      {
        status:
          {
            reservedFor: [{ resource: pods, name: p, uid: u }],
            devices: [&device { driver: d, pool: p, device: a }],
          },
      },
    ]
  causes:
    - status.devices[0] Invalid
    - status.reservedFor Forbidden

a malformed allocation:
  kind: ResourceClaim
  patches:
    [
      {
        status:
          {
            allocation:
              {
                nodeSelector: {},
                devices:
                  {
                    results:
                      [{ request: x, driver: a_b, pool: a//b, shareID: s, bindingConditions: [A] }],
                    config: [{ source: Other }],
                  },
              },
          },
      },
    ]
  causes:
    - status.allocation.devices.config[0].opaque Required
    - status.allocation.devices.config[0].source NotSupported
    - status.allocation.devices.results[0].bindingFailureConditions Invalid
    - status.allocation.devices.results[0].device Invalid
    - status.allocation.devices.results[0].driver Invalid
    - status.allocation.devices.results[0].pool Invalid
    - status.allocation.devices.results[0].request Invalid
    - status.allocation.devices.results[0].shareID Invalid
    - status.allocation.nodeSelector.nodeSelectorTerms Required

deallocating a device drops its status:
  kind: ResourceClaim
  patches:
    - &allocate {
        status:
          {
            allocation: { devices: { results: [{ request: r, driver: d, pool: p, device: a }] } },
            devices: [*device],
          },
      }
    - { status: { allocation: null } }
  has: { status: {} }

an allocation cannot change:
  kind: ResourceClaim
  patches: [*allocate, { status: { allocation: { allocationTimestamp: '2020-01-01T00:00:00Z' } } }]
  causes:
    - status.allocation Invalid

a malformed slice:
  kind: ResourceSlice
  spec:
    nodeName: node
    devices:
      - name: a
        allNodes: true
        attributes: { v: { version: 1.02.3 }, w: { int: 1, bool: true } }
        allowMultipleAllocations: true
        capacity:
          {
            m: { value: 8, requestPolicy: { default: 2, validRange: { min: 1, max: 9, step: 2 } } },
          }
  causes:
    - spec Invalid
    - spec.devices[0] Invalid
    - spec.devices[0].attributes[v].version Invalid
    - spec.devices[0].attributes[w] Invalid
    - spec.devices[0].capacity[m].requestPolicy.validRange.max Invalid
    - spec.devices[0].capacity[m].requestPolicy.validRange.step Invalid

a slice keeps its driver and pool:
  kind: ResourceSlice
  patches: [{ spec: { driver: e, pool: { name: q } } }]
  causes:
    - spec.driver Invalid
    - spec.pool.name Invalid

a device consumes the counters of another slice:
  since: 1.35
  kind: ResourceSlice
  spec:
    { devices: [{ name: a, consumesCounters: [{ counterSet: s, counters: { m: { value: 1 } } }] }] }
