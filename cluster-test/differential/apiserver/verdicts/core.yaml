metadata:
  - create: { metadata: { selfLink: /a } }
    result: { metadata: { generation: 5, selfLink: null } }
  - create: { metadata: { generation: -1, finalizers: [plain] } }
    causes:
      - metadata.generation Invalid
      - metadata.finalizers[0] Invalid
  - create: { metadata: { finalizers: [orphan, foregroundDeletion] } }
    causes:
      - metadata.finalizers Invalid
  - create: { metadata: { ownerReferences: [{ apiVersion: v1, kind: Event, name: a, uid: u }] } }
    causes:
      - metadata.ownerReferences Invalid
  - update: { metadata: { deletionTimestamp: '2015-01-01T00:00:00Z' } }
    causes:
      - metadata.deletionTimestamp Invalid
  - update: { metadata: { deletionGracePeriodSeconds: 3 } }
    causes:
      - metadata.deletionGracePeriodSeconds Invalid
secret-tls:
  - create: {}
    warning: 'failed to find any PEM data in certificate input'
secret-ssh:
  - create: { data: { ssh-privatekey: '' } }
    causes:
      - data[ssh-privatekey] Required
secret-docker:
  - create: { stringData: { .dockerconfigjson: '[]' } }
    causes:
      - data[.dockerconfigjson] Invalid
serviceaccount:
  - create: {}
    warning: 'deprecated in v1.32+'
    result: { secrets: [{ name: token }] }
namespace:
  - create: { spec: { finalizers: [plain] } }
    causes:
      - spec.finalizers Invalid
  - status: { phase: Terminating }
    causes:
      - status.Phase Invalid
node:
  - create: { metadata: { annotations: { scheduler.alpha.kubernetes.io/taints: '[' } } }
    causes:
      - metadata.annotations Invalid
  - create:
      {
        metadata:
          {
            annotations:
              { scheduler.alpha.kubernetes.io/preferAvoidPods: '{"preferAvoidPods":[{}]}' },
          },
      }
    causes:
      - metadata.annotations.scheduler.alpha.kubernetes.io/preferAvoidPods[0].PodSignature Required
  - create: { spec: { podCIDRs: null } }
    result: { spec: { podCIDRs: [192.0.2.0/24] } }
  - create: { spec: { podCIDR: null, configSource: {} } }
    result: { spec: { podCIDR: 192.0.2.0/24, configSource: null } }
  - create: { spec: { podCIDRs: [192.0.2.0/24, 198.51.100.0/24] } }
    causes:
      - spec.podCIDRs Invalid
  - update: { spec: { externalID: two, providerID: null } }
    causes:
      - spec.externalID Forbidden
      - spec.providerID Forbidden
  - status: { capacity: { pods: 1500m } }
    causes:
      - status.capacity.pods Invalid
limitrange:
  - create: { spec: { limits: [{ type: PersistentVolumeClaim }] } }
    causes:
      - spec.limits[0].limits Required
  - create: { spec: { limits: [{ type: Pod, maxLimitRequestRatio: { cpu: 500m } }] } }
    causes:
      - spec.limits[0].maxLimitRequestRatio[cpu] Invalid
  - create: { spec: { limits: [{ type: Pod, default: { cpu: '1' } }] } }
    causes:
      - spec.limits[0].default Forbidden
resourcequota:
  - create: { spec: { scopes: [BestEffort] } }
    causes:
      - spec.scopes Invalid
  - create: { spec: { scopes: [Terminating, NotTerminating] } }
    causes:
      - spec.scopes Invalid
  - create: { spec: { hard: { requests.cpu: 100u } } }
    result: { spec: { hard: { requests.cpu: 1m } } }
  - status: { used: { pods: '-1' } }
    causes:
      - status.used[pods] Invalid
event:
  - create: { metadata: { name: 'system:viewer.1', finalizers: [plain] } }
event-new:
  - create: { eventTime: null, type: Other, deprecatedCount: 1 }
    causes:
      - eventTime Required
      - type Invalid
      - count Invalid
  - update: { note: other, series: { count: 1 } }
    causes:
      - message Invalid
      - series.count Invalid
  - update: { series: { count: 3 } }
lease:
  - update: { metadata: { finalizers: [plain] }, spec: { preferredHolder: a } }
    result: { spec: { preferredHolder: null } }
priorityclass:
  - update: { description: other }
    result: { metadata: { generation: 1 } }
  - update: { value: 1 }
    causes:
      - value Forbidden
  - create: { metadata: { name: system-node-critical } }
    causes:
      - metadata.name Forbidden
runtimeclass:
  - create: { overhead: { podFixed: { cpu: '-1' } } }
    causes:
      - overhead.limits[cpu] Invalid
