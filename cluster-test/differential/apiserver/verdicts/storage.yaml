pv:
  - update: { spec: { volumeAttributesClassName: null } }
    causes:
      - spec.volumeAttributesClassName Forbidden
  - update: { spec: { csi: { controllerExpandSecretRef: { name: c } } } }
    causes:
      - spec.persistentvolumesource Forbidden
  - status: { lastPhaseTransitionTime: null }
    result: { status: { lastPhaseTransitionTime: '2015-01-01T00:00:00Z' } }
pv-local:
  - update: { spec: { nodeAffinity: null } }
    causes:
      - nodeAffinity Invalid
      - spec.nodeAffinity Required
  - update:
      {
        spec:
          {
            nodeAffinity:
              {
                required:
                  {
                    nodeSelectorTerms:
                      [
                        {
                          matchExpressions:
                            [{ key: kubernetes.io/os, operator: In, values: [linux] }],
                        },
                      ],
                  },
              },
          },
      }
pv-host:
  - create: { spec: { hostPath: { path: / } } }
    causes:
      - spec.persistentVolumeReclaimPolicy Forbidden
pv-rbd:
  - create: {}
    warning: 'spec.rbd: deprecated in v1.28'
pvc:
  - create: {}
    result: { spec: { dataSourceRef: { kind: VolumeSnapshot, name: a } } }
  - create: { spec: { dataSource: { kind: Other } } }
    result: { spec: { dataSource: null } }
  - create: { spec: { dataSourceRef: { kind: PersistentVolumeClaim, name: b } } }
    causes:
      - spec Invalid
  - update: { spec: { volumeAttributesClassName: silver } }
  - update: { spec: { volumeAttributesClassName: '' } }
    causes:
      - spec.volumeAttributesClassName Forbidden
  - update: { spec: { resources: { requests: { storage: 1Mi } } } }
    causes:
      - spec.resources.requests.storage Forbidden
  - update: { spec: { resources: { limits: { storage: 3Gi } } } }
    causes:
      - spec Forbidden
  - status: { capacity: { storage: '-1' }, allocatedResources: { cpu: '1' } }
    causes:
      - status.capacity[storage] Invalid
      - status.allocatedResources NotSupported
pvc-populated:
  - update: { metadata: { annotations: null }, spec: { storageClassName: slow, volumeName: a } }
  - update: { spec: { storageClassName: fast } }
    causes:
      - spec Forbidden
volumeattachment-inline:
  - create: { spec: { source: { inlineVolumeSpec: { storageClassName: a } } } }
    causes:
      - spec.source.inlineVolumeSpec.storageClassName Forbidden
csidriver:
  - update: { spec: { podInfoOnMount: false } }
    result: { metadata: { generation: 1 } }
  - update: { spec: { attachRequired: true } }
    causes:
      - spec.attachRequired Invalid
    before: { '1.38': { causes: [spec.attachedRequired Invalid] } }
csinode:
  - update: { spec: { drivers: [{ name: csi.example.com, nodeID: b }] } }
    causes:
      - spec.drivers Invalid
