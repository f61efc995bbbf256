/** Objects as the documentation of Kubernetes shows them, by resource. For tests. */
import type { JsonObject } from '../../../../machinery/object';
import { certificates } from './valid-certificates';
import { cronTabs } from './valid-definition';
import { network } from './valid-networking';

const labels = { app: 'nginx' };
const container = { name: 'nginx', image: 'nginx:1.14.2', ports: [{ containerPort: 80 }] };
const template = { metadata: { labels }, spec: { containers: [container] } };
const selector = { matchLabels: labels };
const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '8Gi' } } };
const batch = {
  spec: { containers: [{ name: 'pi', image: 'perl:5.34.0' }], restartPolicy: 'Never' },
};
const webhook = {
  name: 'pod-policy.example.com',
  rules: [{ apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] }],
  clientConfig: { service: { namespace: 'example', name: 'example-service' } },
  admissionReviewVersions: ['v1'],
  sideEffects: 'None',
};
const constraints = { resourceRules: webhook.rules };
const request = Buffer.from('-----BEGIN CERTIFICATE REQUEST-----\n').toString('base64');

const pods: readonly JsonObject[] = [
  { spec: { containers: [{ name: 'c', image: 'busybox' }] } },
  {
    spec: {
      serviceAccountName: 'default',
      initContainers: [
        { name: 'init', image: 'busybox', command: ['sh', '-c', 'true'] },
        {
          name: 'proxy',
          image: 'envoy',
          restartPolicy: 'Always',
          readinessProbe: { tcpSocket: { port: 'http' } },
        },
      ],
      containers: [
        {
          name: 'app',
          image: 'registry.k8s.io/goproxy:0.1',
          env: [
            { name: 'PLAIN', value: 'x' },
            { name: 'NODE', valueFrom: { fieldRef: { fieldPath: 'spec.nodeName' } } },
            { name: 'LABEL', valueFrom: { fieldRef: { fieldPath: "metadata.labels['app']" } } },
            { name: 'CPU', valueFrom: { resourceFieldRef: { resource: 'limits.cpu' } } },
            { name: 'KEY', valueFrom: { secretKeyRef: { name: 's', key: 'password' } } },
          ],
          envFrom: [{ prefix: 'P_', configMapRef: { name: 'c' } }],
          livenessProbe: { httpGet: { port: 8080, httpHeaders: [{ name: 'X-A', value: 'b' }] } },
          startupProbe: { exec: { command: ['true'] } },
          readinessProbe: { grpc: { port: 2379 } },
          lifecycle: { preStop: { sleep: { seconds: 5 } } },
          resources: {
            requests: { cpu: '250m', memory: '64Mi', 'example.com/dongle': 1 },
            limits: { cpu: '500m', memory: '128Mi', 'example.com/dongle': 1 },
          },
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } },
          volumeMounts: [
            { name: 'config', mountPath: '/etc/config' },
            { name: 'data', mountPath: '/data', subPath: 'a/b' },
            { name: 'all', mountPath: '/all', readOnly: true },
          ],
        },
      ],
      volumes: [
        { name: 'config', configMap: { name: 'c', items: [{ key: 'k', path: 'p/q' }] } },
        { name: 'data', persistentVolumeClaim: { claimName: 'd' } },
        {
          name: 'all',
          projected: {
            sources: [
              { serviceAccountToken: { path: 'token' } },
              {
                downwardAPI: { items: [{ path: 'l', fieldRef: { fieldPath: 'metadata.labels' } }] },
              },
            ],
          },
        },
        { name: 'scratch' },
        { name: 'host', hostPath: { path: '/var/log', type: 'Directory' } },
        { name: 'own', ephemeral: { volumeClaimTemplate: { spec: claim } } },
      ],
      affinity: {
        nodeAffinity: {
          requiredDuringSchedulingIgnoredDuringExecution: {
            nodeSelectorTerms: [
              { matchExpressions: [{ key: 'zone', operator: 'In', values: ['a'] }] },
            ],
          },
        },
        podAntiAffinity: {
          preferredDuringSchedulingIgnoredDuringExecution: [
            {
              weight: 100,
              podAffinityTerm: { labelSelector: selector, topologyKey: 'kubernetes.io/hostname' },
            },
          ],
        },
      },
      tolerations: [
        { operator: 'Exists' },
        { key: 'a', effect: 'NoExecute', tolerationSeconds: 300, value: 'b' },
      ],
      topologySpreadConstraints: [
        { maxSkew: 1, topologyKey: 'zone', whenUnsatisfiable: 'DoNotSchedule' },
      ],
      dnsPolicy: 'None',
      dnsConfig: { nameservers: ['192.0.2.1'], searches: ['ns1.svc.cluster-domain.example'] },
      hostAliases: [{ ip: '127.0.0.1', hostnames: ['foo.local'] }],
      securityContext: {
        runAsUser: 1000,
        fsGroup: 2000,
        seccompProfile: { type: 'RuntimeDefault' },
        sysctls: [{ name: 'kernel.shm_rmid_forced', value: '0' }],
      },
    },
  },
  { spec: { hostNetwork: true, containers: [container], nodeName: 'node-1' } },
];

const workloads: Readonly<Record<string, readonly JsonObject[]>> = {
  controllerrevisions: [{ revision: 1, data: { spec: {} } }],
  cronjobs: [
    { spec: { schedule: '* * * * *', jobTemplate: { spec: { template: batch } } } },
    {
      spec: {
        schedule: '*/15 9-17 1,15 JAN-DEC mon',
        timeZone: 'America/Argentina/Buenos_Aires',
        jobTemplate: { spec: { template: batch } },
      },
    },
    { spec: { schedule: '@hourly', jobTemplate: { spec: { template: batch } } } },
  ],
  daemonsets: [{ spec: { selector, template } }],
  deployments: [
    { spec: { replicas: 3, selector, template } },
    { spec: { selector, template, strategy: { type: 'Recreate' } } },
    {
      spec: { selector, template, strategy: { rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } } },
    },
  ],
  jobs: [
    { spec: { template: batch, backoffLimit: 4 } },
    { spec: { template: batch, completions: 5, parallelism: 3, completionMode: 'Indexed' } },
    {
      spec: {
        template: batch,
        podFailurePolicy: {
          rules: [
            { action: 'FailJob', onExitCodes: { operator: 'In', values: [42] } },
            { action: 'Ignore', onPodConditions: [{ type: 'DisruptionTarget' }] },
          ],
        },
      },
    },
  ],
  pods,
  podtemplates: [{ template }],
  replicasets: [{ spec: { replicas: 3, selector, template } }],
  replicationcontrollers: [
    { spec: { replicas: 3, selector: labels, template } },
    { spec: { template } },
  ],
  statefulsets: [
    {
      spec: {
        selector,
        serviceName: 'nginx',
        template: {
          metadata: { labels },
          spec: {
            containers: [{ ...container, volumeMounts: [{ name: 'www', mountPath: '/www' }] }],
          },
        },
        volumeClaimTemplates: [{ metadata: { name: 'www' }, spec: claim }],
      },
    },
  ],
};

const stores: Readonly<Record<string, readonly JsonObject[]>> = {
  configmaps: [{ data: { 'game.properties': 'a=b' }, binaryData: { b: 'AAAA' } }, {}],
  csidrivers: [{ spec: { attachRequired: false, volumeLifecycleModes: ['Ephemeral'] } }],
  csinodes: [
    { spec: { drivers: [{ name: 'd.example.com', nodeID: 'n', topologyKeys: ['a/b'] }] } },
  ],
  csistoragecapacities: [{ storageClassName: 'fast', capacity: '1Gi', nodeTopology: selector }],
  persistentvolumeclaims: [{ spec: { ...claim, storageClassName: 'slow', selector } }],
  persistentvolumes: [
    {
      spec: {
        capacity: { storage: '5Gi' },
        accessModes: ['ReadWriteOnce'],
        nfs: { path: '/tmp', server: '172.17.0.2' },
      },
    },
  ],
  secrets: [
    { data: { password: 'eA==' } },
    { type: 'kubernetes.io/tls', data: { 'tls.crt': 'eA==', 'tls.key': 'eA==' } },
    { type: 'kubernetes.io/basic-auth', stringData: { username: 'admin' } },
    { type: 'kubernetes.io/dockerconfigjson', stringData: { '.dockerconfigjson': '{"auths":{}}' } },
  ],
  storageclasses: [{ provisioner: 'kubernetes.io/no-provisioner' }],
  volumeattachments: [
    { spec: { attacher: 'd.example.com', nodeName: 'n', source: { persistentVolumeName: 'v' } } },
  ],
  volumeattributesclasses: [{ driverName: 'd.example.com', parameters: { iops: '4000' } }],
};

/** By resource; one with an `apiVersion` is meant for that version alone. */
export const validObjects: Readonly<Record<string, readonly JsonObject[]>> = {
  ...workloads,
  ...network,
  ...stores,
  apiservices: [
    {
      metadata: { name: 'v1.example.com' },
      spec: { group: 'example.com', version: 'v1', groupPriorityMinimum: 1, versionPriority: 1 },
    },
  ],
  ...certificates,
  certificatesigningrequests: [
    {
      spec: { request, signerName: 'kubernetes.io/kube-apiserver-client', usages: ['client auth'] },
    },
  ],
  clusterrolebindings: [
    {
      roleRef: { kind: 'ClusterRole', name: 'view', apiGroup: 'rbac.authorization.k8s.io' },
      subjects: [
        { kind: 'Group', name: 'managers' },
        { kind: 'ServiceAccount', name: 'default', namespace: 'kube-system' },
      ],
    },
  ],
  clusterroles: [{ rules: [{ nonResourceURLs: ['/healthz'], verbs: ['get'] }] }, { rules: [] }],
  customresourcedefinitions: [cronTabs],
  deviceclasses: [{ spec: {} }],
  events: [
    { apiVersion: 'v1', involvedObject: { kind: 'Pod', name: 'p', namespace: 'default' } },
    {
      apiVersion: 'events.k8s.io/v1',
      eventTime: '2026-01-01T00:00:00.000000Z',
      regarding: { kind: 'Pod', name: 'p', namespace: 'default' },
      reportingController: 'example.com/controller',
      reportingInstance: 'c-1',
      action: 'Binding',
      reason: 'Scheduled',
      type: 'Normal',
    },
  ],
  flowschemas: [{ spec: { priorityLevelConfiguration: { name: 'exempt' } } }],
  horizontalpodautoscalers: [
    {
      spec: {
        maxReplicas: 10,
        scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'a' },
      },
    },
  ],
  leases: [{ spec: { holderIdentity: 'a', leaseDurationSeconds: 40 } }],
  limitranges: [
    {
      spec: {
        limits: [
          { type: 'Container', default: { cpu: '500m' }, max: { cpu: 1 }, min: { cpu: '100m' } },
        ],
      },
    },
  ],
  devicetaintrules: [
    { spec: { deviceSelector: { pool: 'p' }, taint: { key: 'a', effect: 'NoSchedule' } } },
  ],
  mutatingadmissionpolicies: [
    {
      spec: {
        matchConstraints: constraints,
        reinvocationPolicy: 'Never',
        mutations: [
          {
            patchType: 'JSONPatch',
            jsonPatch: { expression: "[JSONPatch{op: 'remove', path: '/a'}]" },
          },
        ],
      },
    },
  ],
  mutatingadmissionpolicybindings: [{ spec: { policyName: 'p' } }],
  mutatingwebhookconfigurations: [{ webhooks: [webhook] }],
  namespaces: [{}],
  nodes: [{ spec: { taints: [{ key: 'a', effect: 'NoSchedule' }], podCIDRs: ['10.1.0.0/24'] } }],
  poddisruptionbudgets: [
    { spec: { minAvailable: 2, selector } },
    { spec: { maxUnavailable: '30%' } },
  ],
  priorityclasses: [{ value: 1000000, globalDefault: false }],
  prioritylevelconfigurations: [
    { spec: { type: 'Limited', limited: { limitResponse: { type: 'Reject' } } } },
  ],
  resourceclaims: [
    { spec: { devices: { requests: [{ name: 'r', exactly: { deviceClassName: 'd' } }] } } },
  ],
  resourceclaimtemplates: [{ spec: { spec: { devices: {} } } }],
  resourcequotas: [{ spec: { hard: { pods: '4', 'requests.cpu': '1', 'count/jobs.batch': 3 } } }],
  resourceslices: [
    {
      spec: {
        driver: 'd.example.com',
        nodeName: 'n',
        pool: { name: 'p', generation: 1, resourceSliceCount: 1 },
      },
    },
  ],
  rolebindings: [
    { roleRef: { kind: 'Role', name: 'pod-reader' }, subjects: [{ kind: 'User', name: 'jane' }] },
  ],
  roles: [{ rules: [{ apiGroups: [''], resources: ['pods'], verbs: ['get', 'watch', 'list'] }] }],
  runtimeclasses: [{ handler: 'myconfiguration', overhead: { podFixed: { memory: '120Mi' } } }],
  serviceaccounts: [{}],
  storageversionmigrations: [{ spec: { resource: { group: 'apps', resource: 'deployments' } } }],
  validatingadmissionpolicies: [
    { spec: { matchConstraints: constraints, validations: [{ expression: 'true' }] } },
  ],
  validatingadmissionpolicybindings: [{ spec: { policyName: 'p', validationActions: ['Deny'] } }],
  validatingwebhookconfigurations: [{ webhooks: [webhook] }],
};
