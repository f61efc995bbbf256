pv:
  apiVersion: v1
  kind: PersistentVolume
  spec:
    capacity: { storage: 1Gi }
    accessModes: [ReadWriteOnce]
    persistentVolumeReclaimPolicy: Delete
    storageClassName: fast
    volumeAttributesClassName: gold
    volumeMode: Block
    mountOptions: [ro]
    claimRef: { namespace: a, name: b }
    csi:
      driver: csi.example.com
      volumeHandle: one
      volumeAttributes: { a: b }
      controllerExpandSecretRef: { namespace: a, name: b }
      nodeStageSecretRef: { namespace: a, name: b }
  status: { phase: Bound, reason: Done, lastPhaseTransitionTime: '2015-01-01T00:00:00Z' }
pv-local:
  apiVersion: v1
  kind: PersistentVolume
  spec:
    capacity: { storage: 1Gi }
    accessModes: [ReadWriteOncePod]
    local: { path: /mnt/a }
    nodeAffinity:
      required:
        nodeSelectorTerms:
          - matchExpressions: [{ key: beta.kubernetes.io/os, operator: In, values: [linux] }]
pv-host:
  apiVersion: v1
  kind: PersistentVolume
  spec:
    capacity: { storage: 1Gi }
    accessModes: [ReadWriteMany]
    persistentVolumeReclaimPolicy: Recycle
    hostPath: { path: /mnt/a, type: Directory }
pv-rbd:
  apiVersion: v1
  kind: PersistentVolume
  metadata: { annotations: { volume.beta.kubernetes.io/mount-options: ro } }
  spec:
    capacity: { storage: 1Gi }
    accessModes: [ReadOnlyMany]
    rbd: { monitors: [a], image: b, secretRef: { name: c } }
pvc:
  apiVersion: v1
  kind: PersistentVolumeClaim
  spec:
    accessModes: [ReadWriteOnce]
    resources: { requests: { storage: 1Gi }, limits: { storage: 2Gi } }
    selector: { matchLabels: { disk: ssd } }
    storageClassName: fast
    volumeAttributesClassName: gold
    volumeMode: Block
    volumeName: one
    dataSource: { apiGroup: snapshot.storage.k8s.io, kind: VolumeSnapshot, name: a }
  status:
    phase: Bound
    accessModes: [ReadWriteOnce]
    capacity: { storage: 1Gi }
    allocatedResources: { storage: 2Gi }
    allocatedResourceStatuses: { storage: NodeResizePending }
    currentVolumeAttributesClassName: gold
    modifyVolumeStatus: { status: Pending }
    conditions: [{ type: Resizing, status: 'True' }]
pvc-populated:
  apiVersion: v1
  kind: PersistentVolumeClaim
  metadata: { annotations: { volume.beta.kubernetes.io/storage-class: slow } }
  spec:
    accessModes: [ReadWriteOnce]
    resources: { requests: { storage: 1Gi } }
    dataSourceRef: { apiGroup: example.com, kind: Backup, name: a, namespace: '' }
storageclass:
  apiVersion: storage.k8s.io/v1
  kind: StorageClass
  provisioner: csi.example.com
  parameters: { type: ssd }
  reclaimPolicy: Retain
  volumeBindingMode: WaitForFirstConsumer
  allowVolumeExpansion: true
  mountOptions: [ro]
  allowedTopologies:
    - matchLabelExpressions: [{ key: failure-domain.beta.kubernetes.io/zone, values: [east] }]
volumeattributesclass:
  apiVersion: storage.k8s.io/v1
  kind: VolumeAttributesClass
  driverName: csi.example.com
  parameters: { tier: gold }
volumeattachment:
  apiVersion: storage.k8s.io/v1
  kind: VolumeAttachment
  spec: { attacher: csi.example.com, nodeName: one, source: { persistentVolumeName: a } }
  status:
    attached: true
    attachmentMetadata: { device: a }
    attachError: { message: failed, errorCode: 8, time: '2015-01-01T00:00:00Z' }
volumeattachment-inline:
  apiVersion: storage.k8s.io/v1
  kind: VolumeAttachment
  spec:
    attacher: csi.example.com
    nodeName: one
    source:
      inlineVolumeSpec:
        accessModes: [ReadWriteOnce]
        persistentVolumeReclaimPolicy: Retain
        volumeMode: Filesystem
        csi: { driver: csi.example.com, volumeHandle: one }
csidriver:
  apiVersion: storage.k8s.io/v1
  kind: CSIDriver
  spec:
    attachRequired: false
    podInfoOnMount: true
    storageCapacity: true
    requiresRepublish: true
    seLinuxMount: true
    fsGroupPolicy: File
    volumeLifecycleModes: [Ephemeral]
    nodeAllocatableUpdatePeriodSeconds: 10
csidriver-tokens:
  apiVersion: storage.k8s.io/v1
  kind: CSIDriver
  spec: { tokenRequests: [{ audience: a, expirationSeconds: 600 }] }
csinode:
  apiVersion: storage.k8s.io/v1
  kind: CSINode
  spec:
    drivers: [{ name: csi.example.com, nodeID: a, topologyKeys: [zone], allocatable: { count: 3 } }]
csistoragecapacity:
  apiVersion: storage.k8s.io/v1
  kind: CSIStorageCapacity
  storageClassName: fast
  nodeTopology: { matchLabels: { beta.kubernetes.io/arch: amd64 } }
  capacity: 1Gi
  maximumVolumeSize: 1Gi
