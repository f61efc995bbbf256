a gated pod may narrow its nodes:
  spec: &gated { schedulingGates: [{ name: g }], nodeSelector: { a: b } }
  patches: [{ spec: { nodeSelector: { c: d }, affinity: { nodeAffinity: {} } } }]
  has: { metadata.generation: 2 }

a gated pod may not change its selector or its pod affinity:
  spec: *gated
  patches: [{ spec: { nodeSelector: { a: c }, affinity: { podAffinity: {} } } }]
  causes:
    - spec Forbidden
    - spec.nodeSelector Invalid

AppArmor annotations cannot be added:
  patches:
    [
      {
        metadata: { annotations: { container.apparmor.security.beta.kubernetes.io/c: unconfined } },
      },
    ]
  causes:
    - metadata.annotations[container.apparmor.security.beta.kubernetes.io/c] Forbidden

an ephemeral container is added:
  patches:
    [
      &debug {
        via: ephemeralcontainers,
        spec: { ephemeralContainers: [{ name: e, image: i, targetContainerName: c }] },
      },
    ]
  has: { metadata.generation: 2, spec.ephemeralContainers.0.imagePullPolicy: Always }

an ephemeral container cannot change:
  patches:
    [*debug, { via: ephemeralcontainers, spec: { ephemeralContainers: [{ name: e, image: j }] } }]
  causes:
    - spec.ephemeralContainers Forbidden

an ephemeral container is validated:
  patches:
    [
      {
        via: ephemeralcontainers,
        spec:
          {
            ephemeralContainers:
              [
                {
                  name: c,
                  targetContainerName: x,
                  ports: [{ containerPort: 1 }],
                  resources: { limits: { cpu: 1 } },
                  lifecycle: {},
                },
              ],
          },
      },
    ]
  causes:
    - spec.ephemeralContainers[0].image Required
    - spec.ephemeralContainers[0].lifecycle Forbidden
    - spec.ephemeralContainers[0].name Duplicate
    - spec.ephemeralContainers[0].ports Forbidden
    - spec.ephemeralContainers[0].resources Forbidden
    - spec.ephemeralContainers[0].targetContainerName NotFound

a mirror pod gets no ephemeral container:
  metadata: { annotations: { kubernetes.io/config.mirror: m } }
  spec: { nodeName: node }
  patches: [*debug]
  causes:
    - '[] Forbidden'

a resize keeps the class and every limit:
  container: { resources: { limits: { cpu: 1, memory: 1Gi } } }
  patches:
    [{ via: resize, spec: { containers: [{ name: c, resources: { limits: { cpu: null } } }] } }]
  causes:
    - spec Invalid
    - spec.containers[0].resources.limits Forbidden

an init container can be resized:
  since: 1.36
  spec: { initContainers: [{ name: i, image: i, resources: { requests: { cpu: 1 } } }] }
  patches:
    [{ via: resize, spec: { initContainers: [{ name: i, resources: { requests: { cpu: 2 } } }] } }]
  has: { spec.initContainers.0.resources.requests.cpu: '2' }

a status keeps its class and observed generation, and lists its address:
  patches:
    [
      { status: { observedGeneration: 1 } },
      { status: { observedGeneration: null, qosClass: null, podIP: '2001:DB8::1' } },
    ]
  has:
    {
      status.qosClass: BestEffort,
      status.observedGeneration: 1,
      status.podIPs: [{ ip: '2001:DB8::1' }],
    }
  warnings:
    - 'status.podIPs[0].ip: IPv6 address "2001:DB8::1" should be in RFC 5952 canonical format
      ("2001:db8::1")'

a status update leaves the owners alone:
  patches:
    [
      {
        metadata: { ownerReferences: [{ apiVersion: v1, kind: Pod, name: a, uid: u }] },
        status: {},
      },
    ]
  has: { metadata.ownerReferences: null }

a malformed pod status:
  patches:
    [
      {
        status:
          {
            qosClass: Guaranteed,
            conditions: [{ type: a b }],
            podIPs: [{ ip: 10.0.0.1 }, { ip: 10.0.0.2 }],
            hostIPs: [{ ip: 10.0.0.3 }],
            resourceClaimStatuses: [{ name: x }],
          },
      },
    ]
  causes:
    - status.conditions[0].Type Invalid
    - status.hostIPs[0].ip Invalid
    - status.podIPs Invalid
    - status.qosClass Invalid
    - status.resourceClaimStatuses[0].name Invalid

a container that never restarts stays terminated:
  spec: { restartPolicy: Never }
  patches: &restart
    - { status: { containerStatuses: [{ name: c, state: { terminated: { exitCode: 42 } } }] } }
    - { status: { containerStatuses: [{ name: c, state: { running: {} } }] } }
  causes:
    - status.containerStatuses[0].state Forbidden

a container restarts on failure:
  spec: { restartPolicy: OnFailure }
  patches: *restart

a container restarts by its own rule:
  container:
    {
      restartPolicy: Never,
      restartPolicyRules: [{ action: Restart, exitCodes: { operator: In, values: [42] } }],
    }
  patches: *restart

a bound pod cannot be nominated:
  since: 1.35
  spec: { nodeName: a }
  patches: [{ status: { nominatedNodeName: b } }]
  causes: [status.nominatedNodeName Forbidden]
