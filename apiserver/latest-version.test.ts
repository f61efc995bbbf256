/** The latest version: its own kinds, and its servers beside or after those of earlier ones. */
import { webcrypto } from 'node:crypto';
import 'reflect-metadata';
import * as x509 from '@peculiar/x509';
import t from 'tap';
import { fromUtf8, utf8 } from '../base/encoding/bytes';
import type { Revision } from '../store';
import type { AdmissionPlugin } from './admission';
import { versionKey } from './cluster-version';
import { versionWithSpec, widgetDefinition } from './crd/schema/test-support/definitions';
import { gateProblem, LATEST_KUBERNETES_VERSION, parseKubernetesVersion } from './features';
import { forbidden } from './machinery/status';
import { formatTime } from './machinery/time';
import { as, grant, startGuarded } from './test-support/guarded-api';
import { MASTER, startTestApi, TestApi } from './test-support/test-api';

const kubernetesVersion = LATEST_KUBERNETES_VERSION;
const CERTIFICATES = '/apis/certificates.k8s.io/v1';
const CRDS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const MIGRATIONS = '/apis/storagemigration.k8s.io/v1/storageversionmigrations';
const MINUTE_MS = 60_000;

t.test('versions and gates are read as people paste them', (t) => {
  const forms =
    'v1.34.3+k3s1 v1.34.0+keelson 1.34.1-gke.1080 v1.34.2-eks-113cf36 V1.34 1.34+ 1.34.*';
  for (const text of forms.split(' ')) t.equal(parseKubernetesVersion(text), '1.34', text);
  t.equal(parseKubernetesVersion('latest'), '1.38');
  for (const text of ['1.33-1.34', '1.340', 'v1.31.0+k3s1', '1.34.3+', ''])
    t.throws(() => parseKubernetesVersion(text), /the known ones are/, text);
  t.equal(gateProblem('SidecarContainers', true, '1.32'), undefined);
  t.equal(gateProblem('MutatingAdmissionPolicy', true, '1.36'), undefined);
  t.equal(gateProblem('APIServerIdentity', false, '1.36'), undefined, 'keelson lacks it');
  t.match(gateProblem('MutatingAdmissionPolicy', true, '1.35'), 'only as false');
  t.match(gateProblem('AtomicFIFO', true, '1.35'), 'does not exist');
  t.match(gateProblem('', true, '1.36'), 'is not one');
  t.end();
});

for (const olderVersion of ['1.35', '1.36']) {
  t.test(`${olderVersion} yields to the latest version, and keeps its fields`, async (t) => {
    const older = await startTestApi(t, { kubernetesVersion: olderVersion });
    const drivers = '/apis/storage.k8s.io/v1/csidrivers';
    await older.post(drivers, { metadata: { name: 'd' }, spec: {} });
    const newer = new TestApi({ kubernetesVersion }, older.clock, older.kv);
    t.teardown(() => newer.close());
    await newer.server.start();
    const { json } = await newer.patch(`${drivers}/d`, 'merge', {
      metadata: { labels: { a: 'b' } },
    });
    t.strictSame(
      [json.spec['preventPodSchedulingIfMissing'], json.metadata.generation],
      [false, undefined],
      'a new default is no change of the spec',
    );

    const status = { nodeInfo: { runningInUserNamespace: true } };
    await newer.post('/api/v1/nodes', { metadata: { name: 'n' }, status });
    const isKeptBy = async (bootID: string): Promise<boolean> => {
      await older.put('/api/v1/nodes/n/status', {
        metadata: { name: 'n' },
        status: { nodeInfo: { bootID } },
      });
      const { text } = await newer.get('/api/v1/nodes/n');
      return text.includes(bootID) && text.includes('"runningInUserNamespace":true');
    };
    t.ok(await isKeptBy('first'), 'before it knows of the move');
    await older.kv.optimisticPut(versionKey(), utf8(kubernetesVersion), 0 as Revision);
    await older.until(async () => (await older.get('/readyz/kubernetes-version')).status === 500);
    t.ok(await isKeptBy('second'));
    t.notMatch((await older.get('/api/v1/nodes')).text, '"runningInUserNamespace"');

    const pod = '/api/v1/namespaces/default/pods/p';
    const containers = [{ name: 'c', image: 'i', livenessProbe: { httpGet: { port: 1 } } }];
    const manifest = {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: 'p' },
      spec: { containers },
    };
    await older.apply(pod, 'a', manifest);
    for (const api of [newer, older, newer]) {
      const writes = [
        await api.apply(pod, 'a', manifest),
        await api.put(pod, (await api.get(pod)).json),
      ];
      t.same(
        writes.map(({ json }) => json.metadata.generation),
        [1, 1],
        'nor of a Pod',
      );
    }
    t.match((await newer.get(pod)).text, '"protocol":"HTTP1"');

    for (const path of ['/apis', '/openapi/v2', '/openapi/v3/apis/storagemigration.k8s.io/v1']) {
      const responses = [await older.get(path), await newer.get(path)];
      t.same(
        responses.map(({ text }) => text.includes('"storagemigration.k8s.io"')),
        [false, true],
        path,
      );
    }
  });
}

t.test('a StorageVersionMigration rewrites every object, or fails', async (t) => {
  const controllers = ['definition-names', 'storage-migration'] as const;
  let denied = 'w50';
  const admissionPlugins = (): AdmissionPlugin[] => [
    {
      name: 'Deny',
      validate: ({ resource, name, oldObject }) =>
        oldObject && name === denied
          ? Promise.reject(forbidden(resource, name, 'no'))
          : Promise.resolve(),
    },
  ];
  const api = await startTestApi(t, { kubernetesVersion, controllers, admissionPlugins });
  const storedAs = (stored: string) =>
    widgetDefinition(
      ['v1', 'v2'].map((name) => ({
        ...versionWithSpec({ type: 'object' }),
        name,
        storage: name === stored,
      })),
    );
  const create = (name: string) =>
    api.post('/apis/example.com/v1/namespaces/default/widgets', {
      apiVersion: 'example.com/v1',
      kind: 'Widget',
      metadata: { name },
      spec: {},
    });
  const migrate = (resource: string) =>
    api.post(MIGRATIONS, {
      metadata: { name: resource },
      spec: { resource: { group: 'example.com', resource } },
    });
  const reaches = (name: string, type: string) =>
    api.until(async () =>
      (await api.get(`${MIGRATIONS}/${name}`)).text.includes(`"type":"${type}"`),
    );
  await api.post(CRDS, storedAs('v1'));
  await api.until(async () => (await create('first')).status === 201);
  for (let i = 10; i < 80; i++) await create(`w${i}`);
  await api.patch(`${CRDS}/widgets.example.com`, 'merge', storedAs('v2'));
  await migrate('widgets');
  await reaches('widgets', 'Failed');
  t.match((await api.get(`${CRDS}/widgets.example.com`)).text, '"storedVersions":["v1","v2"]');
  denied = '';
  const key = utf8('/registry/example.com/widgets/default/w79');
  const { value, modRevision } = (await api.kv.get(key)).keyValue!;
  const managed = /("managedFields".*"example.com\/)v1/;
  t.match(fromUtf8(value), managed, 'this object gets a manager of a removed version');
  await api.kv.optimisticPut(key, utf8(fromUtf8(value).replace(managed, '$1v0')), modRevision);
  await api.delete(`${MIGRATIONS}/widgets`);
  await migrate('widgets');
  await reaches('widgets', 'Succeeded');
  for (const name of ['first', 'w79']) {
    const { keyValue } = await api.kv.get(utf8(`/registry/example.com/widgets/default/${name}`));
    t.match(fromUtf8(keyValue!.value), /^\{"kind":"Widget","apiVersion":"example.com\/v2"/, name);
  }
  t.match((await api.get(`${CRDS}/widgets.example.com`)).text, '"storedVersions":["v2"]');
  await migrate('gadgets');
  api.clock.advance(2 * MINUTE_MS);
  await reaches('gadgets', 'Failed');
});

t.test('only a signer issues and attests, and its certificate must fit the request', async (t) => {
  const api = await startGuarded(t, { kubernetesVersion });
  const signingAlgorithm = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
  const newKeys = () => webcrypto.subtle.generateKey(signingAlgorithm, true, ['sign', 'verify']);
  const own = await newKeys();
  const stub = await x509.Pkcs10CertificateRequestGenerator.create(
    { keys: own, signingAlgorithm },
    webcrypto,
  );
  const at = (minutes: number): string => formatTime(api.clock.wallMs() + minutes * MINUTE_MS);
  const issued = async (from: number, to: number, keys = own) => {
    const extensions = [new x509.BasicConstraintsExtension(true)];
    const validity = { notBefore: new Date(at(from)), notAfter: new Date(at(to)) };
    const certificate = await x509.X509CertificateGenerator.createSelfSigned(
      { name: 'CN=a', keys, signingAlgorithm, extensions, ...validity },
      webcrypto,
    );
    const conditions = [{ type: 'Issued', status: 'True', reason: 'R', lastTransitionTime: at(0) }];
    return {
      conditions,
      certificateChain: certificate.toString(),
      notBefore: at(from),
      beginRefreshAt: at(30),
      notAfter: at(to),
    };
  };
  const requests = `${CERTIFICATES}/namespaces/default/podcertificaterequests`;
  const signerName = 'example.com/s';
  const names = { podName: 'p', serviceAccountName: 'a', nodeName: 'n' };
  const uids = { podUID: '1', serviceAccountUID: '2', nodeUID: '3' };
  const spec = { signerName, ...names, ...uids, stubPKCS10Request: stub.toString('base64') };
  const { json } = await as(api, MASTER, ['POST', requests], {
    body: { metadata: { name: 'r' }, spec },
  });
  const sign = (status: object, user = MASTER) =>
    as(api, user, ['PUT', `${requests}/r/status`], { body: { ...json, status } });
  const resources = ['podcertificaterequests/status', 'clustertrustbundles'];
  await grant(api, 'jane', { rules: [{ apiGroups: ['*'], resources, verbs: ['*'] }] });
  const valid = await issued(0, 60);
  t.match((await sign(valid, 'jane')).text, 'is not permitted to');
  t.match((await sign(await issued(0, 60, await newKeys()))).text, 'requested public key');
  t.match((await sign(await issued(-6, 60))).text, 'within 5 minutes');
  t.match((await sign(await issued(0, 59))).text, '1 hour');
  t.match((await sign({ ...valid, beginRefreshAt: at(51) })).text, 'status.beginRefreshAt');
  t.equal((await sign(valid)).status, 200);

  const body = {
    metadata: { name: 'example.com:s:a' },
    spec: { signerName, trustBundle: valid.certificateChain },
  };
  const attest = (user: string) =>
    as(api, user, ['POST', `${CERTIFICATES}/clustertrustbundles`], { body });
  t.match((await attest('jane')).json, { code: 403, message: 'not permitted to attest' });
  t.equal((await attest(MASTER)).status, 201);
});
