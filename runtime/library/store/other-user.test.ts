/** An administrator must leave a service's store usable, and other users must not reach it. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  appendFileSync,
  chownSync,
  lchownSync,
  linkSync,
  lstatSync,
  readdirSync,
  renameSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import t from 'tap';
import { copyToScratch } from '../../../base/files/durable';
import { keepOwner } from '../../../base/node/disk/keep-owner';
import { builtPath } from '../../../base/node/package-info';
import { AS_ROOT, relayAsStranger } from '../../../base/node/network/same-user/test-support';
import { nullLogger } from '../../../base/ports/logger';
import { createNetwork } from '../../raft-entry';
import { connectStore, openStore } from '../../store-entry';
import { freeMembers, memberOptions, warningLog } from './test-support';

const run = promisify(execFile);

const pathsIn = (directory: string): string[] => [
  directory,
  ...readdirSync(directory, { recursive: true }).map((name) => join(directory, String(name))),
];
const stampsIn = (directory: string): string[] =>
  pathsIn(directory).map((path) => `${path} ${lstatSync(path).ctimeMs}`);

t.test('keelson verify changes nothing, also after a crash', async (t) => {
  const root = t.testdir({ tmp: {} });
  const data = join(root, 'data');
  const temporary = join(root, 'tmp');
  const env = { ...process.env, TMPDIR: temporary };
  const verify = () =>
    run(process.execPath, [builtPath('bin/keelson.ts'), 'verify', data], { env });
  const store = await openStore({ directory: data });
  await store.put('key', 'value');
  t.match(await verify().catch((error: unknown) => error), {
    code: 1,
    stdout: /locked by.*process \d+/,
  });
  await store.close();
  // A crash can leave the lock file, a torn log and an unlisted table.
  writeFileSync(join(data, 'lock'), 'process 1\n');
  appendFileSync(
    pathsIn(data).find((path) => path.endsWith('.log'))!,
    'torn',
  );
  for (let n = 10; n < 30; n++)
    writeFileSync(join(data, `state/1/0000${n}.ldb`), 'x', { flag: 'a' });
  const before = stampsIn(data);
  t.match((await verify()).stdout, /ok, revision 2, 1 keys/);
  t.strictSame(stampsIn(data), before);
  t.notMatch(readdirSync(temporary).join(), 'keelson-state');
});

const keelson = async (...args: string[]) =>
  (await run(process.execPath, [builtPath('bin/keelson.ts'), ...args])).stdout;

t.test('commands take a shared or a closed directory', async (t) => {
  const root = t.testdir();
  const directory = join(root, 'data');
  const file = join(root, 'snapshot');
  const flag = `--data-dir=${directory}`;
  const store = await openStore({ directory, shared: true, logger: nullLogger });
  await store.put('key', 'open');
  t.equal(await keelson('kv', 'get', 'key', flag), 'open\n');
  await store.close();
  t.equal(await keelson('kv', 'put', 'key', 'closed', flag), 'revision 3\n');
  t.match(await keelson('status', flag), /local +leader[^]*Format of local: 5;/);
  t.match(await keelson('snapshot', 'save', file, flag), /revision 3, 1 keys/);
});

t.test("a read of a replica's directory replays the WAL in a private copy", async (t) => {
  const root = t.testdir({ tmp: {} });
  const directory = join(root, 'data');
  const temporary = join(root, 'tmp');
  const state = join(directory, 'state');
  const older = join(root, 'older');
  await (await openStore({ directory })).close();
  await copyToScratch(state, older);
  const store = await openStore({ directory });
  await store.put('key', 'x'.repeat(1_000_000));
  await store.close();
  for (const path of [state, join(directory, 'shared')]) rmSync(path, { recursive: true });
  renameSync(older, state);
  const before = stampsIn(directory);
  const args = [builtPath('bin/keelson.ts'), 'kv', 'get', 'key', `--data-dir=${directory}`];
  const child = spawn(process.execPath, args, { env: { ...process.env, TMPDIR: temporary } });
  const exited = once(child, 'exit');
  // The value fills the pipe, so the command cannot end.
  await once(child.stdout, 'readable');
  const copies = () => readdirSync(temporary).filter((name) => name.startsWith('keelson-state'));
  t.strictSame(
    copies().map((name) => lstatSync(join(temporary, name)).mode & 0o777),
    [0o700],
  );
  child.kill('SIGINT');
  t.match(await text(child.stdout), /^xxx/);
  await exited;
  t.strictSame(copies(), []);
  t.strictSame(stampsIn(directory), before);
});

const skip = process.geteuid?.() !== 0 && 'needs root';

t.test("root gives its files to the store's owner, but none behind a link", { skip }, async (t) => {
  const root = t.testdir({ system: { soft: '', hard: '' } });
  const data = join(root, 'data');
  const system = join(root, 'system');
  await (await openStore({ directory: data })).close();
  for (const path of pathsIn(data)) chownSync(path, 1234, 1234);
  const ofRoot = (directory: string) => pathsIn(directory).filter((at) => lstatSync(at).uid === 0);
  await (await openStore({ directory: data })).close();
  t.strictSame(ofRoot(data), []);
  const script = `require(process.argv[1]).openStore({ directory: process.argv[2] })
    .then((store) => store.put('a', 'b')).then(() => process.exit(0))`;
  await run(process.execPath, ['-e', script, builtPath('runtime/store-entry.ts'), data]);
  t.strictSame(ofRoot(data), [], 'also at an exit without close');
  symlinkSync(system, join(data, 'shared/soft'));
  linkSync(join(system, 'hard'), join(data, 'shared/hard'));
  await (await openStore({ directory: data })).close();
  t.equal(ofRoot(system).length, 3);
});

t.test('root keeps its older files, and those of a replaced directory', { skip }, async (t) => {
  const root = t.testdir({ service: {}, system: { data: { state: '' } } });
  const service = join(root, 'service');
  const system = join(root, 'system');
  const data = join(service, 'data');
  await (await openStore({ directory: data })).close();
  for (const path of pathsIn(data)) chownSync(path, 1234, 1234);
  const key = join(data, 'shared/root.key');
  writeFileSync(key, '');
  utimesSync(key, 0, 0);
  const store = await openStore({ directory: data });
  writeFileSync(join(data, '.env'), '');
  await store.close();
  t.equal(lstatSync(key).uid, 0);
  t.equal(lstatSync(join(data, '.env')).uid, 0, "and a project's new ones");

  const giveBack = keepOwner(data);
  renameSync(service, `${service}.old`);
  symlinkSync(system, service);
  giveBack();
  t.equal(lstatSync(join(system, 'data/state')).uid, 0);
});

t.test("root's commands leave no file in another user's directory", { skip }, async (t) => {
  const root = t.testdir();
  const directory = join(root, 'data');
  const file = join(root, 'snapshot');
  const flag = `--data-dir=${directory}`;
  const store = await openStore({ directory, shared: true });
  for (const path of pathsIn(directory)) chownSync(path, 1234, 1234);
  t.equal(await keelson('kv', 'put', 'key', 'value', flag), 'revision 2\n');
  await store.close();
  const before = stampsIn(directory);
  t.match(await keelson('snapshot', 'save', file, flag), /revision 2, 1 keys/);
  await t.rejects(keelson('kv', 'put', 'key', 'lost', flag), /closed and belongs to user 1234/);
  t.strictSame(stampsIn(directory), before);
  await using unshared = await openStore({ directory });
  await t.rejects(keelson('status', flag), /locked by process.*without "shared: true"/);
  t.equal(await unshared.currentRevision(), 2);
});

t.test("root's commands follow no user's link to root's files", { skip }, async (t) => {
  const root = t.testdir({ system: {} });
  const directory = join(root, 'data');
  const system = join(root, 'system');
  await (await openStore({ directory })).close();
  rmSync(join(directory, 'shared'), { recursive: true });
  symlinkSync(system, join(directory, 'shared'));
  for (const path of pathsIn(directory)) lchownSync(path, 1234, 1234);
  const before = stampsIn(system);
  await t.rejects(keelson('status', `--data-dir=${directory}`), /shared is a link/);
  t.strictSame(stampsIn(system), before);
});

/** Resolves with `open` if a link gets a frame, or else with why it ends. */
function dial(address: string, options = {}): Promise<string> {
  return new Promise((resolve) => {
    const link = createNetwork(options).dial(address, 'kv', {
      onFrame: () => link.close(1000, 'open'),
      onClose: ({ message }) => resolve(message),
    });
  });
}

t.test('a member admits another user only with insecurePlaintext', AS_ROOT, async (t) => {
  const { a: address = '' } = await freeMembers('a');
  const options = memberOptions(t.testdir(), 'a', { a: address });
  const relay = await relayAsStranger(t, address);
  const { lines, logger } = warningLog();
  const insecure = { insecurePlaintext: true };
  {
    await using store = await openStore({ ...options, logger });
    await using own = connectStore({ endpoints: [address], ...insecure });
    await own.put('key', 'value');
    t.match(await dial(relay, insecure), /only uid 0, not uid 4321: .*"insecurePlaintext"/);
    t.match(await dial(relay), /another user \(uid 4321\) listens there/);
    t.equal(await store.currentRevision(), 2);
    t.match(lines.join(), /refused a connection.*uid 4321/);
  }
  await using open = await openStore({ ...options, ...insecure, bootstrap: false });
  await open.ready();
  t.equal(await dial(relay, insecure), 'open');
});
