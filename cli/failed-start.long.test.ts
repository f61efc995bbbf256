/** After a first start that fails, the corrected call gives what a clean start gives. */
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { cpSync, existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { runToEnd } from '../base/node/process/child-process';
import { builtPath } from '../base/node/package-info';
import { nullLogger } from '../base/ports/logger';
import { reserveAddress } from '../base/test-support/free-ports';
import { planCluster, startFromFlags } from './commands/etcd/test-support/members';
import { startRaftNode } from '../runtime/raft-entry';
import { startMember } from '../runtime/replica/test-support/real-members';
import { openStore, type OpenedStore } from '../runtime/store-entry';
import type { DurableOptions } from '../runtime/library/store/open-options';
import {
  freeMembers,
  memberOptions,
  newIssuer,
  warningLog,
} from '../runtime/library/store/test-support';

/** In a range for documentation, which no machine has. It is only bound, never dialled. */
const FOREIGN = '192.0.2.1:7000';

// Members close at the teardown of their test, so their directories must outlast it.
const folders = t.testdir({ store: { a: { snapshot: "the project's" } }, replica: {}, etcd: {} });

async function busyAddress(t: Test): Promise<string> {
  const address = await reserveAddress();
  const server = createServer((socket) => socket.destroy());
  await once(server.listen(Number(address.split(':')[1]), '127.0.0.1'), 'listening');
  t.teardown(() => void server.close());
  return address;
}

function filesIn(directory: string): string[] {
  if (!existsSync(directory)) return [];
  const names = readdirSync(directory, { recursive: true }).map(String);
  return names.filter((name) => statSync(join(directory, name)).isFile());
}

async function addressesAt(store: OpenedStore): Promise<Record<string, string>> {
  const { members } = await store.memberList();
  return Object.fromEntries(members.map(({ name, address }) => [name, address]));
}

t.test('a founder of openStore', async (t) => {
  const root = join(folders, 'store');
  const members = await freeMembers('a', 'b', 'c');
  const right = memberOptions(root, 'a', members);
  const busy = await busyAddress(t);
  const fails = async (changes: Partial<DurableOptions>, why: RegExp) => {
    await t.rejects(openStore({ ...right, ...changes }), why);
    t.strictSame(filesIn(right.directory), ['snapshot'], String(why));
  };
  await fails({ members: { ...members, a: busy } }, /in use/);
  await fails({ members: { ...members, a: busy }, selfHeal: true }, /in use/);
  await fails({ listen: FOREIGN, insecurePlaintext: true }, /192\.0\.2\.1/);
  await fails({ tls: await (await newIssuer())('other') }, /lacks the subject alternative/);
  await fails({ bootstrap: false }, /holds no store/);
  await fails({ signal: AbortSignal.abort() }, /aborted/);

  const others = await Promise.all(
    ['b', 'c'].map((id) => openStore(memberOptions(root, id, members))),
  );
  t.teardown(() => Promise.all(others.map((store) => store.close())));
  for (const changes of [
    { members: { a: members['a']!, b: members['b']! } },
    { cluster: 'typo' },
  ]) {
    await using waiting = await openStore({ ...right, ...changes, requestTimeoutMs: 300 });
    await t.rejects(waiting.get('key'), /b at .* settings name other members or another cluster/);
  }
  t.strictSame(filesIn(right.directory), ['snapshot'], 'a founder that waits stores nothing');

  const { lines, logger } = warningLog();
  await using a = await openStore({ ...right, logger });
  await others[0]!.put('key', 'value');
  t.equal((await a.get('key')).keyValue?.value.toString(), 'value');
  for (const store of [a, ...others]) t.same(await addressesAt(store), members);
  t.notMatch(lines.join('\n'), /differs|bootstrap/);

  const { d } = await freeMembers('d');
  const joining = (address: string) => ({
    ...memberOptions(root, 'd', { ...members, d: address }),
    join: true,
  });
  await t.rejects(openStore(joining(busy)), /in use/);
  await using added = await openStore(joining(d!));
  t.same(await addressesAt(added), { ...members, d }, 'a member that joins');
});

t.test('a founder that meets another cluster stores nothing', async (t) => {
  const root = t.testdir();
  const members = await freeMembers('a', 'b', 'c');
  const foreign = memberOptions(join(root, 'x'), 'c', { c: members['c']! });
  await openStore(foreign).then((store) => store.put('key', 'value').finally(() => store.close()));
  await using stranger = await openStore(foreign);
  await t.rejects(openStore(memberOptions(root, 'a', members)), /different clusters/);
  t.strictSame(filesIn(join(root, 'a')), []);
  await t.resolves(stranger.put('key', 'own'));
});

t.test('startRaftNode', async (t) => {
  const directory = t.testdir();
  const members = await freeMembers('a');
  let state = 'wrong';
  const right = {
    id: 'a',
    members,
    directory,
    bootstrap: true,
    logger: nullLogger,
    apply: () => undefined,
    snapshot: () => state,
    restore: (saved: string) => void (state = saved),
  };
  const broken = (): never => {
    throw new Error('a bug of the program');
  };
  for (const [changes, why] of [
    [{ listen: FOREIGN, insecurePlaintext: true }, /192\.0\.2\.1/],
    [{ snapshot: broken }, /a bug of the program/],
    [{ restore: broken }, /a bug of the program/],
  ] as const) {
    await t.rejects(startRaftNode({ ...right, ...changes }), why);
    t.strictSame(filesIn(directory), [], String(why));
  }
  state = 'right';
  const node = await startRaftNode(right);
  t.equal(await node.read(() => state), 'right');
  t.equal(node.status().members.length, 1);
  await node.stop();
});

t.test('keelson replica', async (t) => {
  const dataDir = join(folders, 'replica');
  const busy = await busyAddress(t);
  const address = await reserveAddress();
  const right = {
    name: 'm0',
    dataDir,
    members: [{ name: 'm0', address }],
    insecurePlaintext: true,
  };
  await t.rejects(startMember(t, { ...right, metricsListen: busy }), /in use/);
  t.strictSame(filesIn(dataDir), []);
  const member = await startMember(t, right);
  t.match((await member.replica.membership.memberList()).members, [{ address }]);
});

t.test('keelson up', async (t) => {
  const dataDir = join(t.testdir(), 'data');
  const keelson = (...args: string[]) =>
    runToEnd(process.execPath, [builtPath('bin/keelson.ts'), ...args, `--data-dir=${dataDir}`]);
  const port = (await busyAddress(t)).split(':')[1];
  for (const flag of [`--port=${port}`, '--bind-address=192.0.2.1', '--token-file=missing.csv']) {
    t.ok((await keelson('up', '--replicas=3', '--port=0', flag)).complaint, flag);
    t.strictSame(filesIn(dataDir), [], flag);
  }
  const { complaint } = await keelson('up', '--detach', '--replicas=1', '--port=0');
  await keelson('down');
  t.equal(complaint, undefined);
});

t.test('keelson etcd', async (t) => {
  const [right] = await planCluster(join(folders, 'etcd'), 1);
  const dataDir = String(right!['data-dir']);
  const busy = await busyAddress(t);
  for (const [changes, why] of [
    [{ 'listen-client-urls': `https://${busy}` }, /in use/],
    [{ 'listen-metrics-urls': `http://${busy}` }, /in use/],
    [{ 'listen-client-urls': `https://${FOREIGN}` }, /192\.0\.2\.1/],
    [{ name: 'typo' }, /typo/],
  ] as const) {
    await t.rejects(startFromFlags(t, { ...right, ...changes }), why);
    t.strictSame(filesIn(dataDir), [], JSON.stringify(changes));
  }
  await (await startFromFlags(t, right!)).logged(/serving clients/);
  const path = filesIn(dataDir).find((name) => /client.*cert\.pem$/.test(name))!;
  const { subjectAltName } = new X509Certificate(readFileSync(join(dataDir, path)));
  t.equal(subjectAltName, 'DNS:localhost, IP Address:127.0.0.1');

  const [other] = await planCluster(join(folders, 'etcd'), 1);
  const otherDir = String(other!['data-dir']);
  cpSync(join(dataDir, 'fixtures'), join(otherDir, 'fixtures'), { recursive: true });
  await t.rejects(startFromFlags(t, { ...other, name: 'typo' }), /typo/);
  t.equal(filesIn(otherDir).length, 4, 'certificates that it has found stay');
});
