/** `keelson snapshot restore` of files that the etcd on PATH wrote, judged by that etcd. */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync } from 'node:fs';
import { mkdirSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t from 'tap';
import { EMPTY_BYTES, utf8 } from '../../base/encoding/bytes';
import { NO_ID } from '../../base/encoding/hex-id';
import { CommandError } from '../../base/failure';
import { RealClock, realCredentials, systemRandom } from '../../base/node';
import { nullLogger } from '../../base/ports/logger';
import { SeededRandom } from '../../base/ports/random';
import { isLongRun } from '../../base/test-support/run-size';
import { whyUnusable } from '../../cluster-test/differential/etcd/etcd-oracle';
import { startEtcd } from '../../cluster-test/launch/etcd-process';
import { run } from '../../cluster-test/launch/kubectl';
import { KEELSON } from '../../cluster-test/launch/process-cluster';
import type { KeyValue, Revision } from '../../store';
import { writeSnapshotFile } from '../file/snapshot-file';
import { KeyIndex } from '../../store/mvcc';
import { ForeignSnapshot, StateStore } from '../../store/state';
import { withStoppedMember } from '../offline/open-member';
import { restoreCluster, restoreMember } from '../restore/restore';
import { requireMemberFile } from '../../setup/data-dir/member-file';
import { openEtcd } from '../../setup/connect/etcd-client';
import { rejectNewerData } from '../../setup/data-dir/etcd/other-data';
import { Bbolt } from './bbolt';
import { readEtcdState } from './etcd-state';

const ALL = { start: EMPTY_BYTES, end: undefined };
const CLUSTER = 'a=http://127.0.0.1:1,b=http://127.0.0.1:2';
const root = mkdtempSync(join(tmpdir(), 'keelson-convert-'));
let files = 0;

t.setTimeout(300_000);
t.teardown(() => rmSync(root, { recursive: true, force: true }));

function newPath(content?: Uint8Array): string {
  const path = join(root, `file ${(files += 1)}`);
  if (content !== undefined) writeFileSync(path, content);
  return path;
}

/** Runs the command without etcd on PATH. */
async function restore(source: string, ...flags: string[]) {
  const dataDir = newPath();
  const args = [KEELSON, 'snapshot', 'restore', source, '--data-dir', dataDir, ...flags];
  const result = await run(process.execPath, args, { env: { PATH: '/nonexistent' } });
  // On a slow machine, it also shows progress.
  return { dataDir, ...result, stderr: result.stderr.replace(/^[\w -]+: \d+ MiB\n/gm, '') };
}

/** Opens a restored state and checks all its records. */
function withState<T>(directory: string, use: (state: StateStore) => T | Promise<T>): Promise<T> {
  return withStoppedMember(directory, 'read', async ({ engines, clusterId }) => {
    const state = await StateStore.open({ engine: await engines.open(), clusterId });
    await state.checks.scrub(() => Promise.resolve());
    return use(state);
  });
}

function digest(pairs: readonly (KeyValue | undefined)[]): string {
  const hash = createHash('sha256');
  for (const pair of pairs.filter((each) => each !== undefined)) {
    const { key, value, createRevision, modRevision, version, leaseId } = pair;
    hash.update([key.length, createRevision, modRevision, version, leaseId].join());
    hash.update(key).update(value);
  }
  return `${pairs.length} pairs, ${hash.digest('hex')}`;
}

function databaseOf(bytes: Buffer): Bbolt {
  return new Bbolt({ size: bytes.length, read: (target, at) => void bytes.copy(target, 0, at) });
}

/** Converts in memory, and returns the digest of the content. */
function convert(bytes: Buffer): string {
  const open = () => readEtcdState(databaseOf(bytes), true, '');
  const snapshot = new ForeignSnapshot(open, { keepsHistory: true, madeMs: 0 });
  Array.from(snapshot.records(new KeyIndex()));
  return snapshot.digest;
}

t.test('the files of etcd', { skip: whyUnusable('etcd') ?? false }, async (t) => {
  const etcdDirectory = newPath();
  const etcd = await startEtcd('etcd', [`--data-dir=${etcdDirectory}`, '--bcrypt-cost=4']);
  const parts = { clock: new RealClock(), random: systemRandom().random, logger: nullLogger };
  const kv = openEtcd({ etcdServers: [etcd.url] }, parts);
  t.teardown(() => {
    kv.close();
    return etcd.close();
  });
  const etcdctl = (line: string) =>
    execFileSync('etcdctl', ['--endpoints', etcd.url, ...line.split('|')], { stdio: 'pipe' });
  const save = (login = '') => {
    const file = newPath();
    etcdctl(`${login}snapshot|save|${file}`);
    return file;
  };
  const put = (leaseId: string, ...pairs: [Uint8Array, Uint8Array][]) => {
    const success = pairs.map(([key, value]) => {
      return { kind: 'put', key, value, withPrevious: false, leaseId } as const;
    });
    return kv.txn({ compare: [], success, failure: [] });
  };

  const empty = save();
  const { leaseId } = await kv.grantLease(3600);
  const unused = await kv.grantLease(900);
  for (let batch = 0; batch < 3; batch++) {
    const keys = Array.from({ length: 100 }, (_, i) => Uint8Array.of(i * 5, 0, batch));
    await put(leaseId, ...keys.map((key): [Uint8Array, Uint8Array] => [key, key]));
  }
  for (const line of ['put|changed|old', 'put|deleted|x', 'del|deleted']) etcdctl(line);
  etcdctl('compact|--physical|7');
  const endsCompacted = save();
  for (const line of ['put|changed|new', 'compact|--physical|8', 'put|changed|']) etcdctl(line);
  await put(NO_ID, [utf8('large'), Buffer.alloc(20_000, 'abc')]);
  for (const line of ['del|A|Z', 'put|deleted|again', 'del|deleted']) etcdctl(line);
  const expected = await kv.list(ALL);
  const history = new Map<Revision, string>();
  for (let at = 8 as Revision; at <= expected.revision; at++) {
    history.set(at, digest((await kv.list(ALL, { revision: at })).keyValues));
  }
  for (const line of [
    'user|add|root:secret',
    'role|add|root',
    'user|grant-role|root|root',
    'user|add|cert|--no-password',
    'role|add|app',
    'role|grant-permission|app|read|--prefix|/a',
    'role|grant-permission|app|write|/k',
    'role|grant-permission|app|readwrite|--from-key|/z',
    'user|grant-role|cert|app',
    'auth|enable',
  ]) {
    etcdctl(line);
  }
  const file = save('--user=root:secret|');
  const snapshot = readFileSync(file);
  const database = snapshot.subarray(0, -32);

  await t.test('become a cluster with keys, leases and users', async (t) => {
    const { dataDir, stdout, stderr } = await restore(file, '--replicas=1', '--bump-revision=100');
    t.match(stdout, `${expected.keyValues.length} keys at revision ${expected.revision + 100}`);
    t.match(
      stdout,
      /Leases: 2. The store's own users: 2, roles: 2, etcdctl auth: enabled.*\nHistory is not/,
    );
    t.same([stderr, readdirSync(dataDir).sort()], ['', ['cluster.json', 'replica-1']]);
    await withState(join(dataDir, 'replica-1'), async (state) => {
      t.equal(digest((await state.ranges.list(ALL)).keyValues), digest(expected.keyValues));
      const ttls = [leaseId, unused.leaseId].map((id) => state.lease(id)?.ttlSeconds);
      t.same(ttls, [3600, 900]);
      const auth = state.auth();
      t.equal(auth.revision, 10);
      t.same(auth.users.get('cert'), { name: 'cert', passwordHash: '', roles: ['app'] });
      t.same(auth.roles.get('app')?.permissions, [
        { kind: 'read', range: { start: utf8('/a'), end: utf8('/b') } },
        { kind: 'write', range: { key: utf8('/k') } },
        { kind: 'readWrite', range: { start: utf8('/z'), end: undefined } },
      ]);
      t.ok(await realCredentials().isPassword('secret', auth.users.get('root')!.passwordHash));
    });
  });

  await t.test('become members with the history and equal states', async (t) => {
    const member = async (name: string, port: number, source: string) => {
      const urls = `--initial-advertise-peer-urls=http://127.0.0.1:${port}`;
      const flags = [`--name=${name}`, `--initial-cluster=${CLUSTER}`, urls, '--bump-revision=0'];
      const result = await restore(source, ...flags);
      const clusterId = /of cluster (\w+)/.exec(result.stdout)?.[1];
      return { ...result, clusterId, directory: join(result.dataDir, 'keelson') };
    };
    const checkHistory = (directory: string) =>
      withState(directory, async (state) => {
        t.same([state.revision(), state.compactRevision()], [expected.revision, 8]);
        for (const [revision, pairs] of history) {
          t.equal(digest((await state.ranges.list(ALL, { revision })).keyValues), pairs);
        }
        const { changes } = await state.events.read(8 as Revision);
        t.same(
          changes.map(({ events }) => `${events.length} ${events[0]?.previous?.modRevision}`),
          ['1 undefined', '1 8', '1 undefined', '30 2', '1 undefined', '1 12'],
        );
        const source = state.export('backup');
        const backup = newPath();
        async function* pieces() {
          for (let piece; (piece = await source.next(65_536)) !== undefined;) yield piece;
        }
        await writeSnapshotFile(
          backup,
          { madeMs: 1, header: (await source.meta()).header },
          pieces(),
        );
        source.close();
        return { backup, state: [state.stateHash(), [...state.members().members.keys()]] };
      });
    const a = await member('a', 1, file);
    const b = await member('b', 2, file);
    t.match(a.stdout, /History is kept from revision 8.*keelson etcd --data-dir/s, a.stderr);
    t.equal(a.clusterId, b.clusterId);
    const first = await checkHistory(a.directory);
    t.same((await checkHistory(b.directory)).state, first.state);
    const again = await member('a', 1, first.backup);
    t.equal((await checkHistory(again.directory)).state[0], first.state[0], "keelson's snapshot");
    t.not(again.clusterId, a.clusterId, 'members from different files reject each other');
  });

  await t.test('are rejected if they change meanwhile, and the restore is repeated', async (t) => {
    const path = newPath(database);
    const options = { dataDir: newPath(), bumpRevision: 0, skipHashCheck: true };
    const touch = () => utimesSync(path, 1, 1);
    const changed = database.toString('latin1').replaceAll('abcabc', 'abcabd');
    const overwrite = () => writeFileSync(path, changed, 'latin1');
    for (const change of [touch, overwrite]) {
      const onProgress = (step: string) => step.startsWith('restoring') && change();
      const error = /changed while it was read. Stop etcd first/;
      await t.rejects(restoreMember(path, options, onProgress), error);
      t.notOk(existsSync(options.dataDir));
    }
    const steps = new Set<string>();
    await restoreMember(file, options, (step) => steps.add(step));
    t.same([...steps], ['checking', 'restoring default']);
  });

  await t.test('do not reveal the token secret', async (t) => {
    const options = () => ({ dataDir: newPath(), bumpRevision: 1, replicas: 1 });
    const restored = [
      await restoreCluster(file, options()),
      await restoreCluster(file, options()),
      await restoreMember(file, options()),
      await restoreMember(file, { ...options(), initialClusterToken: 'private' }),
    ];
    t.equal(new Set(restored.map(({ auth }) => auth.tokenSecret)).size, 4);
  });

  await t.test("take etcdutl's default directory", async (t) => {
    const cwd = newPath();
    mkdirSync(cwd);
    const command = (...flags: string[]) =>
      run(process.execPath, [KEELSON, 'snapshot', 'restore', empty, ...flags], { cwd });
    t.match((await command('--replicas=1')).stderr, /--data-dir is required/);
    const etcdutl = [
      '--skip-hash-check=false',
      '--mark-compacted=true',
      '--wal-dir=w',
      '-w',
      'json',
    ];
    t.match((await command(...etcdutl)).stdout, /default\.etcd.keelson .* revision \d{14}\./);
    t.match((await command('--name=m1')).stdout, /keelson etcd --data-dir m1\.etcd\n/);
    t.same(readdirSync(join(cwd, 'm1.etcd')), ['keelson']);
  });

  await t.test('keep a revision that has no record', async (t) => {
    for (const [path, revision] of [[empty, 1] as const, [endsCompacted, 7] as const]) {
      const restored = await restoreMember(path, { dataDir: newPath(), bumpRevision: 0 });
      t.equal(await withState(restored.root, (state) => state.revision()), revision);
      t.equal(restored.auth.isEnabled, false);
    }
  });

  await t.test('are rejected if damaged, and leave nothing behind', async (t) => {
    const size = database.readUInt32LE(24);
    const branch = Array.from({ length: database.length / size }, (_, id) => id * size).filter(
      (at) => database.readUInt16LE(at + 8) === 1 && database.readUInt32LE(at) === at / size,
    );
    const withChild = (child: (at: number) => number) => {
      const bytes = Buffer.from(database);
      for (const at of branch) bytes.writeUInt32LE(child(at), at + 24);
      return bytes;
    };
    const flipped = (bytes: Buffer, at: number) =>
      Buffer.from(bytes).fill(bytes[at]! ^ 1, at, at + 1);
    const badValue = Buffer.from(
      database.toString('latin1').replaceAll('\n\x05large', '\n\x7flarge'),
      'latin1',
    );
    // Below the compact revision, no gap reveals a lost element.
    const shortened = Buffer.from(database);
    for (let at = 0; at < database.length; at += size) {
      const type = database.readUInt16LE(at + 8);
      const count = database.readUInt16LE(at + 10);
      if (type === 2 && count > 20) shortened.writeUInt16LE(count - 1, at + 10);
    }
    for (const [bytes, skipHashCheck, error] of [
      [snapshot.subarray(0, 16_384), false, /has no checksum.*--skip-hash-check/],
      [flipped(snapshot, 9000), false, /SHA-256 checksum mismatch/],
      [snapshot.subarray(0, 16_384), true, /truncated to 16384 of/],
      [snapshot.subarray(0, 50), true, /it is truncated/],
      [flipped(database, 40), true, /meta page 0 is invalid/],
      [flipped(database, size + 64), true, /meta page 1 is invalid/],
      [withChild((at) => at / size), true, /page \d+ is referenced twice/],
      [withChild(() => 1_000_000), true, /page 1000000 is out of range/],
      [shortened, true, /an element out of bounds/],
      [badValue, true, /is corrupt: Invalid .*KeyValue/],
    ] as const) {
      const dataDir = newPath();
      const options = { dataDir, bumpRevision: 0, skipHashCheck };
      const failure = await restoreMember(newPath(bytes), options).catch((e: unknown) => e);
      t.match(failure instanceof CommandError && failure.message, error);
      t.notOk(existsSync(dataDir));
    }
  });

  await t.test('lose no key unnoticed through a flipped bit in the tree', (t) => {
    const intact = convert(database);
    const size = database.readUInt32LE(24);
    const random = new SeededRandom('bbolt');
    let rejected = 0;
    for (let round = 0; round < (isLongRun ? 5000 : 100); round++) {
      const page = random.below(database.length / size) * size;
      const isInTree = database.readUInt32LE(page) === page / size && round % 3 !== 0;
      const length = isInTree ? 16 + 16 * database.readUInt16LE(page + 10) : size;
      const at = page + random.below(length);
      const bytes = Buffer.from(database);
      bytes[at]! ^= 1 << random.below(8);
      try {
        const isSame = convert(bytes) === intact;
        if (isInTree && !isSame) t.fail(`byte ${at} changed the state`);
      } catch (error) {
        if (!(error instanceof RangeError)) throw error;
        rejected += 1;
      }
    }
    t.ok(rejected > 15, `${rejected} rejected`);
    t.end();
  });

  await t.test('include a data directory, once etcd has shut down', async (t) => {
    const options = { dataDir: etcdDirectory, bumpRevision: 0, skipHashCheck: true };
    await t.rejects(restoreMember(etcdDirectory, options), /running/);
    const crashed = newPath();
    cpSync(etcdDirectory, crashed, { recursive: true });
    await t.rejects(
      restoreMember(crashed, options),
      /did not shut down cleanly.*--force-new-cluster/,
    );
    kv.close();
    await etcd.close('SIGTERM');
    const unasked = { ...options, skipHashCheck: false };
    await t.rejects(restoreMember(etcdDirectory, unasked), /add --skip-hash-check/);
    const { root, warnings } = await restoreMember(etcdDirectory, options);
    t.match(warnings.join(), /has no checksum.*after this one stopped\.$/);
    t.same(readdirSync(etcdDirectory).sort(), ['keelson', 'member']);
    await t.resolves(rejectNewerData(options, requireMemberFile(root)), 'a member may start there');
    const { keyValues } = await withState(root, (state) => state.ranges.list(ALL));
    t.equal(digest(keyValues), digest(expected.keyValues));
  });
});

/** An empty database. bbolt keeps the page size of a file that exists. */
function emptyDatabase(pageSize: number): Buffer {
  const bytes = Buffer.alloc(4 * pageSize);
  // Two meta pages, the freelist and the root.
  for (const [id, type] of [4, 4, 16, 2].entries()) {
    bytes.writeUInt32LE(id, id * pageSize);
    bytes.writeUInt16LE(type, id * pageSize + 8);
    if (type !== 4) continue;
    const meta = bytes.subarray(id * pageSize + 16);
    const words = [0xed0cdaed, 2, pageSize, 0, 3, 0, 0, 0, 2, 0, 4, 0, id];
    words.forEach((word, index) => meta.writeUInt32LE(word, 4 * index));
    const step = (hash: bigint, byte: number) =>
      ((hash ^ BigInt(byte)) * 0x100000001b3n) % 2n ** 64n;
    meta.writeBigUInt64LE(meta.subarray(0, 56).reduce(step, 0xcbf29ce484222325n), 56);
  }
  return bytes;
}

t.test('a full etcd with 64 KiB pages', { skip: whyUnusable('etcd') ?? false }, async (t) => {
  const directory = newPath();
  const file = newPath();
  mkdirSync(join(directory, 'member/snap'), { recursive: true, mode: 0o700 });
  writeFileSync(join(directory, 'member/snap/db'), emptyDatabase(65_536));
  const etcd = await startEtcd('etcd', [
    `--data-dir=${directory}`,
    '--quota-backend-bytes=1000000',
  ]);
  t.teardown(() => etcd.close());
  const etcdctl = (input: string, ...args: string[]) =>
    execFileSync('etcdctl', ['--endpoints', etcd.url, ...args], { input, stdio: 'pipe' });
  etcdctl('x'.repeat(100_000), 'put', '/registry/a');
  t.throws(() => etcdctl('x'.repeat(1_000_000), 'put', 'b'), /space exceeded/);
  etcdctl('', 'snapshot', 'save', file);
  t.equal(readFileSync(file).readUInt32LE(24), 65_536);
  const { stdout, stderr } = await restore(file);
  t.match(stdout, /with 1 keys at revision \d{14}.\n.*auth: disabled. The Kubernetes API checks/);
  t.match(stdout, '(replicas: 1)', 'as many as etcd had members');
  t.match(stderr, /^Warning: etcd had the alarm NOSPACE on member \w+.*browse a Kubernetes/s);
});
