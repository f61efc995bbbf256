/**
 * Goal: etcd restores keelson's backups and serves the same data, also after a lost quorum.
 * Method: the etcd and etcdctl on PATH, with etcdutl if it is there.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import type { Revision } from '../../../store';
import { KV, Lease, Maintenance, Watch, type Of } from '../../../store/etcd/proto';
import { EtcdCaller } from '../../../store/test-support/etcd-member';
import { eventually, KEELSON, keelson } from '../../launch/process-cluster';
import { whyUnusable } from '../../differential/etcd/etcd-oracle';
import {
  planEtcdCluster,
  startEtcdCluster,
  startMember,
  type EtcdProcess,
} from '../../launch/etcd-process';

const ALL = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
const ETCDUTL = spawnSync('etcdutl', ['version']).status === 0 ? 'etcdutl' : 'etcdctl';
const ROOT = '--user=root:secret';
const root = mkdtempSync(join(tmpdir(), 'keelson-backup-'));
let files = 0;

t.setTimeout(280_000);
t.teardown(() => rmSync(root, { recursive: true, force: true }));

const newPath = (): string => join(root, String((files += 1)));
const outputOf = (command: string, args: string[]): string =>
  execFileSync(command, args, { stdio: 'pipe', encoding: 'utf8' });

function clientOf(t: Test, server: EtcdProcess) {
  const caller = new EtcdCaller(`127.0.0.1:${server.port}`);
  t.teardown(() => {
    caller.close();
    return server.close();
  });
  const flags = [`--endpoints=${server.url}`, '--dial-timeout=60s', '--command-timeout=60s'];
  const etcdctl = (line: string) => outputOf('etcdctl', [...flags, ...line.split(' ')]);
  const save = (...login: string[]) => {
    const file = newPath();
    etcdctl([...login, 'snapshot save', file].join(' '));
    return file;
  };
  return { caller, etcdctl, save };
}

async function restoreInEtcd(t: Test, file: string) {
  const cluster = await planEtcdCluster(1);
  const flags = [`--data-dir=${newPath()}`];
  const url = cluster[0]!.peerUrl;
  const status = outputOf(ETCDUTL, ['snapshot', 'status', file, '--write-out=json']);
  const peers = [`--initial-cluster=m0=${url}`, `--initial-advertise-peer-urls=${url}`];
  outputOf(ETCDUTL, ['snapshot', 'restore', file, '--name=m0', ...peers, ...flags]);
  const { revision } = JSON.parse(status) as { revision: number };
  return { revision, ...clientOf(t, await startMember(cluster, 0, { command: 'etcd', flags })) };
}

/** The keys at each revision and the events, from the compact revision on. */
async function historyOf(caller: EtcdCaller, compacted: number, last: number): Promise<Buffer> {
  const parts: Uint8Array[] = [];
  for (let revision = compacted as Revision; revision <= last; revision++) {
    const { kvs } = await caller.ask(KV.range, { ...ALL, revision });
    parts.push(KV.range.response.encode({ kvs }));
  }
  const watch = caller.open(Watch.watch).on('error', () => undefined);
  watch.write({ createRequest: { ...ALL, startRevision: compacted as Revision } });
  for await (const { events } of watch as AsyncIterable<Of<typeof Watch.watch.response>>) {
    parts.push(Watch.watch.response.encode({ events }));
    if (events.at(-1)?.kv?.modRevision === last) break;
  }
  watch.cancel();
  return Buffer.concat(parts);
}

t.test('backups of keelson etcd', { skip: whyUnusable('etcd') ?? false }, async (t) => {
  const command = newPath();
  const secret = newPath();
  writeFileSync(secret, 'k'.repeat(32));
  // A snapshot is the first use of etcdctl's token, at which a JWT has yet to be verified.
  const tokens = `--auth-token=jwt,sign-method=HS256,priv-key=${secret}`;
  const script = `#!/bin/sh\nexec "${process.execPath}" "${KEELSON}" etcd "${tokens}" "$@"\n`;
  writeFileSync(command, script, { mode: 0o755 });
  const [survivor, other] = (await startEtcdCluster(command, 2)) as [EtcdProcess, EtcdProcess];
  t.teardown(() => other.close());
  const { caller, etcdctl, save } = clientOf(t, survivor);

  await t.test('of an empty store', async (t) => {
    const etcd = await restoreInEtcd(t, save());
    t.match(etcd.etcdctl('put a b -w json'), '"revision":2,');
  });

  const { leaseId } = await caller.ask(Lease.grant, { ttl: 3600 });
  for (let batch = 0; batch < 4; batch++) {
    const success = Array.from({ length: 100 }, (_, i) => {
      const key = Uint8Array.of(i * 5, 0, batch % 3);
      return { requestPut: { key, value: Buffer.alloc(i * 70, i), leaseId } };
    });
    await caller.ask(KV.txn, { success });
  }
  for (const line of ['put x 1', 'del A Z', 'put x 2', 'del x', 'put x ']) etcdctl(line);
  await caller.ask(KV.put, { key: utf8('large'), value: Buffer.alloc(1_500_000, 'abc') });
  for (const line of ['del a m', 'compact 7']) etcdctl(line);
  const history = await historyOf(caller, 7, 12);

  await t.test('have the history and the leases, and etcd can work on them', async (t) => {
    const etcd = await restoreInEtcd(t, save());
    t.equal(etcd.revision, 12);
    t.ok(history.equals(await historyOf(etcd.caller, 7, 12)));
    t.throws(() => etcd.etcdctl('get x --rev=6'), /compacted/);
    t.match(etcd.etcdctl(`lease timetolive ${leaseId}`), 'TTL(3600s)');
    for (const line of [`lease revoke ${leaseId}`, 'put x 3', 'compact --physical 14']) {
      etcd.etcdctl(line);
    }
    const later = etcd.save();
    t.match(outputOf(ETCDUTL, ['snapshot', 'status', later]), ', 14,', 'the tree is intact');
    etcd.etcdctl('defrag');
    const { kvs } = await etcd.caller.ask(KV.range, ALL);
    t.match(kvs, { length: 1, 0: { createRevision: 10, modRevision: 14, version: 2 } });
    const flags = ['--name=a', '--bump-revision=0', `--data-dir=${newPath()}`];
    const back = await keelson(['snapshot', 'restore', later, ...flags]);
    t.match(back.stdout, 'with 1 keys at revision 14.', "etcd's own snapshot has no stale note");
  });

  await t.test('are the same from keelson snapshot save and convert', async (t) => {
    const file = save();
    const native = newPath();
    const converted = newPath();
    const trees = (path: string) => readFileSync(path).subarray(4096, -32);
    const expected = trees(file);
    const store = [`--endpoints=127.0.0.1:${survivor.port}`, '--insecure-plaintext'];
    const summaryOf = async (...args: string[]) => {
      const { stdout, stderr } = await keelson(['snapshot', ...args, '-o', 'json']);
      t.match(stderr, /^(\w+: \d+ MiB\n)*$/, 'at most progress');
      return { ...(JSON.parse(stdout) as object), file: '', bytes: 0 };
    };
    await summaryOf('save', file, '--format=etcd', ...store);
    const summary = await summaryOf('save', native, ...store);
    t.strictSame(await summaryOf('convert', native, converted), summary);
    t.strictSame(await summaryOf('inspect', converted), summary);
    t.ok(expected.equals(trees(file)) && expected.equals(trees(converted)));
  });

  await t.test('have the users, passwords and roles', async (t) => {
    for (const line of [
      'user add root:secret',
      'user grant-role root root',
      'user add eve:apple',
      'user add cert --no-password',
      'role add app',
      'role grant-permission app read --prefix /a',
      'role grant-permission app write /k',
      'role grant-permission app readwrite --from-key z',
      'user grant-role eve app',
      'auth enable',
    ]) {
      etcdctl(line);
    }
    const etcd = await restoreInEtcd(t, save(ROOT));
    for (const line of ['user list', 'user get eve', 'role list', 'role get app']) {
      t.equal(etcd.etcdctl(`${ROOT} ${line}`), etcdctl(`${ROOT} ${line}`));
    }
    t.equal(etcd.etcdctl('--user=eve:apple put /k 1'), 'OK\n');
    t.throws(() => etcd.etcdctl('--user=eve:apple put /a 1'), /permission denied/);
    t.throws(() => etcd.etcdctl('--user=cert:x get x'), /authentication failed/);
    t.throws(() => etcd.etcdctl('get x'), /user name is empty/);
    etcdctl(`${ROOT} auth disable`);
  });

  await t.test('need a quorum, unless a stale one is asked for', async (t) => {
    await other.close();
    await eventually('the leader is lost', async () => {
      const { errors } = await caller.ask(Maintenance.status, {});
      return errors.length > 0 || undefined;
    });
    t.throws(() => save(), /no leader.*snapshot salvage/);
    const file = newPath();
    const store = [`--endpoints=127.0.0.1:${survivor.port}`, '--insecure-plaintext'];
    const line = ['snapshot', 'save', file, '--format=etcd', ...store];
    t.match(await keelson(line), { exitCode: 1, stderr: /snapshot salvage/ });
    t.has(await keelson([...line, '--serializable']), { exitCode: 0 });
    const etcd = await restoreInEtcd(t, file);
    t.ok(history.equals(await historyOf(etcd.caller, 7, 12)));
  });
});
