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
import { HEAD, jsonPatch, patch, plan, withFlags } from './test-support';

const OWN = { authority: '/own/ca.crt', auditLog: '/own/audit.log' };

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
    'service-account-lookup=false': /service-account-lookup=false, which decides/,
    'runtime-config=batch/v1=false': /batch\/v1=false/,
    'admission-control-config-files=/a': /Did you mean "admission-control-config-file"/,
    'anonymous-auth=no': /expected bool/,
  };
  const planOf = (text: string) =>
    withFlags({ [text.replace(/=.*/, '')]: text.replace(/^.*?=/, '') });
  for (const [text, message] of Object.entries(errors)) t.throws(() => planOf(text), { message });
  for (const text of ['audit-log-maxage=3', 'tls-cipher-suites=a', 'cloud-provider=external'])
    t.match(planOf(text).warnings, [/flag .* has no effect/], text);
  for (const text of ['allow-privileged=true', 'service-account-lookup=True'])
    t.strictSame(planOf(text).warnings, []);
  t.match(planOf('encryption-provider-config-automatic-reload=true').warnings, [/read once/]);
  for (const terms of ['api/all=false,api/ga=true', 'api/ga=true,api/all=false'])
    t.strictSame(planOf(`runtime-config=${terms}`).warnings, []);
  for (const last of ['api/ga=false', 'batch/v1=false'])
    t.throws(() => planOf(`runtime-config=api/all=false,api/ga=true,${last}`), /which decides/);
  t.strictSame(plan({ runtimeConfig: { 'api/alpha': false, 'a.io/v1beta1': false } }).warnings, []);
  t.match(plan({ runtimeConfig: { 'api/all': true } }).warnings, [/api\/all=true has no effect/]);
  t.throws(() => plan({ runtimeConfig: { 'api/all': false } }), /api\/all=false/);
  t.end();
});

t.test('a flag that only a patch for another version sets is an error', (t) => {
  const of = (version: string, extraArgs: object) =>
    patch({ apiVersion: `kubeadm.k8s.io/${version}`, apiServer: { extraArgs } });
  const old = of('v1beta3', { 'admission-control-config-file': '/a' });
  const current = of('v1beta4', [{ name: 'admission-control-config-file', value: '/b' }]);
  const other = of('v1beta4', [{ name: 'anonymous-auth', value: 'false' }]);
  const fileOf = (image: string, ...kubeadmConfigPatches: string[]) =>
    plan({ nodes: [{ image }], kubeadmConfigPatches }).server.admissionControlConfigFile;
  const message = /not get admission-control-config-file: .*--kubernetes-version 1.35/;
  t.throws(() => fileOf('', old), { message });
  t.throws(() => fileOf('', old, other), { message });
  t.throws(() => fileOf('node:v1.35.0', current), /--kubernetes-version 1.36/);
  t.equal(fileOf('node:v1.35.0', old), '/a');
  t.equal(fileOf('node:v1.35.0', old, current), '/a');
  t.equal(fileOf('', old, current), '/b');
  t.equal(fileOf('', of('v1beta2', { v: 4 })), undefined);

  const flags = { 'anonymous-auth': 'false' };
  for (const [path, value] of Object.entries({
    '/apiServer': { extraArgs: flags },
    '/apiServer/extraArgs': flags,
    '/apiServer/extraArgs/anonymous-auth': 'false',
    '/apiServer/extraArgs/-': { name: 'anonymous-auth', value: 'false' },
  })) {
    const kubeadmConfigPatchesJSON6902 = [jsonPatch('v1beta3', { op: 'add', path, value })];
    t.throws(() => plan({ kubeadmConfigPatchesJSON6902 }), /not get anonymous-auth/, path);
    const both = { kubeadmConfigPatchesJSON6902, kubeadmConfigPatches: [other] };
    t.equal(plan(both).server.anonymousAuth, false, path);
  }
  t.end();
});

t.test("the front proxy has all files or none, and keeps kubeadm's allowed name", (t) => {
  const authority = { 'requestheader-client-ca-file': '/etc/kubernetes/pki/ca.crt' };
  const client = { 'proxy-client-cert-file': '/a.crt', 'proxy-client-key-file': '/a.key' };
  t.throws(() => withFlags(authority), /own proxy-client-cert-file and proxy-client-key-file/);
  t.throws(() => withFlags(client), /own requestheader-client-ca-file/);
  const namesOf = (files: object, names?: string) =>
    withFlags({ ...files, 'requestheader-allowed-names': names }).server.requestheaderAllowedNames;
  const all = { ...authority, ...client };
  t.strictSame(
    [undefined, 'front-proxy-client', 'a,b', ''].map((names) => namesOf(all, names)),
    [['front-proxy-client'], ['front-proxy-client'], ['a', 'b'], []],
  );
  const ofKubeadm = { 'requestheader-client-ca-file': '/etc/kubernetes/pki/front-proxy-ca.crt' };
  t.strictSame(namesOf(ofKubeadm, 'front-proxy-client,a'), ['front-proxy-client', 'a']);
  t.end();
});

t.test('a gate that keelson cannot set is an error if it decides about requests', (t) => {
  const nodes = [{ image: 'kindest/node:v1.35.0' }];
  const planOf = (name: string, isOn: boolean) => plan({ nodes, featureGates: { [name]: isOn } });
  for (const [name, isOn] of Object.entries({
    MutatingAdmissionPolicy: true,
    ConstrainedImpersonation: true,
    CrossNamespaceVolumeDataSource: true,
    InPlacePodVerticalScaling: false,
    EvictionRequestAPI: true,
  })) {
    const message = new RegExp(`${name}=${String(isOn)} decides`);
    t.throws(() => planOf(name, isOn), { message });
    t.doesNotThrow(() => planOf(name, !isOn), name);
  }
  t.throws(() => withFlags({ 'feature-gates': 'AllAlpha=true' }), /AllAlpha=true decides/);
  for (const [name, isOn] of Object.entries({
    KubeletInUserNamespace: true,
    EventedPLEG: true,
    NodeSwap: false,
    CSIVolumeHealth: true,
    APIServerTracing: true,
    EphemeralContainers: true,
  }))
    t.match(planOf(name, isOn).warnings, [`${name} has no effect`], name);
  const featureGates = { AllAlpha: false };
  const text = JSON.stringify({ ...HEAD, featureGates: { AllAlpha: true } });
  t.strictSame(planCluster(text, { featureGates }).server.featureGates, featureGates);
  t.end();
});

t.test('a patch of feature-gates replaces featureGates, unless it appends a flag', (t) => {
  const usual = { nodes: [{ image: 'node:v1.36.0' }], featureGates: { WatchList: false } };
  const patched = (value: string) =>
    plan({
      ...usual,
      kubeadmConfigPatches: [patch({ apiServer: { extraArgs: { 'feature-gates': value } } })],
    });
  t.strictSame(plan(usual).server.featureGates, { WatchList: false });
  const value = 'ShardedListAndWatch=true';
  t.strictSame(patched(value).server.featureGates, { ShardedListAndWatch: true });
  t.match(patched(value).warnings, [/WatchList has no effect: a patch replaces/]);
  t.strictSame(patched('').server.featureGates, {});
  t.strictSame(patched('WatchList=false').warnings, []);
  const path = '/apiServer/extraArgs/-';
  const append = jsonPatch('v1beta4', { op: 'add', path, value: { name: 'feature-gates', value } });
  t.strictSame(plan({ ...usual, kubeadmConfigPatchesJSON6902: [append] }).server.featureGates, {
    WatchList: false,
    ShardedListAndWatch: true,
  });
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
          kubeadmConfigPatchesJSON6902: [jsonPatch('v1beta4', ...operations)],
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
  const locate = (flags: object) =>
    locateFiles(planOf(flags), { ...OWN, apiFiles: join(folder, 'copies') });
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
