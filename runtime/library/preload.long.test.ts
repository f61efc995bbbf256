/** Every form starts under what services preload, and under the flags that they give Node.js. */
import { once } from 'node:events';
import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t from 'tap';
import { runToEnd, spawn } from '../../base/node/process/child-process';
import { builtPath, packageRoot } from '../../base/node/package-info';
import { reserveAddress } from '../../base/test-support/free-ports';
import { pollUntil } from '../../base/test-support/wait';

/** Like a tracing agent, it keeps more than the WAL's thread has. It notes where it runs. */
const AGENT = `
  globalThis.kept = Array.from({ length: 400000 }, (_, i) => ({ i, name: 'item ' + i }));
  const place = require('node:worker_threads').isMainThread ? 'main' : 'thread';
  require('node:fs').appendFileSync(__dirname + '/places', place + '\\n');`;

/** Root passes every check of a file's mode. */
const UNPRIVILEGED = 'if (process.geteuid() === 0) process.seteuid(65534);';

const root = t.testdir({ 'agent.cjs': AGENT, 'unprivileged.cjs': UNPRIVILEGED });
const KEELSON = builtPath('bin/keelson.ts');
let count = 0;
const newDirectory = () => join(root, `data-${count++}`);

/** Each gets `directory` and `address`, and prints what it has stored. */
const PROGRAMS = {
  openStore: `
    const store = await require('keelson/store').openStore({ directory, shared: true });
    await store.put('key', 'stored');
    console.log(String((await store.get('key')).keyValue.value));
    await store.close();`,
  startRaftNode: `
    const machine = { apply: (it) => it, snapshot: () => 0, restore() {} };
    const options = { id: 'a', members: { a: address }, directory, bootstrap: true };
    const node = await require('keelson/raft').startRaftNode({ ...options, ...machine });
    console.log(await node.propose('stored'));
    await node.stop();`,
  startKeelson: `
    const k = await require('keelson/testing').startKeelson();
    const object = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'stored' } };
    console.log((await k.apply(object)).metadata.name);
    await k.stop();`,
};

async function runProgram(body: string, env: NodeJS.ProcessEnv, directory = newDirectory()) {
  const code = `(async (directory, address) => {${body}})(...process.argv.slice(1))`;
  const args = ['-e', code, directory, await reserveAddress()];
  const options = { cwd: packageRoot(), env: { ...process.env, ...env }, timeoutMs: 60_000 };
  return runToEnd(process.execPath, args, options);
}

async function etcdFlags(directory: string): Promise<string[]> {
  const client = await reserveAddress();
  const peer = await reserveAddress();
  return [
    'etcd',
    `--data-dir=${directory}`,
    `--initial-cluster=default=http://${peer}`,
    ...['listen-client', 'advertise-client'].map((it) => `--${it}-urls=http://${client}`),
    ...['listen-peer', 'initial-advertise-peer'].map((it) => `--${it}-urls=http://${peer}`),
  ];
}

const upFlags = (directory: string) => [
  'up',
  `--data-dir=${directory}`,
  '--replicas=1',
  '--port=0',
];

/** Resolves with how a write to the running command has failed, if it has. */
async function writeTo(args: string[], directory: string, ready: RegExp, env: NodeJS.ProcessEnv) {
  const child = spawn(process.execPath, [KEELSON, ...args], { env: { ...process.env, ...env } });
  const closed = once(child, 'close');
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (it) => (output += String(it)));
  try {
    await pollUntil(() => ready.test(output) || child.exitCode !== null);
    if (child.exitCode !== null) return output;
    const put = [KEELSON, 'kv', 'put', 'key', 'stored', `--data-dir=${directory}`];
    return (await runToEnd(process.execPath, put)).complaint;
  } finally {
    child.kill();
    await closed;
  }
}

const SETTINGS = {
  'an agent': () => ({ NODE_OPTIONS: `--require ${join(root, 'agent.cjs')}` }),
  'ts-node': () => ({ NODE_OPTIONS: `--require ${require.resolve('ts-node/register')}` }),
  'a debugger, coverage and a heap limit': async () => ({
    NODE_OPTIONS: `--inspect=${await reserveAddress()} --max-old-space-size=128`,
    NODE_V8_COVERAGE: join(root, 'coverage'),
  }),
};

for (const [name, settingsOf] of Object.entries(SETTINGS)) {
  t.test(`under ${name}`, async (t) => {
    const env = await settingsOf();
    for (const [form, body] of Object.entries(PROGRAMS)) {
      t.same(await runProgram(body, env), { stdout: 'stored\n', complaint: undefined }, form);
    }
    const member = newDirectory();
    const cluster = newDirectory();
    t.equal(await writeTo(await etcdFlags(member), member, /serving clients/, env), undefined);
    t.equal(await writeTo(upFlags(cluster), cluster, /KUBECONFIG/, env), undefined);
    t.notMatch(readFileSync(join(cluster, 'logs/replica-1.log'), 'utf8'), /inspector/);
  });
}

t.test('the agent ran in each command and server, and in no thread', (t) => {
  t.equal(readFileSync(join(root, 'places'), 'utf8'), 'main\n'.repeat(7));
  t.end();
});

t.test("under Node's permission model, a form syncs or fails with the remedy", async (t) => {
  const files = '--permission --no-warnings --allow-fs-read=* --allow-fs-write=* --allow-addons';
  const env = { NODE_OPTIONS: `${files} --allow-net --allow-worker --allow-child-process` };
  for (const form of ['openStore', 'startKeelson'] as const) {
    t.same(await runProgram(PROGRAMS[form], env), { stdout: 'stored\n', complaint: undefined });
    const { complaint } = await runProgram(PROGRAMS[form], {
      NODE_OPTIONS: `${files} --allow-net`,
    });
    t.match(complaint, /keelson needs .*--allow-worker/, `${form} without a grant`);
  }
  // Releases of Node.js before 2026 allow a sync.
  const maySync = (await runProgram(`fs.fsyncSync(fs.openSync('.'))`, env)).complaint === undefined;
  const directory = newDirectory();
  const complaints = {
    startRaftNode: (await runProgram(PROGRAMS.startRaftNode, env, directory)).complaint,
    etcd: await writeTo(await etcdFlags(`${directory}e`), `${directory}e`, /serving clients/, env),
    up: await writeTo(upFlags(`${directory}u`), `${directory}u`, /KUBECONFIG/, env),
  };
  for (const [form, complaint] of Object.entries(complaints)) {
    t.match(
      complaint ?? 'none',
      maySync ? /^none$/ : /fsync .* Run this without --permission/,
      form,
    );
  }
  for (const suffix of ['', 'e', 'u']) t.equal(existsSync(directory + suffix), maySync);
});

t.test('a denied file is reported with the path, the user and the remedy', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'keelson-'));
  t.teardown(() => rmSync(folder, { recursive: true }));
  chmodSync(folder, 0o755);
  const denied = join(folder, 'denied');
  mkdirSync(denied, 0);
  const env = { NODE_OPTIONS: `--require ${join(root, 'unprivileged.cjs')}` };
  const expected = new RegExp(`EACCES.*This process runs as .*uid \\d+.*${denied}.*ch(own|mod)`);
  for (const form of ['openStore', 'startRaftNode'] as const) {
    t.match((await runProgram(PROGRAMS[form], env, denied)).complaint, expected, form);
  }
  for (const words of [['status'], ['kv', 'get', 'key'], ['up'], ['etcd']]) {
    const args = [KEELSON, ...words, `--data-dir=${denied}`];
    const { complaint } = await runToEnd(process.execPath, args, { env, timeoutMs: 60_000 });
    t.match(complaint, expected, words.join(' '));
  }
  chmodSync(denied, 0o700);
});
