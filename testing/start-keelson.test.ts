/** Starting and stopping: options, manifests, users, `fetch`, and what is left behind. */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import t from 'tap';
import { objectsAt } from '../apiserver/machinery/fields';
import { builtPath } from '../base/node/package-info';
import { findKubectl, run } from '../cluster-test/launch/kubectl';
import { startKeelson, type Keelson } from './index';
import {
  CONFIG_MAPS,
  NAMESPACES,
  namesIn,
  send,
  serveReviews,
  statusOf,
  validatingWebhook,
  widget,
  widgetCrd,
  WIDGETS,
} from './test-support';

const CONFIG_MAP = 'apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: a\n';
const POD =
  'apiVersion: v1\nkind: Pod\nmetadata: {name: p, namespace: team}\nspec:\n  containers:\n  - name: c\n    image: i\n';
const team = { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'team' } };

let k: Keelson;
t.before(async () => (k = await startKeelson()));
t.teardown(() => k.stop());

t.test('kubectl works as any user while the test blocks', async (t) => {
  const user = { name: '#dev "ü": x', groups: ['team', 'a,b'] };
  const dev = await k.addUser(user);
  t.equal(readFileSync(dev.kubeconfigPath, 'utf8'), dev.kubeconfig);
  const args = ['--kubeconfig', dev.kubeconfigPath, 'auth', 'whoami', '-o', 'json'];
  t.has(JSON.parse(execFileSync(findKubectl(), args, { encoding: 'utf8' })), {
    status: { userInfo: { username: user.name, groups: [...user.groups, 'system:authenticated'] } },
  });
  t.equal(await statusOf(dev, CONFIG_MAPS), 403);
});

t.test('fetch takes bodies, headers and a signal', async (t) => {
  const headers = new Headers({ 'Content-Type': 'application/yaml' });
  const created = await k.fetch(CONFIG_MAPS, {
    method: 'post',
    headers,
    body: Buffer.from(CONFIG_MAP),
  });
  t.type(created, Response);
  t.strictSame([created.status, created.headers.get('content-type')], [201, 'application/json']);
  const patched = await k.fetch(`${k.url}${CONFIG_MAPS}/a`, {
    method: 'PATCH',
    body: '{"data":{"a":"ü"}}',
  });
  t.has(await patched.json(), { data: { a: 'ü' } });

  const controller = new AbortController();
  const { signal } = controller;
  const endless = (await k.fetch(`${CONFIG_MAPS}?watch=1`, { signal })).text();
  controller.abort();
  await t.rejects(endless, { name: 'AbortError' });
  await t.rejects(k.fetch('/version', { signal }), { name: 'AbortError' });
  await t.rejects(k.fetch(CONFIG_MAPS, { body: {} }), /set the method/);
  await t.rejects(k.fetch(k.url.replace('https', 'http')), /expected a path on https/);
});

t.test('manifests are installed in dependency order, with local webhooks', async (t) => {
  const service = (path: string) => ({ service: { namespace: 'system', name: 'webhook', path } });
  const crd = widgetCrd();
  const versions = [...crd.spec.versions, { ...crd.spec.versions[0], name: 'v2', storage: false }];
  const webhook = { clientConfig: service('/convert'), conversionReviewVersions: ['v1'] };
  const spec = { ...crd.spec, versions, conversion: { strategy: 'Webhook', webhook } };
  const folder = t.testdir({
    'pod.yaml': POD,
    crd: { 'crd.json': JSON.stringify({ ...crd, spec }) },
  });
  const labelled = { ...team, metadata: { name: 'default', labels: { a: 'b' } } };
  await using own = await startKeelson({
    manifests: [
      validatingWebhook('widgets', service('/validate')),
      widget('seed'),
      pathToFileURL(folder),
      team,
      labelled,
    ],
    webhooks: true,
  });
  t.equal(readFileSync(join(own.webhooks.certDir, 'tls.key'), 'utf8'), own.webhooks.key);
  const stop = await serveReviews(own.webhooks, (request, path) => {
    if (path.startsWith('/validate')) return { allowed: false, status: { message: 'too small' } };
    const apiVersion = request['desiredAPIVersion'];
    const convertedObjects = objectsAt(request, 'objects').map((each) => ({ ...each, apiVersion }));
    return { convertedObjects, result: { status: 'Success' } };
  });
  t.teardown(stop);
  await own.reset();
  t.strictSame(await namesIn(own, WIDGETS.replace('v1', 'v2')), ['seed']);
  t.strictSame(await namesIn(own, `${NAMESPACES}/team/pods`), ['p']);
  t.has(await send(own, 'GET', `${NAMESPACES}/default`), labelled);
  await t.rejects(send(own, 'POST', WIDGETS, widget('x')), /denied the request: too small/);
});

t.test('options select controllers and admission plugins', async (t) => {
  const lines: string[] = [];
  await using own = await startKeelson({
    manifests: [
      t.testdir({ 'pod.yaml': POD }),
      team,
      widgetCrd(),
      validatingWebhook('widgets', { service: { namespace: 'a', name: 'b' } }),
    ],
    controllers: false,
    disableAdmissionPlugins: ['ServiceAccount'],
    log: (line) => lines.push(line),
  });
  await send(own, 'DELETE', `${NAMESPACES}/team`);
  t.strictSame(await namesIn(own, `${NAMESPACES}/team/pods`), ['p']);
  const fail = () => t.rejects(send(own, 'POST', WIDGETS, widget('x')), /^500/);
  await Promise.all([fail(), fail(), fail()]);
  await own.reset();
  await Promise.all([fail(), fail()]);
  await own.stop();
  t.match(lines.join('\n'), /cause=.*widgets.*count=2.*cause=.*widgets.*count=1/s);
});

t.test('the Kubernetes version can be chosen, but not as a number', async (t) => {
  const older = await startKeelson({ kubernetesVersion: 'v1.33.x' });
  t.teardown(() => older.stop());
  t.has(await (await older.fetch('/version')).json(), { gitVersion: 'v1.33.0+keelson' });
  t.has(await (await k.fetch('/version')).json(), { minor: '38' });
  await t.rejects(startKeelson({ kubernetesVersion: 1.3 as never }), /must be a non-empty string/);
  await t.rejects(startKeelson({ kubernetesVersion: '1.30' }), /"1.30"; the known ones are 1.32, /);
  await t.rejects(startKeelson({ featureGates: { Warp: true } }), /feature gate Warp is not one/);
  await t.rejects(startKeelson({ featureGates: { A: 'false' as never } }), /object of booleans/);
});

t.test('a bad option is named', async (t) => {
  const cases: [unknown, RegExp][] = [
    ['config/crd', /expected an object of options/],
    [{ manifest: [] }, /unknown option "manifest". Did you mean "manifests"\? Available: /],
    [{ manifests: 'config' }, /"manifests" must be an array/],
    [{ webhooks: { port: '1' } }, /"port" must be a port number, but is '1'/],
    [{ controllers: ['gc'] }, /Controller "gc" is unknown/],
    [{ disableAdmissionPlugins: ['Nope'] }, /"Nope"/],
    [{ admissionControlConfigFile: 'none.yaml' }, /admission configuration none.yaml: ENOENT/],
    [{ port: Number(new URL(k.url).port) }, /already in use/],
  ];
  for (const [options, message] of cases) await t.rejects(startKeelson(options as never), message);
  await t.rejects(k.addUser({ groups: [] } as never), /"name" must be a non-empty string/);
});

t.test('a rejected manifest is reported with its file, line and field', async (t) => {
  const crd = widgetCrd();
  const clash = {
    ...crd,
    metadata: { name: 'gadgets.example.com' },
    spec: { ...crd.spec, names: { plural: 'gadgets', kind: 'Widget' } },
  };
  const cases: [string, RegExp][] = [
    [
      `${CONFIG_MAP}---\n${POD}    imagee: x\n`,
      /0.yaml:13: .*unknown field "spec.containers\[0\].imagee"/,
    ],
    [
      `${POD}    ports:\n    - containerPort: 70000\n`,
      /1.yaml:9: .*ports\[0\].containerPort: Invalid/,
    ],
    [`${POD}    tty: 5\n`, /2.yaml:8: .*spec.containers.tty/],
    [`${CONFIG_MAP}  namespace: absent\n`, /3.yaml:5: namespaces "absent" not found/],
    [CONFIG_MAP.replace('ConfigMap', 'Gadget'), /4.yaml:2: no matches for kind "Gadget"/],
    [
      `${JSON.stringify(crd)}\n---\n${JSON.stringify(clash)}`,
      /5.yaml:3: the CRD .* not established: .*in use/,
    ],
  ];
  const folder = t.testdir(Object.fromEntries(cases.map(([text], i) => [`${i}.yaml`, text])));
  for (const [i, [, message]] of cases.entries()) {
    await t.rejects(startKeelson({ manifests: [team, join(folder, `${i}.yaml`)] }), message);
  }
});

t.test(
  'stop frees the port and the files, and later calls say so',
  { timeout: 25_000 },
  async (t) => {
    const own = await k.fork();
    const dev = await own.addUser({ name: 'dev' });
    const port = Number(new URL(own.url).port);
    // It sends no TLS handshake, for which the server would wait 32 s.
    const silent = connect(port, '127.0.0.1');
    const watching = (await own.fetch(`${NAMESPACES}?watch=1`)).text();
    await Promise.all([own.reset(), own.stop(), own.stop(), watching, once(silent, 'close')]);
    t.notOk(existsSync(own.kubeconfigPath) || existsSync(dev.kubeconfigPath));
    const calls: Promise<unknown>[] = [
      own.fetch('/'),
      dev.fetch('/'),
      own.reset(),
      own.snapshot(),
      own.fork(),
      own.addUser({ name: 'a' }),
    ];
    await Promise.all(calls.map((call) => t.rejects(call, /was called after stop\(\)/)));

    await t.rejects(startKeelson({ port, manifests: [widget('a')] }), /manifests\[0\]: no matches/);
    await using again = await startKeelson({ port });
    t.equal(again.url, own.url);
  },
);

t.test('an ES module without timers prints nothing, loads no addon, and exits', async (t) => {
  const program = `
    import { startKeelson } from '${pathToFileURL(builtPath('testing/index.ts')).href}';
    globalThis.setTimeout = globalThis.setInterval = globalThis.setImmediate = undefined;
    await startKeelson({ manifests: ['absent'] }).catch(() => {});
    const k = await startKeelson();
    await k.fetch('/api/v1/pods?watch=1');
    await k.reset();
    const { sharedObjects } = process.report.getReport();
    await k.stop();
    const { workers } = process.report.getReport();
    process.exitCode = workers.length + sharedObjects.filter((path) => /\\.node$/.test(path)).length;`;
  const env = { TMPDIR: t.testdir() };
  const result = await run(process.execPath, ['--input-type=module', '-e', program], { env });
  t.strictSame(result, { stdout: '', stderr: '', exitCode: 0 });
  t.strictSame(readdirSync(env.TMPDIR), []);
});

t.test('a fork that is never stopped works, but does not keep the process alive', async (t) => {
  const program = `
    import { startKeelson } from '${pathToFileURL(builtPath('testing/index.ts')).href}';
    const k = await startKeelson();
    const other = await k.fork();
    await k.stop();
    await other.reset();
    await other.waitFor({ resource: 'namespaces' });
    process.stdout.write(await (await other.fetch('/readyz')).text());`;
  const env = { TMPDIR: t.testdir() };
  const result = await run(process.execPath, ['--input-type=module', '-e', program], { env });
  t.strictSame(result, { stdout: 'ok', stderr: '', exitCode: 0 });
  t.strictSame(readdirSync(env.TMPDIR), []);
});

t.test('manifests can be text', async (t) => {
  const k = await startKeelson({ manifests: [CONFIG_MAP] });
  t.teardown(() => k.stop());
  const response = await k.fetch(
    '/api/v1/namespaces/default/configmaps?fieldSelector=metadata.name!=kube-root-ca.crt',
  );
  t.match(await response.json(), { items: { length: 1 } });
});
