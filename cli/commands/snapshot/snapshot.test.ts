/** `keelson snapshot` on files: what is damaged is named, and what is restored opens (S7). */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { truncateSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { crc32 } from '../../../base/encoding/crc32';
import { nullLogger } from '../../../base/ports/logger';
import { RealClock, RealDisk, systemRandom } from '../../../base/node';
import { SeededRandom } from '../../../base/ports/random';
import { SimNetwork, Simulator } from '../../../base/test-support/simulator';
import { createLog, type SnapshotMeta } from '../../../raft';
import { LevelEngineSet } from '../../../store/engine/level/level-engine-set';
import type { Revision } from '../../../store/kv';
import { Replica } from '../../../store/replica';
import { StateImport, StateStore } from '../../../store/state';
import { Bench, CLUSTER, CONF, put } from '../../../store/state/test-support';
import {
  readClusterFile,
  dataPaths,
  makePrivateDirectory,
} from '../../../setup/data-dir/data-directory';
import { writeMemberFile } from '../../../setup/data-dir/member-file';
import {
  checkSnapshotFile,
  openSnapshotFile,
  readState,
  writeSnapshotFile,
} from '../../../backup/file/snapshot-file';
import { revisionAtTime } from '../../../store/first-revision';
import { runMemberRestore, runSnapshotRestore } from './restore';
import { runVerify } from '../verify/verify';

/** A snapshot file with 50 keys at revision 51, in a directory of its own. */
async function snapshotFile(t: Test): Promise<{ root: string; path: string }> {
  const root = mkdtempSync(join(tmpdir(), 'keelson-snapshot-'));
  t.teardown(() => rmSync(root, { recursive: true, force: true }));
  const path = join(root, 'backup');
  const bench = await Bench.open();
  for (let i = 0; i < 50; i++) await bench.apply(put(`key ${i}`, 'v'.repeat(i)));
  const source = bench.store.export('backup');
  async function* pieces(): AsyncGenerator<Uint8Array> {
    for (let piece = await source.next(999); piece !== undefined; piece = await source.next(999)) {
      yield piece;
    }
  }
  await writeSnapshotFile(
    path,
    { madeMs: 1_700_000_000_000, header: (await source.meta()).header },
    pieces(),
  );
  return { root, path };
}

async function check(path: string): Promise<string> {
  try {
    const { keys, header } = await checkSnapshotFile(await openSnapshotFile(path));
    return `${keys} keys at revision ${header.applied.revision}`;
  } catch (error) {
    return (error as Error).message;
  }
}

t.test('one flipped bit anywhere in a snapshot is found, and its place is named', async (t) => {
  const { path } = await snapshotFile(t);
  t.equal(await check(path), '50 keys at revision 51');
  const whole = readFileSync(path);
  const random = new SeededRandom('flips');
  for (let i = 0; i < 300; i++) {
    const at = i < 40 ? i : random.below(whole.length);
    const bytes = Uint8Array.from(whole);
    bytes[at]! ^= 1 << random.below(8);
    writeFileSync(path, bytes);
    const said = await check(path);
    const place = Number(/corrupt at byte (\d+)/.exec(said)?.[1] ?? 0);
    const isNamed = /corrupt at byte|not a keelson snapshot|unsupported format/.test(said);
    if (!isNamed || place > at) t.fail(`byte ${at}: ${said}`);
  }
  writeFileSync(path, whole);
  for (let length = whole.length - 1; length > 0; length -= 97) {
    truncateSync(path, length);
    t.match(await check(path), /corrupt at byte \d+|not a keelson snapshot/, `${length} bytes`);
  }
});

t.test('a snapshot with padding, as 0.6.0 sent it to etcdctl, is as good', async (t) => {
  const { path } = await snapshotFile(t);
  const plain = readFileSync(path).subarray(0, -32);
  const padded = Buffer.concat([plain], plain.length + 514 - ((plain.length + 2) % 512));
  padded.writeUInt16BE(padded.length - plain.length, padded.length - 2);
  padded.writeUInt32BE(2, 8);
  const headBytes = 24 + padded.readUInt32BE(12);
  padded.writeUInt32BE(crc32(padded.subarray(0, headBytes)), headBytes);
  const bytes = Buffer.concat([padded, createHash('sha256').update(padded).digest()]);
  t.equal(bytes.length % 512, 32, 'but for its checksum');
  writeFileSync(path, bytes);
  const whole = await check(path);
  t.match(whole, /50 keys/);
  for (const at of [-1, -33, -34, -40]) {
    const damaged = Buffer.from(bytes);
    damaged.writeUInt8(damaged.at(at)! ^ 1, bytes.length + at);
    writeFileSync(path, damaged);
    t.match(await check(path), /corrupt at byte/, `bit at ${at}`);
  }
});

t.test('a transfer that breaks leaves nothing that looks whole', async (t) => {
  const { root, path } = await snapshotFile(t);
  const broken = writeSnapshotFile(
    join(root, 'broken'),
    await openSnapshotFile(path),
    // eslint-disable-next-line @typescript-eslint/require-await -- a stream that fails at once
    (async function* () {
      yield new Uint8Array(10);
      throw new Error('the line went dead');
    })(),
  );
  await t.rejects(broken, /the line went dead/);
  t.same(readdirSync(root), ['backup']);
});

t.test('a backup removes what a killed backup to the same file left', async (t) => {
  const { root, path } = await snapshotFile(t);
  const killed = 'again.0123456789abcdef.partial';
  const other = 'other.0123456789abcdef.partial';
  for (const name of [killed, other]) {
    writeFileSync(join(root, name), 'secrets');
    utimesSync(join(root, name), 1, 1);
  }
  const file = await openSnapshotFile(path);
  await writeSnapshotFile(join(root, 'again'), file, readState(file));
  t.same(readdirSync(root).sort(), ['again', 'backup', other]);
});

t.test('of two backups to one file at once, the last one stays, and is whole', async (t) => {
  const { root, path } = await snapshotFile(t);
  const file = await openSnapshotFile(path);
  let release: () => void = () => undefined;
  const held = new Promise<void>((resolve) => (release = resolve));
  async function* slowly(): AsyncGenerator<Uint8Array> {
    for await (const piece of readState(file)) {
      yield piece.subarray(0, 100);
      await held;
      yield piece.subarray(100);
    }
  }
  const twice = join(root, 'twice');
  const slow = writeSnapshotFile(twice, file, slowly());
  await writeSnapshotFile(twice, { ...file, madeMs: 1 }, readState(file));
  t.match(await check(twice), /^50 keys/);
  release();
  await slow;
  t.match(await check(twice), /^50 keys/);
  t.same(readdirSync(root).sort(), ['backup', 'twice']);
});

t.test('a restore refuses what is there, and a damaged file before it begins', async (t) => {
  const { root, path } = await snapshotFile(t);
  const dataDir = join(root, 'data');
  const flags = { dataDir, replicas: 1, bumpRevision: 5 };
  mkdirSync(dataDir);
  writeFileSync(join(dataDir, 'precious'), '');
  await t.rejects(runSnapshotRestore(path, flags), /data is not empty; nothing was changed/);
  rmSync(join(dataDir, 'precious'));
  const bytes = readFileSync(path);
  bytes[bytes.length - 100]! ^= 1;
  writeFileSync(path, bytes);
  await t.rejects(runSnapshotRestore(path, flags), /corrupt at byte/);
  t.same(readdirSync(dataDir), []);
  t.notOk(existsSync(`${dataDir}.restoring`));
});

t.test(
  'a restore starts above every revision of the store, and of earlier restores (S97)',
  async (t) => {
    const { root, path } = await snapshotFile(t);
    let restores = 0;
    const restored = async (run: typeof runMemberRestore, flags = {}) => {
      const dataDir = join(root, `data ${++restores}`);
      const said = await printed(() => run(path, { dataDir, replicas: 1, ...flags }));
      const [, clusterId, revision] = /cluster (\w+) .* at revision (\d+)/.exec(said)!;
      return {
        clusterId,
        revision: Number(revision),
        hasHistory: said.includes('History is kept'),
        isProvisional: said.includes('first leader raises'),
      };
    };
    for (const run of [runSnapshotRestore, runMemberRestore]) {
      const beforeMs = Date.now();
      const first = await restored(run);
      const second = await restored(run);
      t.ok(first.revision >= revisionAtTime(beforeMs, 0) && second.revision > first.revision);
      t.not(second.clusterId, first.clusterId);
      t.match(first, { hasHistory: false, isProvisional: false });
      t.match(await restored(run, { bumpRevision: 0 }), { revision: 51, hasHistory: true });
      t.match(await restored(run, { bumpRevision: 7 }), { revision: 58, hasHistory: false });
    }
    const member = (name: string, port: number, bumpRevision?: number) =>
      restored(runMemberRestore, {
        name,
        initialAdvertisePeerUrls: `http://127.0.0.1:${port}`,
        initialCluster: 'a=http://127.0.0.1:1,b=http://127.0.0.1:2',
        bumpRevision,
      });
    const isMarked = () =>
      readFileSync(join(root, `data ${restores}/keelson/member.json`)).includes(
        'provisionalRevision',
      );
    const a = await member('a', 1);
    t.match(a, { revision: 52, isProvisional: true });
    t.ok(isMarked());
    t.strictSame(await member('b', 2), a, 'the members of one restore agree');
    const bumped = await member('b', 2, 1);
    t.match(bumped, { revision: 52, isProvisional: false });
    t.notOk(isMarked());
    t.not(bumped.clusterId, a.clusterId, 'a member that expects no raise is of another cluster');
  },
);

/** What `keelson verify` prints. */
function verified(directory: string): Promise<string> {
  return printed(() => runVerify(directory));
}

async function printed(run: () => Promise<unknown>): Promise<string> {
  const write = process.stdout.write.bind(process.stdout);
  let said = '';
  process.stdout.write = (text) => (said += String(text)) !== '';
  try {
    await run();
  } finally {
    process.stdout.write = write;
    process.exitCode = 0;
  }
  return said;
}

t.test(
  'verify accepts a state that a crash left ahead of its log, if it may be (R43)',
  async (t) => {
    const { root } = await snapshotFile(t);
    const directory = join(root, 'member');
    const memberId = '00000000000000aa';
    const disk = new RealDisk(directory);
    const clusterId = CLUSTER;
    makePrivateDirectory(directory);
    writeMemberFile(directory, { clusterId, memberId, name: 'member' });
    const bench = await Bench.open();
    await bench.apply(put('a', '1'));
    const { random } = systemRandom();
    const log = { disk, directory: 'wal', clusterId, memberId, random, logger: nullLogger };
    await createLog({ ...log, clock: new RealClock() }, bench.store.applied() as SnapshotMeta);
    await bench.apply(put('a', '2'), put('a', '3'));
    const engines = new LevelEngineSet({ disk, root: directory });
    const engine = await engines.open();
    const source = bench.store.export('backup');
    const sink = new StateImport({ engine, clusterId, header: (await source.meta()).header });
    for (let piece = await source.next(999); piece !== undefined; piece = await source.next(999)) {
      await sink.write(piece);
    }
    await sink.finish();
    await engines.close();
    const said = await verified(directory);
    t.match(said, /^member: ok, revision 4, 1 keys, last log index 3, term 1/);
    // What was applied after the snapshot has to be in the log.
    const later = new LevelEngineSet({ disk, root: directory });
    const store = await StateStore.open({ engine: await later.open(), clusterId });
    await store.apply(bench.entries([put('a', '4')]), CONF);
    await later.close();
    t.match(
      await verified(directory),
      /^member: CORRUPT WAL: last index 1 is below applied index 4/,
    );
    await disk.close();
  },
);

t.test('a restored cluster elects a leader and goes on above the old revisions', async (t) => {
  const { root, path } = await snapshotFile(t);
  const dataDir = join(root, 'data');
  await runSnapshotRestore(path, { dataDir, replicas: 1, bumpRevision: 1_000 });
  const paths = dataPaths(dataDir);
  const { clusterId, members } = readClusterFile(paths)!;
  const [member] = members;
  const directory = paths.member(member!.name);
  const disk = new RealDisk(directory);
  const simulator = new Simulator('restored');
  const process = simulator.process('restored');
  const replica = await Replica.open({
    config: { clusterId, ...member!, peers: members, isLogCreationAllowed: false },
    // Virtual time would run ahead of the real disk.
    clock: new RealClock(),
    random: simulator.random,
    disk,
    network: new SimNetwork(simulator).of(process),
    engines: new LevelEngineSet({ disk, root: directory }),
  });
  const ended = replica.run();
  const put = replica.kv.optimisticPut(utf8('new'), utf8('1'), 0 as Revision);
  t.equal((await put).revision, 1_052);
  await replica.close();
  await ended;
  await disk.close();
});

t.test('restore and verify show progress on a terminal, and clear it', async (t) => {
  const { root, path } = await snapshotFile(t);
  const dataDir = join(root, 'restored');
  t.intercept(process.stderr, 'isTTY', { value: true });
  const writes = t.capture(process.stderr, 'write', () => true);
  await runSnapshotRestore(path, { dataDir, replicas: 1, bumpRevision: 1 });
  await runVerify(dataDir);
  t.same(
    writes().map(({ args }) => String(args[0]).replace('\r\u001b[K', '')),
    ['checking: 0 MiB', 'restoring replica-1: 0 MiB', '', 'verifying: 0 MiB', ''],
  );
});

t.test('a restore continues if its progress cannot be written', async (t) => {
  const { root, path } = await snapshotFile(t);
  t.intercept(process.stderr, 'isTTY', { value: true });
  const writes = t.capture(process.stderr, 'write', () =>
    process.stderr.emit('error', new Error('write EPIPE')),
  );
  await runSnapshotRestore(path, { dataDir: join(root, 'data'), replicas: 1, bumpRevision: 1 });
  t.ok(writes().length > 0 && existsSync(join(root, 'data', 'cluster.json')));
});
