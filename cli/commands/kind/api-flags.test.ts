/** The flags and files that a kind configuration gives the API server. */
import { realpathSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { loadAdmissionConfig } from '../../../runtime/apiserver/admission-file';
import { checkApiFiles } from '../../../runtime/apiserver/check-options';
import { locateFiles } from '../../../testing/kind/api-files';
import { planCluster } from '../../../testing/kind/plan';
import { SETTING_FLAGS } from '../envtest/apiserver-options';
import { APISERVER_FLAGS } from '../envtest/flags/apiserver-flags';
import { withApiFlags } from './api-flags';

const HEAD = { kind: 'Cluster', apiVersion: 'kind.x-k8s.io/v1alpha4' };
const OWN = { authority: '/own/ca.crt', auditLog: '/own/audit.log' };

const plan = (config: object) =>
  withApiFlags(planCluster(JSON.stringify({ ...HEAD, ...config }), {}));
const patch = (fields: object) => JSON.stringify({ kind: 'ClusterConfiguration', ...fields });
const withFlags = (extraArgs: object, extraVolumes: object[] = [], extraMounts: object[] = []) =>
  plan({
    nodes: [
      { extraMounts, kubeadmConfigPatches: [patch({ apiServer: { extraArgs, extraVolumes } })] },
    ],
  });

t.test("flags become the server's options", (t) => {
  const { server, warnings } = withFlags({
    'anonymous-auth': false,
    'audit-log-maxsize': 7,
    'authorization-mode': 'Node,RBAC,Webhook',
    'authorization-webhook-cache-authorized-ttl': '0',
    'enable-admission-plugins': 'NodeRestriction, AlwaysPullImages',
    'client-ca-file': '/etc/kubernetes/pki/ca.crt',
    oidc_client_id: 'a',
    'oidc-groups-claim': '',
    profiling: false,
    'request-timeout': '2m',
    'service-cluster-ip-range': '10.1.0.0/16',
    'service-node-port-range': '80-32767',
    'token-auth-file': '/tokens',
    v: 4,
  });
  t.has(server, {
    anonymousAuth: false,
    auditLogMaxsize: 7,
    authorizationMode: 'RBAC,Webhook',
    authorizationWebhookCacheAuthorizedTtl: 0,
    oidcClientId: 'a',
    limits: { requestTimeoutMs: 120_000 },
    serviceClusterIpRange: '10.1.0.0/16',
    serviceNodePortRange: '80-32767',
    tokenFile: '/tokens',
  });
  t.strictSame([server.enableAdmissionPlugins, warnings], [['AlwaysPullImages'], []]);
  t.has(plan({}).server, { authorizationMode: 'RBAC', anonymousAuth: true });
  t.end();
});

t.test('no flag of kube-apiserver is dropped in silence', (t) => {
  const { honoured, rejected, ignored } = APISERVER_FLAGS;
  const values = { int: '7', duration: '7s', string: 'a', strings: 'a' };
  const usual = JSON.stringify(plan({}).server);
  const isSilent = (name: string, value: string): boolean => {
    try {
      const { server, warnings } = withFlags({ [name]: value });
      return warnings.length === 0 && JSON.stringify(server) === usual;
    } catch {
      return false;
    }
  };
  const silent = Object.entries({ ...honoured, ...rejected, ...ignored }).filter(([name, type]) =>
    (type === 'bool' ? ['true', 'false'] : [values[type]]).every((each) => isSilent(name, each)),
  );
  // A stable API is on anyway.
  t.strictSame(Object.keys(Object.fromEntries(silent)).sort(), [
    'enable-aggregator-routing',
    'runtime-config',
    'v',
  ]);
  t.ok(SETTING_FLAGS.includes('encryption-provider-config'));
  t.end();
});

t.test('a flag that keelson lacks is an error if it decides about requests', (t) => {
  const errors = {
    'allow-privileged=false': /allow-privileged=false, which decides/,
    'authorization-config=/a': /Use authorization-mode/,
    'authorization-mode=ABAC': /ABAC is not supported/,
    'client-ca-file=/a': /client-ca-file/,
    'runtime-config=batch/v1=false': /batch\/v1=false/,
    'admission-control-config-files=/a': /Did you mean "admission-control-config-file"/,
    'anonymous-auth=no': /expected bool/,
  };
  const planOf = (text: string) =>
    withFlags({ [text.replace(/=.*/, '')]: text.replace(/^.*?=/, '') });
  for (const [text, message] of Object.entries(errors)) t.throws(() => planOf(text), { message });
  for (const text of ['audit-log-maxage=3', 'tls-cipher-suites=a', 'cloud-provider=external'])
    t.match(planOf(text).warnings, [/flag .* has no effect/], text);
  t.strictSame(planOf('allow-privileged=true').warnings, []);
  t.strictSame(plan({ runtimeConfig: { 'api/alpha': false, 'a.io/v1beta1': false } }).warnings, []);
  t.match(plan({ runtimeConfig: { 'api/all': true } }).warnings, [/api\/all=true has no effect/]);
  t.throws(() => plan({ runtimeConfig: { 'api/all': false } }), /api\/all=false/);
  t.end();
});

t.test('JSON patches follow merge patches, and may repeat a flag', (t) => {
  const apiServer = {
    certSANs: ['a'],
    extraArgs: { 'service-account-issuer': 'a', 'oidc-client-id': 'a' },
  };
  const planOf = (...operations: object[]) =>
    withApiFlags(
      planCluster(
        JSON.stringify({
          ...HEAD,
          kubeadmConfigPatches: [
            patch({ apiServer, networking: { serviceSubnet: '10.2.0.0/16' } }),
            '{kind: KubeletConfiguration, maxPods: 9}',
          ],
          kubeadmConfigPatchesJSON6902: [
            {
              group: 'kubeadm.k8s.io',
              version: 'v1beta4',
              kind: 'ClusterConfiguration',
              patch: JSON.stringify(operations),
            },
          ],
        }),
        { kubernetesVersion: '1.36' },
      ),
    );
  const path = '/apiServer/extraArgs';
  const { server, warnings } = planOf(
    { op: 'add', path: '/apiServer/certSANs/-', value: 'b' },
    { op: 'add', path: `${path}/-`, value: { name: 'service-account-issuer', value: 'b' } },
    { op: 'add', path: `${path}/anonymous-auth`, value: 'false' },
    { op: 'remove', path: `${path}/oidc-client-id` },
    { op: 'add', path: '/etcd/local', value: { dataDir: '/tmp' } },
  );
  t.has(server, { tlsSan: ['a', 'b'], serviceAccountIssuers: ['a', 'b'], anonymousAuth: false });
  t.has(server, { serviceClusterIpRange: '10.2.0.0/16', nodePods: 9 });
  t.equal(server.oidcClientId, undefined);
  t.match(warnings.join(), /^the patch of ClusterConfiguration.etcd.local.dataDir has no effect$/);
  t.throws(() => planOf({ op: 'replace', path: `${path}/0/value`, value: 'a' }), /cannot apply/);
  t.end();
});

t.test('a path leads through the volumes and the mounts, also from within a file', (t) => {
  const plugins = [
    { name: 'PodSecurity', path: 'pods.yaml' },
    { name: 'PodNodeSelector', path: '/in/nodes.yaml' },
  ];
  const type = { apiVersion: 'apiserver.config.k8s.io/v1', kind: 'AdmissionConfiguration' };
  const folder = realpathSync(
    t.testdir({
      config: {
        'admission.yaml': JSON.stringify({ ...type, plugins }),
        'nodes.yaml': 'podNodeSelectorPluginConfig: {a: b=c}',
        hook: `{current-context: c, contexts: [{name: c, context: {cluster: c}}],
          clusters: [{name: c, cluster: {server: "https://127.0.0.1", certificate-authority: /ca}}]}`,
      },
      single: `{apiVersion: pod-security.admission.config.k8s.io/v1,
        kind: PodSecurityConfiguration, defaults: {enforce: baseline}}`,
      key: 'a key',
    }),
  );
  const mounts = [
    { hostPath: join(folder, 'config'), containerPath: '/etc/node' },
    { hostPath: join(folder, 'single'), containerPath: '/etc/node/pods.yaml' },
  ];
  const volumes = [
    { hostPath: '/etc/node', mountPath: '/in' },
    { hostPath: '/var/log/kubernetes', mountPath: '/logs' },
  ];
  const planOf = (flags: object) => withFlags(flags, volumes, mounts);
  const locate = (flags: object) => locateFiles(planOf(flags), OWN);
  const admission = {
    'admission-control-config-file': '/in/admission.yaml',
    'enable-admission-plugins': 'PodNodeSelector',
  };
  t.strictSame(planOf(admission).warnings, []);
  const config = loadAdmissionConfig(locate(admission));
  t.equal(config.PodSecurity?.defaults.enforce.level, 'baseline');
  t.equal(config.PodNodeSelector?.get('a')?.get('b'), 'c');
  const hook = locate({ 'authentication-token-webhook-config-file': '/in/hook' });
  t.throws(() => checkApiFiles(hook), /read the file \/ca: add it to apiServer.extraVolumes/);
  t.throws(() => locate({ 'audit-policy-file': '/logs/a' }), /add \/var\/log\/kubernetes\/a to/);
  t.throws(() => locate({ 'audit-policy-file': join(folder, 'single') }), /extraVolumes/);
  t.equal(locate({ 'oidc-ca-file': '/etc/kubernetes/pki/ca.crt' }).oidcCaFile, OWN.authority);
  t.strictSame(
    ['/in/a.log', '/logs/a.log', '/a.log', '-'].map(
      (path) => locate({ 'audit-log-path': path }).auditLogPath,
    ),
    [join(folder, 'config/a.log'), OWN.auditLog, OWN.auditLog, '-'],
  );

  const signing = { 'service-account-signing-key-file': '/etc/kubernetes/pki/sa.key' };
  t.equal(locate(signing).serviceAccounts.signingKey, undefined, 'kubeadm would generate it');
  mounts.push({ hostPath: join(folder, 'key'), containerPath: '/etc/kubernetes/pki/sa.key' });
  t.equal(locate({}).serviceAccounts.signingKey, 'a key');
  t.end();
});
