deployment:
  apiVersion: apps/v1
  kind: Deployment
  metadata: { labels: { a: b }, annotations: { c: d } }
  spec:
    replicas: 2
    selector:
      matchLabels: { app: web }
      matchExpressions: [{ key: tier, operator: NotIn, values: [db] }]
    template: &template
      metadata: { labels: { app: web } }
      spec: { containers: [{ name: c, image: nginx }], restartPolicy: Always }
    strategy: { type: RollingUpdate, rollingUpdate: { maxUnavailable: 50%, maxSurge: 0 } }
    minReadySeconds: 9
    progressDeadlineSeconds: 10
    revisionHistoryLimit: 3
    paused: true
  status:
    observedGeneration: 1
    replicas: 2
    updatedReplicas: 2
    readyReplicas: 2
    availableReplicas: 2
    unavailableReplicas: 1
    terminatingReplicas: 1
    collisionCount: 1
    conditions: &conditions
      - {
          type: Available,
          status: 'True',
          reason: r,
          message: m,
          lastTransitionTime: '2015-03-04T05:06:07Z',
        }

replicaset:
  apiVersion: apps/v1
  kind: ReplicaSet
  spec:
    replicas: 2
    minReadySeconds: 1
    selector: &selector { matchLabels: { app: web } }
    template: *template
  status:
    {
      observedGeneration: 1,
      replicas: 2,
      fullyLabeledReplicas: 2,
      readyReplicas: 2,
      availableReplicas: 2,
      terminatingReplicas: 1,
      conditions: *conditions,
    }

daemonset:
  apiVersion: apps/v1
  kind: DaemonSet
  spec:
    selector: *selector
    template: *template
    updateStrategy: { type: RollingUpdate, rollingUpdate: { maxUnavailable: 0, maxSurge: 10% } }
    minReadySeconds: 1
    revisionHistoryLimit: 3
  status:
    {
      observedGeneration: 1,
      currentNumberScheduled: 2,
      numberMisscheduled: 1,
      desiredNumberScheduled: 2,
      numberReady: 2,
      updatedNumberScheduled: 2,
      numberAvailable: 1,
      numberUnavailable: 1,
      collisionCount: 1,
      conditions: *conditions,
    }

statefulset:
  apiVersion: apps/v1
  kind: StatefulSet
  spec:
    replicas: 2
    selector: *selector
    template:
      metadata: { labels: { app: web } }
      spec:
        hostname: ignored
        containers: [{ name: c, image: nginx, volumeMounts: [{ name: data, mountPath: /data }] }]
    volumeClaimTemplates:
      - kind: PersistentVolumeClaim
        metadata: { name: data }
        spec:
          {
            accessModes: [ReadWriteOnce],
            volumeMode: Filesystem,
            resources: { requests: { storage: 1Gi } },
          }
        status: { phase: Pending }
    serviceName: web
    podManagementPolicy: Parallel
    updateStrategy: { type: RollingUpdate, rollingUpdate: { partition: 1, maxUnavailable: 2 } }
    revisionHistoryLimit: 3
    minReadySeconds: 1
    persistentVolumeClaimRetentionPolicy: { whenDeleted: Delete, whenScaled: Retain }
    ordinals: { start: 1 }
  status:
    {
      observedGeneration: 1,
      replicas: 2,
      readyReplicas: 2,
      currentReplicas: 2,
      updatedReplicas: 2,
      availableReplicas: 2,
      currentRevision: a,
      updateRevision: b,
      collisionCount: 1,
      conditions: *conditions,
    }

controllerrevision:
  apiVersion: apps/v1
  kind: ControllerRevision
  revision: 1
  data: { spec: { replicas: 1 } }
