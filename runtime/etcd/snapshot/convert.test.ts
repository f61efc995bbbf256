/** `keelson snapshot restore` of files that the etcd on PATH saved. */
import { execFileSync, spawn } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { EMPTY_BYTES, utf8 } from '../../../base/encoding/bytes';
import { RealClock, systemRandom } from '../../../base/node';
import { nullLogger } from '../../../base/ports/logger';
import { whyUnusable } from '../../../cluster-test/etcd/etcd-oracle';
import { startEtcd } from '../../../cluster-test/etcd/etcd-process';
import { run } from '../../../cluster-test/process/kubectl';
import { eventually, isAlive, KEELSON } from '../../../cluster-test/process/process-cluster';
import type { Revision } from '../../../store';
import { readEtcdState } from '../../../store/backup/etcd-state';
import { buildSnapshot, SnapshotCheck, StateStore } from '../../../store/state';
import { withStoppedMember } from '../../admin/offline-member';
import { dataPaths } from '../../data-dir/data-directory';
import { openEtcd } from '../client';

const ALL = { start: EMPTY_BYTES, end: undefined };
const NEW = 0 as Revision;

t.setTimeout(300_000);

/** A private TMPDIR, and a folder for stand-ins of etcd's programs. */
function workspace(t: Test, snapshot: Uint8Array) {
  const root = t.testdir({ 'etcd backup.db': Buffer.from(snapshot), tmp: {} });
  const [bin, dataDir] = [join(root, 'bin'), join(root, 'data')];
  mkdirSync(bin);
  const flags = ['--data-dir', dataDir, '--replicas=1', '--bump-revision=100'];
  const args = [KEELSON, 'snapshot', 'restore', join(root, 'etcd backup.db'), ...flags];
  const env = { TMPDIR: join(root, 'tmp'), PATH: `${bin}:${process.env['PATH'] ?? ''}` };
  return {
    root,
    dataDir,
    restore: (more = {}) => run(process.execPath, args, { env: { ...env, ...more } }),
    start: () => spawn(process.execPath, args, { env, stdio: 'ignore' }),
    leftovers: () => readdirSync(env.TMPDIR).filter((name) => name.startsWith('keelson-restore')),
    replaceEtcd: (script: string) => {
      const text = `#!/bin/sh\n[ "$1" = --version ] && exit\n${script}`;
      writeFileSync(join(bin, 'etcd'), text, { mode: 0o755 });
    },
  };
}

t.test('an etcd snapshot', { skip: whyUnusable('etcd') ?? false }, async (t) => {
  const etcd = await startEtcd('etcd');
  const parts = { clock: new RealClock(), random: systemRandom().random, logger: nullLogger };
  const kv = openEtcd({ etcdServers: [etcd.url] }, parts);
  t.teardown(() => {
    kv.close();
    return etcd.close();
  });
  const etcdctl = (...args: string[]) =>
    execFileSync('etcdctl', ['--endpoints', etcd.url, ...args], { stdio: 'pipe' });

  await t.test('keeps keys whose lease expires during the copy', async (t) => {
    const { leaseId } = await kv.grantLease(600);
    const { revision } = await kv.optimisticPut(utf8('lock'), utf8('x'), NEW, { leaseId });
    await kv.revokeLease(leaseId);
    const state = await readEtcdState({ kv, lastRecordRevision: revision, uptimeMs: () => 2500 });
    const { header, pieces } = await buildSnapshot(state);
    const check = new SnapshotCheck(header);
    for await (const piece of pieces) check.look(piece);
    check.finish();
    t.same([check.keys, state.revision, state.missingLeaseTtl], [1, revision, 3]);
  });

  const { leaseId } = await kv.grantLease(3600);
  const unused = await kv.grantLease(900);
  for (let batch = 0; batch < 11; batch++) {
    const success = Array.from({ length: 100 }, (_, i) => {
      const key = Uint8Array.of(i * 5, 0, batch);
      return { kind: 'put', key, value: key, leaseId, withPrevious: false } as const;
    });
    await kv.txn({ compare: [], success, failure: [] });
  }
  etcdctl('put', 'changed', 'old');
  etcdctl('put', 'changed', '');
  etcdctl('put', 'deleted', 'x');
  etcdctl('del', 'deleted');
  const expected = await kv.list(ALL);
  etcdctl('compact', '--physical', String(expected.revision));
  etcdctl('user', 'add', 'root:secret');
  etcdctl('auth', 'enable');
  const file = join(t.testdir(), 'saved.db');
  etcdctl('--user=root:secret', 'snapshot', 'save', file);
  const snapshot = readFileSync(file);

  await t.test('is restored with keys and leases, despite authentication', async (t) => {
    const { restore, dataDir, leftovers } = workspace(t, snapshot);
    const { stdout, stderr } = await restore({ ETCD_NAME: 'production' });
    t.match(stdout, `1101 keys at revision ${expected.revision + 100}`, stderr);
    t.match(stderr, 'users and roles are not restored');
    t.same(leftovers(), []);
    await withStoppedMember(dataPaths(dataDir).member('replica-1'), 'read', async (member) => {
      const engine = await member.engines.open();
      const state = await StateStore.open({ engine, clusterId: member.clusterId });
      const { keyValues } = await state.ranges.list(ALL);
      const rows = (pairs: typeof keyValues) =>
        pairs.map((pair) => Object.entries(pair).map(hexField).sort().join()).join('\n');
      t.equal(rows(keyValues), rows(expected.keyValues));
      t.same(
        [leaseId, unused.leaseId].map((id) => state.lease(id)?.ttlSeconds),
        [3600, 900],
      );
      await t.resolves(state.upkeep.scrub(() => Promise.resolve()));
      await state.close();
    });
  });

  const failures = [
    { name: 'is truncated', bytes: snapshot.subarray(0, 16_384), error: 'it is truncated' },
    { name: 'is corrupt', bytes: Buffer.from(snapshot).fill(7, 9000, 9004), error: 'SHA-256' },
    { name: 'finds no etcd', env: { PATH: '/nonexistent' }, error: 'needs etcd on PATH' },
    { name: 'crashes etcd', script: 'echo panic: too new >&2; exit 2', error: 'panic: too new' },
  ];
  for (const { name, bytes = snapshot, env, script, error } of failures) {
    await t.test(`that ${name} leaves nothing behind`, async (t) => {
      const { restore, dataDir, leftovers, replaceEtcd } = workspace(t, bytes);
      if (script !== undefined) replaceEtcd(script);
      t.match(await restore(env), { exitCode: 1, stderr: error });
      t.same([existsSync(dataDir), leftovers()], [false, []]);
    });
  }

  await t.test('leaves no etcd and no copy when the restore is killed', async (t) => {
    const { start, root, leftovers, replaceEtcd } = workspace(t, snapshot);
    const pidFile = join(root, 'pid');
    replaceEtcd(`echo $$ >pid; mv pid '${pidFile}'; exec sleep 600`);
    const restore = start();
    await eventually('etcd starts', () => existsSync(pidFile));
    const pid = Number(readFileSync(pidFile, 'utf8'));
    t.same([isAlive(pid), leftovers().length], [true, 2]);
    restore.kill('SIGKILL');
    await t.resolves(eventually('cleanup', () => !isAlive(pid) && leftovers().length === 0));
  });
});

function hexField([name, value]: [string, unknown]): string {
  const text = value instanceof Uint8Array ? Buffer.from(value).toString('hex') : String(value);
  return `${name}=${text}`;
}
