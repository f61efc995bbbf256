/** The writer of etcd's file, judged by keelson's reader. cluster-test/differential/etcd has etcd's verdict. */
import { EventEmitter, once } from 'node:events';
import { deepStrictEqual } from 'node:assert';
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import t, { type Test } from 'tap';
import { NO_ID } from '../../base/encoding/hex-id';
import { RealDisk } from '../../base/node';
import { nullLogger } from '../../base/ports/logger';
import { SeededRandom } from '../../base/ports/random';
import { ManualClock } from '../../base/test-support/manual-clock';
import { isLongRun } from '../../base/test-support/run-size';
import { complementOf } from '../../store/alarm';
import type { AuthChange } from '../../store/auth';
import type { CommandBody } from '../../store/command';
import { planRestore, restoreState } from '../state/restore';
import { MemoryEngineSet } from '../../store/engine';
import type { SnapshotPiece } from '../../store/etcd/served-member';
import { SnapshotReadings } from '../../store/replica/snapshots/snapshot-readings';
import { StateStore } from '../../store/state';
import {
  ALL,
  at,
  Bench,
  CLUSTER,
  CONF,
  LEASE,
  put,
  remove,
  seeded,
} from '../../store/state/test-support';
import { tuningWith } from '../../store/tuning';
import { restoreMember } from '../restore/restore';
import { inspectSnapshot } from '../save/snapshot';
import { prepareTarget } from '../save/snapshot-target';
import { Bbolt } from './bbolt';
import { BRANCH } from './bbolt-format';
import { BboltWriter } from './bbolt-writer';
import { withKeelsonSnapshot } from './convert';
import { Downloads } from './downloads';
import { readEtcdState } from './etcd-state';
import type { ScratchDisk } from './spool';

t.setTimeout(280_000);

const databaseOf = (bytes: Buffer): Bbolt =>
  new Bbolt({ size: bytes.length, read: (target, from) => void bytes.copy(target, 0, from) });

async function bytesOf(pieces: AsyncIterable<SnapshotPiece>): Promise<Buffer> {
  const blobs = [];
  for await (const { blob } of pieces) blobs.push(blob);
  return Buffer.concat(blobs);
}

/** A member's downloads, on a disk that counts its open files. */
function memberOf(t: Test, store: StateStore) {
  const directory = t.testdir();
  const clock = new ManualClock();
  const real = new RealDisk(directory);
  const seen = { openFiles: 0, freeBytes: Infinity, warning: '', onSpill: (): void => undefined };
  const files = new EventEmitter();
  const disk: ScratchDisk = {
    remove: (path) => real.remove(path),
    freeBytes: () => Promise.resolve(seen.freeBytes),
    open: async (path, options) => {
      seen.onSpill();
      const file = await real.open(path, options);
      const close = file.close.bind(file);
      seen.openFiles += 1;
      file.close = () => {
        seen.openFiles -= 1;
        if (seen.openFiles === 0) files.emit('none');
        return close();
      };
      return file;
    },
  };
  const logger = { ...nullLogger, warn: (message: string) => void (seen.warning = message) };
  const downloads = new Downloads({ disk, clock, logger });
  const exportState = () => store.export('backup');
  const readings = new SnapshotReadings({ clock, exportState, onDamage: () => undefined });
  const download = (signal = new AbortController().signal) =>
    downloads.file({ open: () => readings.open(), signal });
  const save = async () => {
    const path = join(directory, 'backup');
    const bytes = await bytesOf(download());
    writeFileSync(path, bytes);
    return { path, bytes };
  };
  return { directory, clock, seen, files, download, save };
}

function restore(source: string, skipHashCheck = false): Promise<StateStore> {
  const settings = { skipHashCheck, keepsHistory: true, tokenSeed: '' };
  const options = { ...settings, scratch: `${source}.scratch`, onProgress: undefined };
  return withKeelsonSnapshot(source, options, async ({ snapshot }) => {
    const plan = await planRestore(snapshot, { bumpRevision: 0 });
    const engines = new MemoryEngineSet();
    const members = [{ memberId: CLUSTER, name: 'a', address: 'a:1' }];
    const identify = () => ({ clusterId: CLUSTER, members });
    await restoreState({ engines }, plan, { memberCount: 1, identify });
    return StateStore.open({ engine: await engines.open(), clusterId: CLUSTER });
  });
}

/** All that clients can learn of a state. */
async function contentOf(store: StateStore): Promise<unknown[]> {
  const hash = await store.events.historyHash(at(0));
  const { isEnabled, revision: authRevision, users, roles } = store.auth();
  const leases = [...store.leases()].map((each) =>
    [each.leaseId, each.ttlSeconds, each.remainingSeconds].join(),
  );
  const content: unknown[] = [store.revision(), store.compactRevision(), hash, leases.sort()];
  content.push(isEnabled, authRevision, [...users], [...roles], await store.ranges.list(ALL));
  for (let main = Math.max(2, store.compactRevision()); main <= store.revision(); main++) {
    const revision = at(main);
    content.push(await store.ranges.list(ALL, { revision }));
    for (let fromSub: number | undefined = 0; fromSub !== undefined;) {
      const part = await store.events.readPart({ revision, fromSub, needs: () => 'previous' });
      content.push(...part.events);
      fromSub = part.nextSub;
    }
  }
  return content;
}

function expectSame(what: string, found: unknown, wanted: unknown): void {
  const plain = (_name: string, value: unknown): unknown => {
    if (value instanceof Uint8Array) return [...value];
    return (value as { type?: unknown } | null)?.type === 'Buffer'
      ? (value as { data: unknown }).data
      : value;
  };
  const [a, b] = [found, wanted].map((each) => JSON.parse(JSON.stringify(each, plain)) as unknown);
  deepStrictEqual(a, b, `${what} differs`);
}

/** Turns authentication on, with two users. */
function authCommands(): CommandBody[] {
  const range = { start: Uint8Array.of(1), end: Uint8Array.of(9) };
  const changes = ['root', 'user'].flatMap((name): AuthChange[] => [
    { kind: 'userAdd', user: name, passwordHash: '' },
    { kind: 'roleAdd', role: name },
    { kind: 'userGrantRole', user: name, role: name },
  ]);
  changes.push({ kind: 'roleGrantPermission', role: 'user', permission: { kind: 'read', range } });
  changes.push({ kind: 'enable', tokenSecret: 'ab'.repeat(32) });
  return changes.map((change) => ({ kind: 'auth', change }));
}

/** A command on 40 keys and one lease. Many delete enough keys for a range delete. */
function randomCommand(random: SeededRandom, revision: number): CommandBody {
  const first = 10 + random.below(40);
  const choice = random.below(20);
  if (choice < 3) return remove(String(first), String(first + random.below(20)));
  if (choice < 6) return { kind: 'leaseGrant', leaseId: LEASE, ttlSeconds: 5 };
  if (choice < 7) return { kind: 'leaseRevoke', leaseId: LEASE };
  if (choice < 9) return { kind: 'compact', revision: at(Math.max(1, revision - random.below(8))) };
  const leaseId = random.pick([NO_ID, NO_ID, LEASE]);
  const success = Array.from({ length: 1 + random.below(9) }, (_, i) =>
    put(String(first + i), 'v'.repeat(random.below(30)), leaseId),
  );
  if (choice < 13) success.push(remove('10', String(first)));
  return { kind: 'txn', txn: { compare: [], success, failure: [] } };
}

t.test(
  'a backup after large deletes, and during compactions, restores the same state',
  async (t) => {
    for (let seed = 0; seed < (isLongRun ? 60 : 6); seed++) {
      await t.test(`seed ${seed}`, async (t) => {
        const random = new SeededRandom(`backup ${seed}`);
        const bench = await Bench.open(undefined, {
          tuning: tuningWith({ batchLimits: { keysMax: 3, bytesMax: 400 } }),
        });
        const { store } = bench;
        const { save } = memberOf(t, store);
        await bench.apply(...authCommands());
        for (let step = 0; step <= 90; step++) {
          await bench.apply(randomCommand(random, store.revision()));
          if (random.below(3) === 0) await store.compactSlice(3);
          if (step % 30 !== 0) continue;
          const { path, bytes } = await save();
          expectSame('the state', await contentOf(await restore(path)), await contentOf(store));
          t.notOk(bytes.includes(store.auth().tokenSecret));
        }
      });
    }
  },
);

t.test('a full store that has dropped all history', async (t) => {
  const memberId = CONF.voters[0]!;
  const ids = [...CONF.voters, ...CONF.learners];
  const initialMembers = ids.map((id) => ({ memberId: id, name: id, address: `${id}:1` }));
  const bench = await Bench.open(undefined, { initialMembers });
  await bench.apply(put('a', '1'), put('b', '2'), put('a', '3'));
  await bench.apply(
    { kind: 'leaseGrant', leaseId: LEASE, ttlSeconds: 900 },
    { kind: 'leaseCheckpoint', term: 1, checkpoints: [{ leaseId: LEASE, remainingSeconds: 7 }] },
    remove('a'),
    { kind: 'alarm', alarm: { kind: 'noSpace', memberId }, isRaised: true },
    { kind: 'compact', revision: at(5) },
    { kind: 'alarm', alarm: complementOf({ kind: 'corrupt', memberId }), isRaised: true },
  );
  const { path, bytes } = await memberOf(t, bench.store).save();
  expectSame('the state', await contentOf(await restore(path)), await contentOf(bench.store));
  t.has(await inspectSnapshot(path), {
    revision: 5,
    compactRevision: 6,
    keys: 1,
    clusterId: CLUSTER,
  });
  t.same(readEtcdState(databaseOf(bytes), true, '').alarms, [
    `NOSPACE on member ${memberId}`,
    `CORRUPT on member ${memberId}`,
  ]);
  const revisions = [...databaseOf(bytes).entries('key')].map(({ key }) => key.readUInt32BE(4));
  t.same(revisions, [3, 6], 'etcdutl bumps from the last record');
});

t.test(
  'a restored member has a cluster ID that depends on the file and the revision',
  async (t) => {
    const bench = await Bench.open();
    await bench.apply({ kind: 'leaseGrant', leaseId: LEASE, ttlSeconds: 900 });
    await bench.apply(
      put('a', '1'),
      put('b', '2'),
      put('a', ''),
      put('c', 'c'.repeat(9000), LEASE),
    );
    await bench.apply(remove('b'), { kind: 'compact', revision: at(3) });
    const { directory, save } = memberOf(t, bench.store);
    const { path } = await save();
    let count = 0;
    const idOf = async (bumpRevision: number): Promise<string> => {
      const dataDir = join(directory, String(count++));
      return (await restoreMember(path, { dataDir, bumpRevision })).identity.clusterId;
    };
    const ids = [await idOf(0), await idOf(5)];
    t.same([await idOf(0), await idOf(5)], ids);
    await bench.apply({ kind: 'leaseGrant', leaseId: CLUSTER, ttlSeconds: 900 });
    await save();
    t.equal(new Set([...ids, await idOf(0), await idOf(5)]).size, 4);
  },
);

t.test('a backup may be replaced, and a damaged one is rejected', async (t) => {
  const { path, bytes } = await memberOf(t, (await seeded()).store).save();
  for (const content of [bytes, gzipSync(bytes)]) {
    writeFileSync(path, content);
    await t.resolves(prepareTarget(path, false));
  }
  writeFileSync(path, Buffer.from(bytes).fill(0, 512, 4096));
  await t.rejects(prepareTarget(path, false), /--force/, "etcd's own database is not");
  const changed = (offset: number) => Buffer.from(bytes).fill(1, offset, offset + 1);
  for (const content of [changed(540), changed(20_000), bytes.subarray(0, 600)]) {
    writeFileSync(path, content);
    await t.rejects(inspectSnapshot(path), /is corrupt/);
    await t.rejects(restore(path), /is corrupt/);
  }
  for (const content of [changed(540), bytes.subarray(0, -32)]) {
    writeFileSync(path, content);
    t.equal((await restore(path, true)).revision(), 4, 'unless --skip-hash-check is given');
  }
});

t.test('reused buffers leave nothing in the gaps of later pages', (t) => {
  const writer = new BboltWriter();
  for (const name of ['a', 'b']) {
    writer.add(Buffer.from('key'), Buffer.alloc(4000, 0xff));
    writer.endBucket(name);
    writer.take();
  }
  writer.endBucket('empty');
  t.notOk(writer.take().includes(0xff));
  t.end();
});

t.test('trees of any height have their entries, and no branch with one child', (t) => {
  const value = Buffer.alloc(4000);
  for (const length of [0, 1, 2, 118, 119, 120, 121, 237, 238, 118 * 119 + 2]) {
    const keys = Array.from({ length }, (_, i) => String(100_000 + i));
    const writer = new BboltWriter();
    for (const key of keys) writer.add(Buffer.from(key), value);
    writer.endBucket('bucket');
    const file = writer.finish(new Uint8Array(0));
    const bytes = Buffer.concat([file.head, writer.take()]);
    t.equal(databaseOf(bytes).lastKey('bucket')?.toString(), keys.at(-1));
    const found = [...databaseOf(bytes).entries('bucket')].map(({ key }) => key.toString());
    t.ok(bytes.length === file.bytes && found.join() === keys.join(), `${length} leaves`);
    for (let page = 0; page < bytes.length; page += 4096) {
      if (bytes[page + 8] === BRANCH && bytes[page + 10]! < 2) t.fail(`a branch at ${page}`);
    }
  }
  t.end();
});

t.test('a store that is spooled to disk', async (t) => {
  const bench = await Bench.open();
  const random = new SeededRandom('large');
  const values = Array.from({ length: 480 }, (_, i) =>
    String(i % 10).repeat(i % 20 === 0 ? 1_500_000 : random.below(9000)),
  );
  await bench.apply(...values.map((value) => put(String(random.below(300)), value)));

  await t.test('has every version, in a dense file', async (t) => {
    const { save, seen } = memberOf(t, bench.store);
    const { bytes } = await save();
    const found = [...readEtcdState(databaseOf(bytes), true, '').changes];
    t.ok(values.every((value, i) => Buffer.from(value).equals(found[i]!.pair!.value)));
    t.ok(bytes.length < 1.1 * values.join('').length);
    t.equal(seen.openFiles, 0);
  });

  await t.test('frees the file of a client that leaves or stalls', async (t) => {
    const { download, seen, files, clock, directory } = memberOf(t, bench.store);
    const leaving = download();
    const stalling = [download(), download(), download()] as const;
    for (const each of [leaving, ...stalling]) await each.next();
    t.same([seen.openFiles, readdirSync(directory)], [4, []]);
    await t.rejects(download().next(), { code: 'STORE_OVERLOADED' });
    await leaving.return(undefined);
    t.equal(seen.openFiles, 3);
    clock.advance(150_000);
    t.equal(seen.openFiles, 3, 'a link of 10 kB/s takes that long for one buffer');
    clock.advance(150_000);
    await once(files, 'none');
    for (const each of stalling) await t.rejects(each.next(), /idle/);
    const abort = new AbortController();
    seen.onSpill = () => abort.abort(new Error('left during the export'));
    await t.rejects(download(abort.signal).next(), /left during the export/);
    t.same([seen.openFiles, clock.pending], [0, 0]);
  });

  await t.test('fails with a remedy if the disk fills up', async (t) => {
    const { save, seen } = memberOf(t, bench.store);
    seen.onSpill = () => void (seen.freeBytes = 100_000_000);
    const message = /needs free space.*keelson snapshot save/;
    await t.rejects(save(), { code: 'failedPrecondition', message });
    t.match(seen, { openFiles: 0, warning: message });
    seen.freeBytes = Infinity;
    seen.onSpill = () => {
      throw new Error('EROFS');
    };
    await t.rejects(save(), /EROFS.*keelson snapshot save/, 'or is read-only');
  });
});
