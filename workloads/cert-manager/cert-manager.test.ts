import { X509Certificate } from 'node:crypto';
import t from 'tap';
import { SECRETS } from '../../apiserver/controllers';
import { widgetDefinition } from '../../apiserver/crd/schema/test-support/definitions';
import { objectAt, objectsAt, textAt } from '../../apiserver/machinery/fields';
import type { JsonObject } from '../../apiserver/machinery/object';
import {
  ADMISSION_API,
  ruleFor,
  webhookSpec,
} from '../../apiserver/test-support/admission-webhooks';
import { certificateIssuer } from '../../base/node';
import { startSimulation } from '../test-support';
import { secretText } from './step';

const GROUP = '/apis/cert-manager.io/v1';
const HERE = `${GROUP}/namespaces/default`;
const CERTIFICATES = `${HERE}/certificates`;
const SECRET_PATH = '/api/v1/namespaces/default/secrets';

t.test('the stand-in for cert-manager', async (t) => {
  const { client, idle, warnings } = await startSimulation(t, {
    controllers: [],
    workloads: { certManager: certificateIssuer },
  });
  const send = async (method: string, path: string, body?: JsonObject) => {
    await client.send({ method, path, ...(body && { body }) });
    await idle();
  };
  const create = (path: string, kind: string, name: string, spec: JsonObject) =>
    send('POST', path, { apiVersion: 'cert-manager.io/v1', kind, metadata: { name }, spec });
  const addIssuer = (name: string, spec: JsonObject) =>
    create(`${HERE}/issuers`, 'Issuer', name, spec);
  const addCertificate = (name: string, spec: JsonObject = {}, path = CERTIFICATES) =>
    create(path, 'Certificate', name, {
      secretName: name,
      dnsNames: [`${name}.default.svc`],
      issuerRef: { name: 'self' },
      privateKey: { algorithm: 'ECDSA' },
      ...spec,
    });
  const ready = async (path: string) =>
    objectsAt(await client.find(path), 'status', 'conditions')[0];
  const file = async (name: string, key = 'tls.crt') =>
    secretText(await client.find(`${SECRET_PATH}/${name}`), key);
  const parsed = async (name: string, key?: string) => new X509Certificate(await file(name, key));

  await t.test('issues once the issuer exists, and again only when needed', async (t) => {
    await addCertificate('web', { privateKey: {}, secretTemplate: { labels: { a: 'b' } } });
    t.match(await ready(`${CERTIFICATES}/web`), {
      status: 'False',
      message: /"self" does not exist/,
    });
    await addIssuer('self', { selfSigned: {} });
    t.match(await ready(`${CERTIFICATES}/web`), { status: 'True', observedGeneration: 1 });
    const secret = await client.get(SECRETS, 'default/web');
    t.match(secret, { type: 'kubernetes.io/tls', metadata: { labels: { a: 'b' } } });
    t.match(await file('web', 'tls.key'), /BEGIN RSA PRIVATE KEY/);
    const first = await parsed('web');
    t.ok(first.verify((await parsed('web', 'ca.crt')).publicKey));
    t.equal(first.subjectAltName, 'DNS:web.default.svc');
    await send('PATCH', `${CERTIFICATES}/web`, { metadata: { labels: { c: 'd' } } });
    t.equal((await parsed('web')).serialNumber, first.serialNumber);
    const spec = { ipAddresses: ['10.0.0.1'], privateKey: { algorithm: 'Ed25519' } };
    await send('PATCH', `${CERTIFICATES}/web`, { spec });
    const second = await parsed('web');
    t.equal(second.checkIP('10.0.0.1'), '10.0.0.1');
    t.ok(second.verify(second.publicKey));
    await send('DELETE', `${SECRET_PATH}/web`);
    t.not((await parsed('web')).serialNumber, second.serialNumber);
  });

  await t.test('CA issuers build a chain', async (t) => {
    const issuerRef = { kind: 'ClusterIssuer', name: 'root' };
    await create(`${GROUP}/clusterissuers`, 'ClusterIssuer', 'root', {
      ca: { secretName: 'root' },
    });
    await create(`${GROUP}/clusterissuers`, 'ClusterIssuer', 'self', { selfSigned: {} });
    t.match(await ready(`${GROUP}/clusterissuers/root`), { reason: 'ErrGetKeyPair' });
    await addCertificate('middle', { isCA: true, commonName: 'middle', issuerRef });
    await addIssuer('middle', { ca: { secretName: 'middle' } });
    await addCertificate('leaf', { issuerRef: { name: 'middle' }, usages: ['server auth'] });
    const root = { isCA: true, issuerRef: { ...issuerRef, name: 'self' } };
    await addCertificate('root', root, `${GROUP}/namespaces/cert-manager/certificates`);
    t.match(await ready(`${GROUP}/clusterissuers/root`), { status: 'True' });
    const leaf = await parsed('leaf');
    const middle = await parsed('middle');
    t.ok(leaf.checkIssued(middle) && leaf.verify(middle.publicKey));
    t.ok(middle.verify((await parsed('leaf', 'ca.crt')).publicKey));
    t.ok((await file('leaf')).endsWith(await file('middle')));
    t.same(leaf.keyUsage, ['1.3.6.1.5.5.7.3.1']);
    await addCertificate('namesake', { issuerRef: { name: 'middle' }, commonName: 'middle' });
    const namesake = await parsed('namesake');
    t.ok(namesake.checkIssued(middle));
    t.ok(namesake.raw.includes(Buffer.from('0603551d23', 'hex')), "it names the CA's key");
  });

  await t.test(
    'tls.crt has every intermediate and no root, however the CA is stored',
    async (t) => {
      const middle = await file('middle');
      const root = await file('middle', 'ca.crt');
      const other = await file('web');
      const cases = [
        [middle + root, '', root],
        [middle + root, root, root],
        [middle, root + other, root],
        [middle, '', middle],
        [middle + other, '', ''],
      ] as const;
      for (const [index, [chain, ca, top]] of cases.entries()) {
        const name = `stored-${index}`;
        const stringData = {
          'tls.crt': chain,
          'ca.crt': ca,
          'tls.key': await file('middle', 'tls.key'),
        };
        await send('POST', SECRET_PATH, { metadata: { name: `${name}-ca` }, stringData });
        await addIssuer(name, { ca: { secretName: `${name}-ca` } });
        await addCertificate(name, { issuerRef: { name } });
        t.equal(await file(name, 'ca.crt'), top);
        if (top === '')
          t.match(await ready(`${CERTIFICATES}/${name}`), { message: /no single chain/ });
        else t.equal(await file(name), (await parsed(name)).toString() + middle);
      }
    },
  );

  await t.test('the Secret and the status describe the current certificate', async (t) => {
    const path = `${CERTIFICATES}/told`;
    const annotation = async (key: string) =>
      (await client.get(SECRETS, 'default/told'))?.metadata.annotations?.[`cert-manager.io/${key}`];
    const status = async () => {
      const fields = objectAt(await client.find(path), 'status');
      const hours = (field: string) =>
        (Date.parse(textAt(fields, field)) - Date.parse(textAt(fields, 'notBefore'))) / 3_600_000;
      return [fields['revision'], hours('renewalTime'), hours('notAfter')];
    };
    await addCertificate('told', {
      duration: '30h',
      subject: { organizations: ['a, b', 'c'] },
      dnsName: 'x',
    });
    t.notOk('dnsName' in objectAt(await client.find(path), 'spec'), 'a misspelt field is unknown');
    const keys = ['issuer-name', 'alt-names', 'common-name', 'email-sans', 'subject-organizations'];
    t.strictSame(await Promise.all(keys.map(annotation)), [
      'self',
      'told.default.svc',
      '',
      undefined,
      '"a, b",c',
    ]);
    t.same(await status(), [1, 20, 30]);
    await send('PATCH', path, { spec: { renewBeforePercentage: 10 } });
    t.same(await status(), [1, 27, 30]);
    await send('PATCH', path, {
      spec: { subject: null, renewBeforePercentage: null, renewBefore: '1d' },
    });
    await send('PATCH', path, { spec: { renewBefore: '1h' } });
    t.same(await status(), [2, 29, 30]);
    t.equal(await annotation('subject-organizations'), undefined);
  });

  await t.test(
    'certifies the whole subject and each purpose, and skips empty fields',
    async (t) => {
      await addCertificate('full', {
        subject: {
          organizationalUnits: ['db'],
          countries: ['DE'],
          organizations: ['o'],
          serialNumber: '7',
        },
        usages: ['digital signature', 'client auth', 'any'],
        ipAddresses: ['::ffff:1.2.3.4'],
        otherNames: [],
        literalSubject: '',
        keystores: { jks: { create: false, alias: 'a' } },
      });
      const { subject, keyUsage, subjectAltName } = await parsed('full');
      t.equal(subjectAltName, 'DNS:full.default.svc, IP Address:1.2.3.4');
      t.equal(subject, 'C=DE\nO=o\nOU=db\nserialNumber=7');
      t.same(keyUsage, ['1.3.6.1.5.5.7.3.2', '2.5.29.37.0']);
      await t.rejects(addCertificate('typo', { usages: ['server-auth'] }), /Unsupported value/);
    },
  );

  await t.test('keeps the certificate and the key for as long as it can', async (t) => {
    const change = (spec: JsonObject) => send('PATCH', `${CERTIFICATES}/kept`, { spec });
    await addCertificate('kept');
    const certificate = await file('kept');
    const key = await file('kept', 'tls.key');
    await change({
      secretTemplate: { labels: { chart: 'v2' } },
      duration: '2160h0m0s',
      renewBefore: '1h',
      issuerRef: { kind: 'Issuer' },
      privateKey: { rotationPolicy: 'Never' },
    });
    t.equal(await file('kept'), certificate);
    t.same((await client.get(SECRETS, 'default/kept'))?.metadata.labels, {
      chart: 'v2',
      'controller.cert-manager.io/fao': 'true',
    });
    t.match(await ready(`${CERTIFICATES}/kept`), { status: 'True', observedGeneration: 2 });
    await change({ dnsNames: ['other'] });
    t.equal((await parsed('kept')).subjectAltName, 'DNS:other');
    t.equal(await file('kept', 'tls.key'), key);
    await change({ privateKey: { size: 384 } });
    t.match(await ready(`${CERTIFICATES}/kept`), { reason: 'CannotRegenerateKey' });
    await send('PATCH', `${SECRET_PATH}/kept`, { immutable: true });
    await change({ privateKey: { rotationPolicy: 'Always' } });
    t.match(await ready(`${CERTIFICATES}/kept`), { status: 'False', reason: 'SecretRejected' });
  });

  await t.test('keeps a Secret to which 0.4.0 gave a common name', async (t) => {
    await addCertificate('old', { commonName: 'old' });
    const certificate = await file('old');
    await send('PATCH', `${SECRET_PATH}/old`, {
      metadata: { annotations: { 'keelson.dev/revision': null } },
    });
    await send('PATCH', `${CERTIFICATES}/old`, { spec: { commonName: null } });
    t.match(await ready(`${CERTIFICATES}/old`), { status: 'True', observedGeneration: 2 });
    t.equal(await file('old'), certificate);
  });

  await t.test('what it cannot do is not Ready, and says why', async (t) => {
    await addIssuer('acme', { acme: { server: 'https://acme.example.com' } });
    await addIssuer('no-ca', { ca: { secretName: 'web' } });
    t.match(await ready(`${HERE}/issuers/acme`), { status: 'False', reason: 'Unsupported' });
    const cases: [JsonObject, RegExp][] = [
      [{ issuerRef: { name: 'acme' } }, /only selfSigned and ca/],
      [{ issuerRef: { name: 'no-ca' } }, /holds no CA/],
      [{ issuerRef: { name: 'self', group: 'example.com' } }, /is unknown/],
      [{ issuerRef: { name: '../issuers/self' } }, /does not exist/],
      [{ secretName: 'web' }, /belongs to Certificate "web"/],
      [{ secretName: 'A/b' }, /spec.secretName/],
      [{ keystores: { jks: { create: true } } }, /does not support spec.keystores/],
      [{ dnsNames: [] }, /needs one of/],
      [{ ipAddresses: ['x'] }, /no IP address/],
      [{ duration: '90d' }, /spec.duration/],
      [{ renewBefore: '30d' }, /spec.renewBefore/],
      [{ duration: '24h', renewBefore: '24h' }, /spec.renewBefore/],
      [{ commonName: 'a'.repeat(65) }, /at most 64 bytes/],
      [{ dnsNames: ['bücher.example'] }, /must be ASCII/],
      [{ secretTemplate: { labels: { a: 'b c' } } }, /metadata.labels: Invalid value/],
      [{ privateKey: { size: 12 } }, /must be one of 2048/],
    ];
    for (const [index, [spec, message]] of cases.entries()) {
      await addCertificate(`bad-${index}`, spec);
      t.match(await ready(`${CERTIFICATES}/bad-${index}`), { status: 'False', message });
      t.equal(await file(`bad-${index}`), '');
    }
  });

  await t.test('injects the CA, and follows its changes', async (t) => {
    const annotations = { 'cert-manager.io/inject-ca-from': 'default/hook' };
    const service = { namespace: 'default', name: 'hook' };
    const clientConfig = { service };
    const webhooks = ['a', 'b'].map((n) =>
      webhookSpec(n, { clientConfig, rules: [ruleFor('none')] }),
    );
    const crd = widgetDefinition([{}]);
    const conversion = {
      strategy: 'Webhook',
      webhook: { clientConfig, conversionReviewVersions: ['v1'] },
    };
    const backend = {
      group: 'a.io',
      version: 'v1',
      groupPriorityMinimum: 1,
      versionPriority: 1,
      service,
    };
    const targets: [string, string, JsonObject][] = [
      [`${ADMISSION_API}/mutatingwebhookconfigurations`, 'm', { webhooks }],
      [`${ADMISSION_API}/validatingwebhookconfigurations`, 'v', { webhooks }],
      ['/apis/apiregistration.k8s.io/v1/apiservices', 'v1.a.io', { spec: backend }],
      [
        '/apis/apiextensions.k8s.io/v1/customresourcedefinitions',
        textAt(crd, 'metadata', 'name'),
        { spec: { ...objectAt(crd, 'spec'), conversion } },
      ],
    ];
    const direct = { 'cert-manager.io/inject-ca-from-secret': 'default/hook' };
    for (const [path, name, body] of targets) {
      const metadata = { name, annotations: name === 'v' ? direct : annotations };
      await send('POST', path, { ...body, metadata });
    }
    const counts = async () => {
      const bundle = `"caBundle":"${btoa(await file('hook', 'ca.crt'))}"`;
      const objects = await Promise.all(
        targets.map(([path, name]) => client.find(`${path}/${name}`)),
      );
      return objects.map((object) => JSON.stringify(object).split(bundle).length - 1);
    };
    await addCertificate('hook');
    t.same(await counts(), [2, 0, 1, 1], 'a Secret must allow direct injection');
    const secretTemplate = { annotations: { 'cert-manager.io/allow-direct-injection': 'true' } };
    await send('PATCH', `${CERTIFICATES}/hook`, { spec: { secretTemplate } });
    t.same(await counts(), [2, 2, 1, 1]);
  });

  await t.test('pauses while the real cert-manager has its Lease', async (t) => {
    const leases = '/apis/coordination.k8s.io/v1/namespaces/kube-system/leases';
    t.same(warnings, []);
    await send('POST', leases, { metadata: { name: 'cert-manager-controller' } });
    await addCertificate('late');
    t.equal(await file('late'), '');
    t.match(warnings, [/stand-in pauses/]);
    await send('DELETE', `${leases}/cert-manager-controller`);
    t.match(await ready(`${CERTIFICATES}/late`), { status: 'True' });
  });
});
