/** Encryption at rest (K78, K81): stored bytes, key rotation and undecryptable values. */
import { createDecipheriv } from 'node:crypto';
import t from 'tap';
import { fromUtf8, utf8 } from '../base/encoding/bytes';
import { ciphers } from '../base/node';
import { nullLogger } from '../base/ports/logger';
import { ManualClock } from '../base/test-support/manual-clock';
import { Encryption, KeyRetirement, parseEncryptionConfig } from './storage';
import { startTestApi, TestApi } from './test-support/test-api';

const SECRETS = '/api/v1/namespaces/default/secrets';
const KEYS = { old: Buffer.alloc(32, 1), new: Buffer.alloc(16, 2) };

/** A configuration for secrets; `identity` or names of {@link KEYS}, the first one writes. */
function config(...forms: readonly (keyof typeof KEYS | 'identity')[]): string {
  const providers = forms.map((form) =>
    form === 'identity'
      ? { identity: {} }
      : { aesgcm: { keys: [{ name: form, secret: KEYS[form].toString('base64') }] } },
  );
  return JSON.stringify({
    apiVersion: 'apiserver.config.k8s.io/v1',
    kind: 'EncryptionConfiguration',
    resources: [{ resources: ['secrets'], providers }],
  });
}

async function storedValue(api: TestApi, key: string): Promise<Uint8Array> {
  return (await api.kv.get(utf8(key))).keyValue?.value ?? new Uint8Array();
}

const prefixOf = (value: Uint8Array): string => Buffer.from(value).toString('latin1').slice(0, 22);

t.test('values are stored in Kubernetes’ format, bound to their key (K78)', async (t) => {
  const encryption = new Encryption(ciphers, parseEncryptionConfig(config('old')));
  const api = await startTestApi(t, { encryption });
  const secret = { metadata: { name: 's' }, stringData: {}, data: { a: 'aGVsbG8=' } };
  t.equal((await api.post(SECRETS, secret)).status, 201);
  const key = '/registry/secrets/default/s';
  const value = await storedValue(api, key);
  const prefix = 'k8s:enc:aesgcm:v1:old:';
  t.equal(prefixOf(value), prefix);
  const sealed = value.subarray(prefix.length);
  const decipher = createDecipheriv('aes-256-gcm', KEYS.old, sealed.subarray(0, 12));
  decipher.setAAD(utf8(key)).setAuthTag(sealed.subarray(-16));
  const plain = Buffer.concat([decipher.update(sealed.subarray(12, -16)), decipher.final()]);
  t.match(JSON.parse(fromUtf8(plain)), { kind: 'Secret', data: { a: 'aGVsbG8=' } });
  for (const query of ['', '?resourceVersion=0']) {
    t.equal((await api.get(`${SECRETS}/s${query}`)).json.data['a'], 'aGVsbG8=');
  }
  await api.post('/api/v1/namespaces/default/configmaps', { metadata: { name: 'c' } });
  const other = await storedValue(api, '/registry/configmaps/default/c');
  t.match(fromUtf8(other), /^\{"kind":"ConfigMap"/, 'only what the file names is encrypted');

  await api.kv.commit([{ key: utf8('/registry/secrets/default/stolen'), value }]);
  t.equal((await api.get(`${SECRETS}/stolen`)).status, 500, 'a value moved to another key');
});

/** Stored by kube-apiserver 1.34.3 with `KEYS.old`. */
const FOREIGN_VALUES = [
  {
    provider: 'aescbc',
    resource: 'secrets',
    data: { a: 'aGVsbG8=' },
    stored:
      'azhzOmVuYzphZXNjYmM6djE6b2xkOlfilds9+ODf92cTY7qx/pW2NstMbgJyym6lsDPGUK2L4km4m1+f6u/nUmvs' +
      'NgjmwN6FYKg4iOtnL5Nkk2dqGaUCwmMhkEVyCsWhzsz1wZyVnMb9+8y2wiFtxNvTK2dJm7w7C6ORA2+swaaA61yO' +
      'wG6/pFYaLSNFFDJnQJGJaEPueSBySiyDQY7DB8EHKqiCQg==',
  },
  {
    provider: 'secretbox',
    resource: 'configmaps',
    data: { a: 'hello' },
    stored:
      'azhzOmVuYzpzZWNyZXRib3g6djE6b2xkOmkB2kH4YU8cgq7sjKdbfsUBAMqjS41H7kfzNDPg5ego2E63xoliIjZb' +
      '0iUfWablSI73gfPWudm9CHKdHegv3z2QlKOQmZ/v8Wt6bH/27ezgQk1/H8LJLXp10CzKaUrfRSpX6oLA0heuhJcz' +
      'fl95+gJ/TJd7KQDxHka2GdbvmI7oFrBiXiuR/Mjgn3gSx2R/0VY2VEyh',
  },
];

for (const { provider, resource, data, stored } of FOREIGN_VALUES) {
  t.test(`${provider} reads what kube-apiserver wrote, and writes the same format`, async (t) => {
    const text = config('old').replace('secrets', resource).replace('aesgcm', provider);
    const encryption = new Encryption(ciphers, parseEncryptionConfig(text));
    const api = await startTestApi(t, { encryption });
    const key = utf8(`/registry/${resource}/default/s`);
    const value = Buffer.from(stored, 'base64');
    await api.kv.commit([{ key, value }]);
    t.same((await api.get(`/api/v1/namespaces/default/${resource}/s`)).json.data, data);

    const transformer = encryption.transformerOf({ group: '', resource });
    const plain = transformer.fromStore(key, value).value;
    const written = transformer.toStore(key, plain);
    t.equal(written.length, value.length);
    t.same(transformer.fromStore(key, written).value, plain);
    t.notSame(transformer.toStore(key, plain), written, 'each write has a new nonce');
    const unreadable = /No configured encryption provider/;
    for (const end of [-1, 50, 38, 30]) {
      t.throws(() => transformer.fromStore(key, value.subarray(0, end)), unreadable, 'truncated');
    }
    encryption.use(parseEncryptionConfig(text.replace('AQEB', 'AgIC')));
    t.throws(() => transformer.fromStore(key, value), unreadable, 'wrong key');
  });
}

t.test('keys are rotated while the server runs, and an update re-encrypts (K78)', async (t) => {
  const encryption = new Encryption(ciphers, parseEncryptionConfig(config('identity')));
  const api = await startTestApi(t, { encryption });
  const key = '/registry/secrets/default/s';
  const { json } = await api.post(SECRETS, { metadata: { name: 's' } });
  t.match(fromUtf8(await storedValue(api, key)), /^\{"kind":"Secret"/);
  for (const [forms, expected] of [
    [['old', 'identity'], 'k8s:enc:aesgcm:v1:old:'],
    [['new', 'old'], 'k8s:enc:aesgcm:v1:new:'],
    [['identity', 'new'], '{"kind":"Secret","apiV'],
  ] as const) {
    const before = await storedValue(api, key);
    encryption.use(parseEncryptionConfig(config(...forms)));
    const read = await api.get(`${SECRETS}/s`);
    t.equal(read.status, 200, 'what is there is read');
    t.same(await storedValue(api, key), before, 'reading writes nothing');
    const replaced = await api.put(`${SECRETS}/s`, read.json);
    t.equal(prefixOf(await storedValue(api, key)), expected, `after ${forms.join()}`);
    const again = await api.put(`${SECRETS}/s`, replaced.json);
    const { resourceVersion } = replaced.json.metadata;
    t.equal(again.json.metadata.resourceVersion, resourceVersion, 'once');
  }
  t.equal(json.kind, 'Secret');
});

t.test('a value that cannot be decrypted fails with its key, and is reported (K81)', async (t) => {
  const encryption = new Encryption(ciphers, parseEncryptionConfig(config('old')));
  const api = await startTestApi(t, { encryption });
  await api.post(SECRETS, { metadata: { name: 's' } });
  encryption.use(parseEncryptionConfig(config('new', 'identity')));
  const message =
    'Internal error occurred: unable to decode the stored value of key /registry/secrets/default/s';
  t.equal((await api.get(`${SECRETS}/s`)).status, 200, 'who has read it once still knows it');
  const other = await startTestApi(t, { encryption, kv: api.kv });
  const failure = { code: 500, reason: 'InternalError', message };
  t.match((await other.get(`${SECRETS}/s`)).json, failure);
  t.match((await other.get(SECRETS)).json, { code: 500, message });
  t.match((await other.get('/readyz')).text, '[-]informer-sync failed');
  t.equal((await other.get('/api/v1/namespaces/default/configmaps')).status, 200);
  encryption.use(parseEncryptionConfig(config('new', 'old')));
  t.equal((await other.get(`${SECRETS}/s`)).status, 200, 'one object is read again at once');
  await other.until(async () => (await other.get('/readyz')).status === 200);
  const names = (await other.get(SECRETS)).json.items.map(({ metadata }) => metadata.name);
  t.same(names, ['s'], 'with the key back, all is as before');
});

t.test('undecodable objects fail a start before it writes, unless allowed (K81)', async (t) => {
  const all = config('old').replace('secrets', '*.*');
  const encryption = new Encryption(ciphers, parseEncryptionConfig(all));
  const source = new TestApi({ encryption });
  await source.server.start();
  const { kv, clock } = source;
  await source.close();
  const pod = JSON.stringify({ metadata: { name: 'p', namespace: 'default' } });
  await kv.commit([
    { key: utf8('/registry/pods/default/p'), value: utf8(pod) },
    { key: utf8('/registry/secrets/default/s'), value: utf8('not JSON') },
  ]);
  const revision = await kv.currentRevision();
  for (const [options, message] of [
    [{}, /\(namespaces: \d.*\.\.\.\), such as \/registry\/namespaces.* no provider is configured/],
    [{ encryption }, /\(pods: 1, secrets: 1\), such as \/registry\/pods\/default\/p/],
  ] as const) {
    const strict = new TestApi({ ...options, undecodable: 'reject' }, clock, kv);
    await t.rejects(strict.server.start(), message);
    await strict.close();
  }
  const api = new TestApi({ undecodable: 'allow' }, clock, kv);
  t.teardown(() => api.close());
  await api.server.start();
  t.equal((await api.get('/readyz')).status, 200);
  t.equal((await api.get('/api/v1/pods')).json.items.length, 1);
  t.equal((await api.get(SECRETS)).status, 500, 'a list never omits an object');
  t.equal(await kv.currentRevision(), revision, 'no encrypted default is overwritten');
});

t.test('keys are rotated on two servers in turn without failing requests (K78)', async (t) => {
  const open = async (options = {}): Promise<{ api: TestApi; encryption: Encryption }> => {
    const encryption = new Encryption(ciphers, parseEncryptionConfig(config('old')));
    return { api: await startTestApi(t, { encryption, ...options }), encryption };
  };
  const first = await open();
  const servers = [first, await open({ kv: first.api.kv })];
  for (const name of ['a', 'b', 'c']) await first.api.post(SECRETS, { metadata: { name } });
  const watches = await Promise.all(
    servers.map(({ api }) => api.watch(`${SECRETS}?watch=true&resourceVersion=0`)),
  );
  for (const { next } of watches) {
    for (const name of ['a', 'b', 'c']) t.match(await next(), { object: { metadata: { name } } });
  }
  let page = (await first.api.get(`${SECRETS}?limit=1`)).json;
  let turn = 0;
  const steps = [['old', 'new'], ['new', 'old'], ['new']] as const;
  for (const forms of steps) {
    // Before the old key is removed, rewrite everything that is encrypted with it.
    for (const name of forms.length === 1 ? ['b', 'c'] : []) {
      const url = `${SECRETS}/${name}`;
      t.equal((await first.api.put(url, (await first.api.get(url)).json)).status, 200);
      for (const { next } of watches) t.match(await next(), { type: 'MODIFIED' });
    }
    for (const { encryption } of servers) {
      encryption.use(parseEncryptionConfig(config(...forms)));
      for (const { api } of servers) {
        const data = { turn: btoa(String((turn += 1))) };
        t.equal((await api.patch(`${SECRETS}/a`, 'merge', { data })).status, 200);
        for (const { next } of watches)
          t.match(await next(), { type: 'MODIFIED', object: { data } });
        for (const { api } of servers) t.match((await api.get(`${SECRETS}/a`)).json, { data });
      }
    }
    if ('continue' in page.metadata) {
      page = (await first.api.get(`${SECRETS}?limit=1&continue=${page.metadata.continue}`)).json;
      t.equal(page.items.length, 1, 'a list goes on');
    }
  }
  t.equal(page.metadata.continue, undefined, 'to its end');
  for (const { api } of servers) t.equal((await api.get('/readyz')).status, 200);
});

t.test('an invalid configuration is rejected by field, without revealing its secrets', (t) => {
  const provider = (text: string): string =>
    'apiVersion: apiserver.config.k8s.io/v1\nkind: EncryptionConfiguration\n' +
    `resources: [{resources: [secrets], providers: [${text}]}]`;
  const at = 'resources[0].providers[0]';
  const table: readonly [text: string, message: string][] = [
    ['a: [', 'yaml: '],
    ['kind: EncryptionConfiguration', 'apiVersion: Required value'],
    ['apiVersion: v1\nkind: Secret', 'apiVersion: Unsupported value: "v1"'],
    [provider(''), 'resources[0].providers: Required value'],
    [provider('{aescbc: {keys: []}}'), `${at}.aescbc.keys: Required value`],
    [
      provider(`{secretbox: {keys: [{name: a, secret: ${KEYS.new.toString('base64')}}]}}`),
      `${at}.secretbox.keys[0].secret: Invalid value: "REDACTED": must be base64 of 32 bytes`,
    ],
    [
      provider('{identity: {aesgcm: {keys: []}}}'),
      `unknown field "${at}.identity.aesgcm": write "identity: {}", and give any other provider`,
    ],
    [
      provider('{identity: dG9v}'),
      `${at}.identity: Invalid value: "scalar": must be an empty map: write "identity: {}"`,
    ],
    [
      provider('{<<: {identity: {}}, identity: {}}'),
      'line 3: key "identity" already set in map: Kubernetes allows no key to override one',
    ],
    [provider('{identity: {}, identity: {}}'), `duplicate field "${at}.identity": remove one`],
    [provider('{kms: {name: k}}'), `${at}.kms: not supported by keelson`],
    [provider('{aesgmc: {}}'), `unknown field "${at}.aesgmc"`],
    [
      provider('{aesgcm: {keys: [{name: a, secret:dG9v}]}}'),
      `unknown field "${at}.aesgcm.keys[0].secret:…"`,
    ],
    [provider('{aesgcm: {keys: []}}'), `${at}.aesgcm.keys: Required value`],
    [
      provider('{aesgcm: {keys: {name: a, secret: dG9v}}}'),
      `${at}.aesgcm.keys: Invalid value: "map": must be a list`,
    ],
    [
      provider('{aesgcm: {keys: [{name: a, secret: dG9vIHNob3J0}]}}'),
      `${at}.aesgcm.keys[0].secret: Invalid value: "REDACTED": must be base64 of 16, 24, 32 bytes`,
    ],
  ];
  for (const [text, message] of table) {
    t.throws(() => parseEncryptionConfig(text), {
      message: new RegExp(`^${RegExp.escape(message)}`),
    });
  }
  t.end();
});

t.test('a value that is not an object is reported, and a missing key is fatal (K81)', async (t) => {
  const encryption = new Encryption(ciphers, parseEncryptionConfig(config('old')));
  const { kv, clock } = await startTestApi(t, { encryption });
  const keys = ['/registry/namespaces/kube-public', '/registry/secrets/default/a b'];
  await kv.commit(keys.map((key) => ({ key: utf8(key), value: utf8('garbage') })));
  const open = (options = {}) => {
    const warnings: unknown[] = [];
    const logger = { ...nullLogger, warn: (_: string, fields: unknown) => warnings.push(fields) };
    const api = new TestApi({ undecodable: 'report', logger, ...options }, clock, kv);
    t.teardown(() => api.close());
    return { api, warnings };
  };
  const { api, warnings } = open({ encryption });
  await api.server.start();
  t.equal((await api.get(SECRETS)).status, 500);
  t.equal((await api.get('/api/v1/namespaces/kube-system/secrets')).status, 200);
  const commands = warnings.flatMap((fields) => (fields as { remove?: string }).remove ?? []);
  t.match(commands.sort(), [`keelson kv delete '${keys[1]}' `, `keelson kv delete ${keys[0]} `]);
  t.equal(commands.length, 2, 'each once');
  t.match(await api.get('/readyz?verbose'), { status: 200, text: '[!]stored-objects warning' });
  t.match(await api.get('/readyz/stored-objects'), { status: 500, text: keys[1] });
  t.match((await api.get('/metrics')).text, /^keelson_undecodable_objects 2$/m);
  await open({ encryption, withoutCache: true }).api.server.start();

  t.equal((await api.post(SECRETS, { metadata: { name: 'sealed' } })).status, 201);
  await t.rejects(open().api.server.start(), /\(secrets: 1\), such as \S+sealed/);
  const isStatus = (path: string, status: number) =>
    api.until(async () => (await api.get(path)).status === status);
  await kv.commit([{ key: utf8('/registry/secrets/default/z'), value: utf8('k8s:enc:other') }]);
  await isStatus('/readyz', 500);
  for (const key of [...keys, '/registry/secrets/default/z']) {
    await kv.optimisticDelete(utf8(key), (await kv.get(utf8(key))).keyValue!.modRevision);
  }
  await isStatus('/readyz/stored-objects', 200);
});

t.test('an object with invalid fields is logged once, with their paths', async (t) => {
  const warnings: unknown[] = [];
  const logger = { ...nullLogger, warn: (_: string, fields: unknown) => warnings.push(fields) };
  const api = await startTestApi(t, { logger, withoutCache: true });
  const pod = (name: string, container: object) => {
    const spec = { hostNetwork: false, containers: [{ name: 'c', args: [], ...container }] };
    const metadata = { name, namespace: 'default' };
    const value = utf8(JSON.stringify({ kind: 'Pod', apiVersion: 'v1', metadata, spec }));
    return { key: utf8(`/registry/pods/default/${name}`), value };
  };
  await api.kv.commit([
    pod('respelled', { resources: { limits: { cpu: '0.5', memory: '0Mi' } } }),
    pod('invalid', { tty: 'yes', resources: { limits: { memory: '1GB' } } }),
  ]);
  t.equal((await api.get('/api/v1/namespaces/default/pods/respelled')).status, 200);
  for (let i = 0; i < 2; i++) t.equal((await api.get('/api/v1/pods')).status, 500);
  const fields = 'spec.containers[0].tty, spec.containers[0].resources.limits.memory';
  t.match(warnings, [{ key: '/registry/pods/default/invalid', reason: fields }]);
  t.equal(warnings.filter((each) => 'key' in (each as object)).length, 1);
});

for (const [first, then] of [
  ['old', 'new'],
  ['identity', 'new'],
  ['old', 'identity'],
] as const) {
  t.test(
    `"${first}" still reads after "${then}" replaced it, until nothing needs it`,
    async (t) => {
      const rules = parseEncryptionConfig(config(first));
      const encryption = new Encryption(ciphers, rules);
      const api = await startTestApi(t, { encryption });
      const errors: string[] = [];
      const logger = { ...nullLogger, error: (message: string) => errors.push(message) };
      const clock = new ManualClock();
      const { signal } = new AbortController();
      const retirement = new KeyRetirement(encryption, rules, {
        kv: api.kv,
        clock,
        logger,
        signal,
      });
      const search = () => {
        clock.advance(5_000);
        return api.until(() => Promise.resolve(clock.pending > 0));
      };
      await api.post(SECRETS, { metadata: { name: 'missed' } });
      const key = '/registry/secrets/default/missed';
      const before = await storedValue(api, key);
      const replaced = retirement.replace(parseEncryptionConfig(config(then)));
      // These fill the first page of the search.
      for (let i = 0; i < 100; i++) await api.post(SECRETS, { metadata: { name: `a${i}` } });
      await search();
      await search();
      t.match(errors, [`${key} needs an encryption key or provider that was removed`]);
      t.equal(errors.length, 1);
      t.equal((await api.get('/readyz/stored-objects')).status, 500);
      t.equal((await api.get('/readyz')).status, 200);
      t.match((await api.get('/keelson/v1/undecodable')).json, { keyWarning: errors[0] });
      t.equal((await api.patch(`${SECRETS}/missed`, 'merge', {})).status, 200);
      clock.advance(5_000);
      await replaced;
      t.equal((await api.get('/readyz/stored-objects')).status, 200);
      const transformer = encryption.transformerOf({ group: '', resource: 'secrets' });
      t.throws(() => transformer.fromStore(utf8(key), before), 'the key is forgotten');
    },
  );
}
