/** `--admission-control-config-file` has the effect that it has in kube-apiserver. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import type { JsonObject } from '../../../../apiserver/machinery/object';
import { SeededRandom } from '../../../../base/ports/random';
import { startEtcd } from '../../../launch/etcd-process';
import { prepareKubeApiserver } from '../../../launch/kube-apiserver';
import {
  observeKeelson,
  observeReference,
  type ObservedServer,
} from '../sequences/observed-server';
import { findReference } from '../servers/reference';
import { ADMISSION_FILES, admissionText, podSecurity } from './files';
import { HARDENING_FILE, HARDENING_PLUGINS, playHardening, type Send } from './hardening';

t.setTimeout(600_000);

const binary = findReference('1.34');
const { skip, command } = binary;

/** This plugin is configured last, so its missing file ends a start early. */
const LAST_PLUGIN = { name: 'AlwaysDeny', path: 'missing-last-configuration' };

t.test('kube-apiserver gives the recorded verdicts on files', { skip }, async (t) => {
  const etcd = await startEtcd('etcd');
  t.teardown(() => etcd.close());
  const server = await prepareKubeApiserver([{ name: 'admin', uid: '1', groups: [] }]);
  t.teardown(() => server.workspace.close());
  const { directory } = server.workspace;
  for (const [title, file] of Object.entries(ADMISSION_FILES)) {
    const plugins = [...file.plugins, LAST_PLUGIN];
    writeFileSync(join(directory, 'file'), admissionText({ ...file, plugins }));
    writeFileSync(join(directory, 'other.yaml'), JSON.stringify(file.other ?? {}));
    const flags = [
      `--etcd-servers=${etcd.url}`,
      '--admission-control-config-file=file',
      `--enable-admission-plugins=${[file.enabled ?? [], LAST_PLUGIN.name].flat().join()}`,
    ];
    const log = await new Promise<string>((onExit) => {
      server.start(flags, { command, onExit }).catch(() => undefined);
    });
    const isAccepted = log.includes(LAST_PLUGIN.path);
    t.equal(isAccepted, file.error === undefined || file.isIgnored === true, title, { log });
  }
});

const PREFIX = 'pod-security.kubernetes.io/';
const NAMESPACES = Array.from({ length: 40 }, (_, i) => `n${i}`);
const CONFIGURATION = podSecurity({
  defaults: {
    enforce: 'baseline',
    'enforce-version': 'v1.24',
    audit: 'restricted',
    warn: 'baseline',
  },
  exemptions: {
    namespaces: NAMESPACES.filter((_, i) => i % 3 === 0),
    usernames: ['request'],
    runtimeClasses: ['exempt'],
  },
});

interface Write {
  readonly user: string;
  readonly method: string;
  readonly path: string;
  readonly body: JsonObject;
}

/** Each namespace gets labels, Pods and templates, and then other labels. */
function* generateWrites(random: SeededRandom): Generator<Write> {
  const pick = <T>(...items: readonly T[]): T => items[random.below(items.length)] as T;
  const labels = (): JsonObject =>
    Object.fromEntries(
      ['enforce', 'audit', 'warn'].flatMap((mode) => [
        [PREFIX + mode, pick(undefined, undefined, 'privileged', 'baseline', 'restricted')],
        [`${PREFIX}${mode}-version`, pick(undefined, undefined, undefined, 'latest', 'v1.24')],
      ]),
    );
  const spec = (): JsonObject => ({
    hostNetwork: pick(true, false),
    runtimeClassName: pick(undefined, 'checked', 'exempt'),
    containers: [{ name: 'c', image: 'i' }],
  });
  const write = (method: string, path: string, body: JsonObject): Write => {
    return { user: pick('response', 'response', 'response', 'request'), method, path, body };
  };
  for (const name of ['checked', 'exempt']) {
    yield write('POST', '/apis/node.k8s.io/v1/runtimeclasses', {
      metadata: { name },
      handler: 'h',
    });
  }
  for (const name of NAMESPACES) {
    const path = `/api/v1/namespaces/${name}`;
    yield write('POST', '/api/v1/namespaces', { metadata: { name, labels: pick({}, labels()) } });
    for (const name of ['a', 'b', 'c']) {
      const metadata = { name };
      yield write('POST', `${path}/pods`, { metadata, spec: spec() });
      yield write('POST', `${path}/podtemplates`, { metadata, template: { spec: spec() } });
      yield write('PATCH', path, { metadata: { labels: labels() } });
    }
    yield write('PATCH', `${path}/pods/a`, { metadata: { labels: { a: 'b' } } });
    yield write('PATCH', `${path}/pods/b`, { spec: { containers: [{ name: 'c', image: 'j' }] } });
  }
}

/** What a client and the audit log see of Pod Security. */
async function outcomeOf(server: ObservedServer, write: Write, id: string): Promise<object> {
  const { user, method, path, body } = write;
  const headers = { authorization: `Bearer ${user}`, 'audit-id': id };
  const { code, warnings, text } = await server.send({
    method,
    path,
    headers,
    body: JSON.stringify(body),
  });
  const events = JSON.parse(await server.audit.take(id)) as { annotations?: object }[];
  const all = Object.entries(events.at(-1)?.annotations ?? {});
  const annotations = Object.fromEntries(all.filter(([key]) => key.startsWith(PREFIX)));
  const message = code === 403 && (JSON.parse(text) as { message: string }).message;
  return { code, message, warnings, annotations };
}

t.test('defaults and exemptions give the same verdicts and warnings', { skip }, async (t) => {
  const text = admissionText({ plugins: [{ name: 'PodSecurity', configuration: CONFIGURATION }] });
  const flags = [
    `--admission-control-config-file=${t.testdir({ file: text })}/file`,
    '--disable-admission-plugins=ServiceAccount',
  ];
  const keelson = await observeKeelson('1.34', 'memory', flags);
  t.teardown(() => keelson.close());
  const reference = await observeReference(binary, flags);
  t.teardown(() => reference.close());
  let seen = '';
  for (const [i, write] of [...generateWrites(new SeededRandom('test'))].entries()) {
    const theirs = await outcomeOf(reference, write, `id-${i}`);
    t.same(await outcomeOf(keelson, write, `id-${i}`), theirs, JSON.stringify(write));
    seen += JSON.stringify(theirs);
    // kube-apiserver's plugin reads labels from its cache.
    const name = /^\/api\/v1\/namespaces\/\w+$/.exec(write.path)?.[0];
    if (name !== undefined) await reference.connection.json(name);
  }
  for (const part of [
    ':"namespace"',
    ':"user"',
    ':"runtimeClass"',
    'be ignored',
    'existing pods',
  ]) {
    t.ok(seen.includes(part), `some outcome has ${part}`);
  }
});

t.test('kube-apiserver gives the recorded responses of hardened clusters', { skip }, async (t) => {
  const reference = await observeReference(binary, [
    `--admission-control-config-file=${t.testdir({ file: HARDENING_FILE })}/file`,
    `--enable-admission-plugins=${HARDENING_PLUGINS.join()}`,
    '--disable-admission-plugins=ServiceAccount',
  ]);
  t.teardown(() => reference.close());
  const send: Send = async (method, path, body) => {
    const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
    const request = { method, path, headers: { 'content-type': type }, body: JSON.stringify(body) };
    return JSON.parse((await reference.send(request)).text) as JsonObject;
  };
  for await (const [title, actual, expected] of playHardening(send)) t.has(actual, expected, title);
});
