/** How the operator in `untidy-operator.ts` is installed. */
import { builtPath } from '../../../base/node/package-info';

/** The command that runs the operator with these habits. */
export function untidyOperator(...habits: string[]): string[] {
  const script = builtPath('testing/explore/test-support/untidy-operator.ts');
  return [process.execPath, script, ...habits];
}

/** The name of the operator's image. */
export const IMAGE = 'example.com/untidy';

/** The operator's webhook, which must admit each write of a Site. */
export const WEBHOOK = {
  apiVersion: 'admissionregistration.k8s.io/v1',
  kind: 'ValidatingWebhookConfiguration',
  metadata: {
    name: 'sites',
    annotations: { 'cert-manager.io/inject-ca-from': 'default/operator' },
  },
  webhooks: [
    {
      name: 'sites.example.com',
      admissionReviewVersions: ['v1'],
      sideEffects: 'None',
      clientConfig: { service: { namespace: 'default', name: 'operator', path: '/admit' } },
      rules: [{ apiGroups: ['*'], apiVersions: ['*'], operations: ['*'], resources: ['sites'] }],
    },
  ],
};

const metadata = { name: 'operator' };
const labels = { app: 'operator' };

const CONTAINER = {
  name: 'operator',
  image: IMAGE,
  env: Object.entries({
    ACCOUNT: '/var/run/secrets/kubernetes.io/serviceaccount',
    KEELSON_PORT: '18081',
    KEELSON_WEBHOOK_PORT: '19443',
    KEELSON_WEBHOOK_CERT_DIR: '/certs',
  }).map(([name, value]) => ({ name, value })),
  ports: [{ name: 'webhook', containerPort: 19_443 }],
  // Longer than the timeout of the start.
  readinessProbe: { httpGet: { port: 18_081 }, initialDelaySeconds: 300 },
  volumeMounts: [{ name: 'certs', mountPath: '/certs' }],
};

const POD = {
  serviceAccountName: 'operator',
  containers: [CONTAINER],
  volumes: [{ name: 'certs', secret: { secretName: 'operator' } }],
};

/** Two replicas, with the webhook and its certificate. */
export const OPERATOR_MANIFESTS = [
  WEBHOOK,
  { apiVersion: 'v1', kind: 'ServiceAccount', metadata },
  {
    apiVersion: 'rbac.authorization.k8s.io/v1',
    kind: 'ClusterRoleBinding',
    metadata,
    roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: 'cluster-admin' },
    subjects: [{ kind: 'ServiceAccount', namespace: 'default', name: 'operator' }],
  },
  { apiVersion: 'cert-manager.io/v1', kind: 'Issuer', metadata, spec: { selfSigned: {} } },
  {
    apiVersion: 'cert-manager.io/v1',
    kind: 'Certificate',
    metadata,
    spec: { issuerRef: metadata, secretName: 'operator', dnsNames: ['operator.default.svc'] },
  },
  {
    apiVersion: 'v1',
    kind: 'Service',
    metadata,
    spec: { selector: labels, ports: [{ port: 443, targetPort: 'webhook' }] },
  },
  {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata,
    spec: {
      replicas: 2,
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: POD },
    },
  },
];
