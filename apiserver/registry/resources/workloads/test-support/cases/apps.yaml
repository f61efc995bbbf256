a ReplicationController inherits labels and selector:
  kind: ReplicationController
  has: { metadata.labels: { app: a }, spec.selector: { app: a } }

a ReplicaSet inherits no labels:
  kind: ReplicaSet
  has: { metadata.labels: null }

a DaemonSet counts the changes of its template only:
  kind: DaemonSet
  patches:
    [
      { spec: { template: { spec: { hostname: h } } } },
      { metadata: { annotations: null }, spec: { minReadySeconds: 1 } },
    ]
  has:
    {
      metadata.annotations: { deprecated.daemonset.template.generation: '2' },
      metadata.generation: 3,
    }

a DaemonSet without a selector:
  kind: DaemonSet
  spec: { selector: null, updateStrategy: { rollingUpdate: { maxSurge: 1 } } }
  causes:
    - spec.template.metadata.labels Invalid
    - spec.updateStrategy.rollingUpdate.maxSurge Invalid

a DaemonSet that updates on delete:
  kind: DaemonSet
  spec: { updateStrategy: { type: OnDelete, rollingUpdate: {} } }
  has: { spec.updateStrategy.rollingUpdate: { maxSurge: 0, maxUnavailable: 0 } }

an unusable selector hides the template's errors:
  kind: Deployment
  spec: { selector: { matchExpressions: [{ key: a, operator: In }] } }
  container: { image: '' }
  causes:
    - spec.selector Invalid
    - spec.selector.matchExpressions[0].values Required

template warnings come with a new generation:
  kind: Deployment
  container: &twice { env: [{ name: A }, { name: A }] }
  patches: [{ spec: { replicas: 2 } }]
  warnings:
    - 'spec.template.spec.containers[0].env[1]: hides previous definition of "A", which may be
      dropped when using apply'

template warnings do not come with a label:
  kind: Deployment
  container: *twice
  patches: [{ metadata: { labels: { a: b } } }]

a Deployment's status update keeps its labels:
  kind: Deployment
  patches: [{ metadata: { labels: { a: b } }, status: { replicas: 1 } }]
  has: { metadata.labels: null, status.replicas: 1 }

the collision count never falls:
  kind: Deployment
  patches:
    [{ status: { collisionCount: 2 } }, { status: { collisionCount: 1, terminatingReplicas: -1 } }]
  causes:
    - status.collisionCount Invalid
    - status.terminatingReplicas Invalid

a StatefulSet that names its strategy gets no partition:
  kind: StatefulSet
  spec: { updateStrategy: { type: RollingUpdate }, revisionHistoryLimit: -1 }
  has: { spec.updateStrategy.rollingUpdate: null }
  warnings:
    - 'spec.revisionHistoryLimit: a negative value retains all historical revisions; a value >= 0
      is recommended'

a StatefulSet's maxUnavailable is gated:
  kind: StatefulSet
  spec: { updateStrategy: { rollingUpdate: { maxUnavailable: 0 } } }
  causes: [spec.updateStrategy.rollingUpdate.maxUnavailable Invalid]
  upTo: { '1.36': { has: { spec.updateStrategy.rollingUpdate: { partition: 0 } } } }

a malformed StatefulSet:
  kind: StatefulSet
  metadata: { name: a.b }
  spec:
    { ordinals: { start: -1 }, serviceName: a.b, template: { spec: { activeDeadlineSeconds: 1 } } }
  causes:
    - metadata.name Invalid
    - spec.ordinals.start Invalid
    - spec.serviceName Invalid
    - spec.template.spec.activeDeadlineSeconds Forbidden

a budget's status is validated:
  kind: PodDisruptionBudget
  patches: [{ status: { expectedPods: -1, conditions: [{ type: A }] } }]
  causes:
    - status.conditions[0].lastTransitionTime Required
    - status.conditions[0].reason Required
    - status.conditions[0].status NotSupported
    - status.expectedPods Invalid

an autoscaler's target needs a group:
  kind: HorizontalPodAutoscaler
  spec: { minReplicas: 0, scaleTargetRef: { apiVersion: v1 } }
  causes:
    - spec.metrics Forbidden
    - spec.scaleTargetRef.apiVersion Invalid
  upTo:
    '1.33': null
    '1.36':
      causes:
        [spec.metrics Forbidden, spec.minReplicas Invalid, spec.scaleTargetRef.apiVersion Invalid]

malformed metrics:
  kind: HorizontalPodAutoscaler
  spec:
    metrics:
      - { type: Resource, resource: { name: cpu, target: { type: Value, value: 1 } } }
      - {
          type: External,
          external: { metric: { name: a/b }, target: { type: Value, value: 1, averageValue: 0 } },
          pods: {},
        }
      - { type: Object, pods: {} }
  causes:
    - spec.metrics[0].resource.target.averageUtilization Required
    - spec.metrics[1].external.metric.name Invalid
    - spec.metrics[1].external.target.averageValue Invalid
    - spec.metrics[1].external.target.value Forbidden
    - spec.metrics[1].pods Forbidden
    - spec.metrics[2].object Required
    - spec.metrics[2].pods.metric.name Required
    - spec.metrics[2].pods.target.averageValue Required
    - spec.metrics[2].pods.target.type Invalid
    - spec.metrics[2].pods.target.type Required

a template with an SELinux policy may change to the gated one:
  kind: Deployment
  spec: { template: { spec: { securityContext: { seLinuxChangePolicy: Recursive } } } }
  patches:
    - spec: { template: { spec: { securityContext: { seLinuxChangePolicy: MountOption } } } }

an empty list of scaling policies gets no default:
  kind: HorizontalPodAutoscaler
  spec: { behavior: { scaleUp: { policies: [] } } }
  causes:
    - spec.behavior.scaleUp.policies Required
