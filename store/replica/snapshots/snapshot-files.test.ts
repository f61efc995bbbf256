/** A state that is sent as files (S74), and its check in the background (S75). */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { RealClock, RealDisk } from '../../../base/node';
import { SeededRandom } from '../../../base/ports/random';
import { ManualClock } from '../../../base/test-support/manual-clock';
import type { CommandBody } from '../../command';
import { MemoryEngineSet, OverlayEngineSet, readAll } from '../../engine';
import { LevelEngineSet } from '../../engine/level/level-engine-set';
import { storeError } from '../../errors';
import type { Revision } from '../../kv';
import { KeyIndex, META_KEYS, NAMESPACE, namespaceBounds } from '../../mvcc';
import { SnapshotCheck } from '../../state';
import { recordKeyOf } from '../../test-support/record-key';
import { SimReplicas, type SimMember } from '../../test-support/sim-replicas';
import {
  ALL,
  applyAll,
  CLUSTER,
  commands,
  CONF,
  hashOf,
  put,
  SnapshotMember,
  snapshotWorld,
} from '../../test-support/snapshot-member';
import { DEFAULT_TUNING } from '../../tuning';
import { ReplicaState } from '../replica-state';

const FILES = { tuning: { filesBytesMin: 0 } };
const DELETE_ALL: CommandBody = { kind: 'deleteRange', range: ALL, withPrevious: false };
/** A receiver of files reads only the changes after the stored index. */
const ALWAYS_STORED = {
  storedIndex: { ...DEFAULT_TUNING.storedIndex, replayedBytesMin: 20_000, replayedFactor: 0 },
};
const noPause = (): Promise<void> => Promise.resolve();

async function sendsFiles({ applier }: SnapshotMember): Promise<boolean> {
  const snapshot = await applier.snapshot();
  snapshot.close();
  return snapshot.hasFallback === true;
}

/** All records that a stream has, which are equal on equal members. */
async function recordsOf({ state }: SnapshotMember): Promise<string[]> {
  const source = state.current.export();
  const check = new SnapshotCheck((await source.meta()).header);
  const records: string[] = [];
  for (let piece = await source.next(1e6); piece; piece = await source.next(1e6)) {
    check.look(piece, ({ key, value }) => {
      if (key[0] !== NAMESPACE.meta) records.push(Buffer.concat([key, value]).toString('hex'));
    });
  }
  source.close();
  check.finish();
  return records;
}

t.test('LevelDB is sent at each step of a compaction, which then goes on', async (t) => {
  const root = mkdtempSync(join(tmpdir(), 'keelson-snapshot-files-'));
  t.teardown(() => rmSync(root, { recursive: true, force: true }));
  const open = async (name: string, keysMax: number): Promise<SnapshotMember> => {
    const directory = join(root, name);
    const level = new LevelEngineSet({ disk: new RealDisk(directory), root: directory });
    const engines = new OverlayEngineSet(level, { clock: new RealClock() });
    const batchLimits = { keysMax, bytesMax: 1e6 };
    const member = await SnapshotMember.open(engines, { tuning: { ...FILES.tuning, batchLimits } });
    // The test runs the slices.
    member.assembled.scheduler.stop();
    return member;
  };
  const source = await open('source', 40);
  await source.apply(...Array.from({ length: 45 }, (_, i) => put(`key ${i}`, 'old')));
  await source.state.current.flush();
  await source.apply(DELETE_ALL, put('key 7', 'new'), {
    kind: 'compact',
    revision: 48 as Revision,
  });
  const receivers: SnapshotMember[] = [];
  for (let isMore = true; isMore; isMore = await source.state.current.compactSlice(9)) {
    const away = await open(`away ${receivers.length}`, 8);
    receivers.push(away);
    await away.install(await source.send(away, 10_000));
    t.equal(await hashOf(away), await hashOf(source));
    await away.state.current.checks.received.run(noPause);
    while (await away.state.current.compactSlice());
  }
  t.ok(receivers.length > 4);
  for (const away of receivers) {
    t.same(await recordsOf(away), await recordsOf(source));
    t.equal(away.state.current.stateHash(), source.state.current.stateHash());
    await away.state.close();
  }
  await source.state.close();
});

t.test('a receiver builds one index, from files and from records', async (t) => {
  const storedIndex = { ...DEFAULT_TUNING.storedIndex, stopBytesMin: Infinity };
  for (const tuning of [{ storedIndex }, {}, FILES.tuning]) {
    const { source, away } = await snapshotWorld('one index', 1_500, { tuning });
    const puts = t.capture(KeyIndex.prototype, 'put', Reflect.get(KeyIndex.prototype, 'put'));
    await away.install(await source.send(away));
    const indexes = new Set(puts().map(({ receiver }) => receiver));
    puts.restore();
    const { index } = away.state.current;
    t.ok(indexes.size === 1 && indexes.has(index), 'it serves from the one that its check built');
    t.strictSame(away.state.current.tableSizes(), source.state.current.tableSizes());
    for (const member of [source, away]) await member.apply(put('a', 'later'), DELETE_ALL);
    const restarted = await SnapshotMember.open(away.engines.killed(), { tuning });
    t.equal(await hashOf(restarted), await hashOf(source));
    t.equal(restarted.state.current.index.history.length, index.history.length);
  }
});

t.test("the receiver keeps no record of the sender's engine", async (t) => {
  const options = { ...FILES, clock: new ManualClock(), retainsHistory: true };
  const { source, away } = await snapshotWorld('own records', 200, options);
  await source.apply({ kind: 'compact', revision: 150 as Revision });
  await source.state.current.retainer.erase();
  source.state.current.retainer.passes.wanted = undefined;
  source.state.current.retainer.passes.reclaimed();
  const unknown = Uint8Array.of(NAMESPACE.meta, ...utf8('of a later release'));
  source.engines.current.corrupt(unknown, utf8('value'));
  t.ok(source.engines.current.getSync(META_KEYS.retention));
  await away.applier.install(await source.send(away));
  const engine = away.engines.current;
  t.ok(away.state.current.checks.received.isUnchecked);
  t.notOk(engine.getSync(META_KEYS.retention) ?? engine.getSync(unknown));
  t.equal((await readAll(engine, namespaceBounds(NAMESPACE.journal))).length, 1);
  t.equal(away.state.current.durableAppliedIndex(), source.state.current.applied().index);
  t.same(away.state.installedSnapshot(), source.state.current.applied());
});

t.test('a small state, a fallback and a state under a corrupt alarm go as records', async (t) => {
  const source = await SnapshotMember.open(new MemoryEngineSet(), {
    tuning: { filesBytesMin: 1_000 },
  });
  t.notOk(await sendsFiles(source));
  await applyAll(source, commands(new SeededRandom('size'), 100));
  t.ok(await sendsFiles(source));
  const fallback = await source.applier.snapshot(undefined, true);
  fallback.close();
  t.notOk(fallback.hasFallback);
  const alarm = { kind: 'corrupt', memberId: CONF.voters[0]! } as const;
  await source.apply({ kind: 'alarm', alarm, isRaised: true });
  t.notOk(await sendsFiles(source));
});

t.test('files that cannot be pinned go as records, and applies go on', async (t) => {
  const { source } = await snapshotWorld('no links', 110, FILES);
  source.engines.linkFiles = async (_engine, betweenApplies) => {
    await betweenApplies(() => Promise.reject(new Error('EPERM')));
    throw new Error('unreachable');
  };
  t.notOk(await sendsFiles(source));
  await source.apply(put('still', 'applied'));
});

t.test('a reader of records rejects the header of files', async (t) => {
  const { source } = await snapshotWorld('records', 110, FILES);
  const snapshot = await source.applier.snapshot();
  snapshot.close();
  t.throws(() => new SnapshotCheck(snapshot.header), { code: 'STORE_INVALID' });
});

t.test('files are rejected unless they hold the announced, openable state', async (t) => {
  const { source, away } = await snapshotWorld('rejected', 150, FILES);
  const stranger = await SnapshotMember.open(new MemoryEngineSet(), { clusterId: '0'.repeat(16) });
  await t.rejects(source.send(stranger), { code: 'STORE_INVALID' });

  const { id, meta, header, ...earlier } = await source.applier.snapshot();
  const short = await away.applier.receive(id, meta, header);
  await short.write((await earlier.next(100))!);
  await t.rejects(short.finish(), /unexpected end of data/);
  earlier.close();

  // The engine moves on between the header and the capture.
  const linkFiles = source.engines.linkFiles.bind(source.engines);
  source.engines.linkFiles = async (engine, betweenApplies) => {
    source.engines.linkFiles = linkFiles;
    await betweenApplies(noPause);
    await source.apply(put('one', 'more'));
    return linkFiles(engine, (capture) => capture());
  };
  await t.rejects(source.send(away), /applied position does not match/);

  await source.state.current.checks.markCorrupt(storeError('STORE_CORRUPT', 'found earlier'));
  await t.rejects(source.send(away), /found earlier/);
  t.same([away.engines.count, source.engines.count], [1, 1]);
});

t.test('a defrag releases the files, and none are sent until it has ended', async (t) => {
  const { source } = await snapshotWorld('erase', 110, FILES);
  const { retainer } = source.state.current;
  const snapshot = await source.applier.snapshot();
  t.equal(source.engines.count, 2);
  await retainer.erase();
  t.equal(source.engines.count, 1);
  await t.rejects(snapshot.next(100), /being defragmented/);
  retainer.passes.reclaimed();
  t.notOk(await sendsFiles(source), 'an earlier pass has ended');
  retainer.passes.wanted = undefined;
  t.notOk(await sendsFiles(source), 'its pass runs');
  retainer.passes.reclaimed();
  t.ok(await sendsFiles(source));
});

/** The ways in which a member sends its state. */
const REQUESTS: Record<string, (member: SnapshotMember) => Promise<{ close(): void }>> = {
  files: ({ applier }) => applier.snapshot(),
  records: ({ applier }) => applier.snapshot(undefined, true),
  backup: ({ store }) => store.openSnapshot({ serializable: true }),
  rebuild: ({ store }) => store.openSnapshot({ serializable: true, withSessions: true }),
};

t.test('a request for an unchecked state finishes the check first (S75)', async (t) => {
  for (const [name, request] of Object.entries(REQUESTS)) {
    const { source, away } = await snapshotWorld(name, 150, FILES);
    await away.install(await source.send(away));
    const { received } = away.state.current.checks;
    await t.rejects(received.run(() => Promise.reject(storeError('STORE_STOPPED', 'gave way'))));
    t.ok(received.isDue);
    (await request(away)).close();
    t.notOk(received.isUnchecked, name);
    const again = await SnapshotMember.open(away.engines.killed());
    t.notOk(again.state.current.checks.received.isUnchecked);
  }
});

t.test('a state that fails its check is sent to no one, also after a restart (S75)', async (t) => {
  const { source, away } = await snapshotWorld('lost key', 150, FILES);
  // The receiver would replay all changes, and so find the loss at once.
  await source.state.current.indexStore.store();
  source.engines.current.corrupt(await recordKeyOf(source.engines.current, 'a'), undefined);
  await away.install(await source.send(away));
  const restarted = await SnapshotMember.open(away.engines.killed());
  for (const [name, request] of Object.entries(REQUESTS)) {
    await t.rejects(request(restarted), { code: 'STORE_CORRUPT' }, name);
  }
  t.notOk(restarted.state.current.checks.received.isDue);
});

t.test('a stop ends the wait for the check', async (t) => {
  const { source, away } = await snapshotWorld('stop', 150, FILES);
  await away.install(await source.send(away));
  void away.state.current.checks.received.run(() => new Promise(() => undefined));
  await new Promise(setImmediate);
  const requests = Object.values(REQUESTS).map((request) => t.rejects(request(away)));
  away.applier.stop();
  away.assembled.stop();
  await Promise.all(requests);
});

/** A sole voter whose log is gone, and a learner that is added but not started. */
async function growing(t: Test, more = {}, thresholds = {}) {
  const retention = { catchUpEntries: 0, releaseEveryEntries: 1, releaseEveryBytes: 1 };
  const snapshotStream = { chunkBytesMax: 500, chunksInFlight: 1, resumeMs: 2_000 };
  const tuning = { ...FILES.tuning, flushEntries: 1, ...thresholds };
  const config = { retention, snapshotStream, tuning, ...more };
  const cluster = new SimReplicas(t.name, 2, config, { initial: 1 });
  const [founder, member] = cluster.members as [SimMember, SimMember];
  const { simulator } = cluster;
  await cluster.start(founder);
  const { kv } = cluster.client([founder.address]);
  const write = (key: string) =>
    simulator.runUntilSettled(kv.optimisticPut(utf8(key), utf8('value'), 0 as Revision));
  for (let i = 0; i < 60; i++) await write(`key ${i}`);
  const { memberId, name, address } = member;
  await simulator.runUntilSettled(kv.memberAdd({ memberId, name, address }));
  const lines: string[] = [];
  for (const each of cluster.members) {
    each.onInfo = (message) => {
      if (message.includes('snapshot')) lines.push(message);
    };
  }
  const until = async (line: string): Promise<void> => {
    for (let i = 0; i < 3_000 && !lines.includes(line); i++) await simulator.runFor(2);
    t.ok(lines.includes(line), line);
  };
  return { cluster, simulator, founder, member, write, lines, until };
}

t.test('a new member gets the files, and checks them in the background', async (t) => {
  const { cluster, founder, member, until } = await growing(t);
  await cluster.start(member);
  await until('installed a snapshot');
  t.ok(member.engines.current.getSync(META_KEYS.unchecked));
  t.equal(founder.engines.count, 1);
  await until('verified the received snapshot');
  await cluster.stop(member);
  t.notOk(member.engines.current.getSync(META_KEYS.unchecked));
  t.same(cluster.failures, []);
});

t.test('after a bad block, the next try sends the records (S74)', async (t) => {
  const { cluster, founder, member, lines, until } = await growing(t);
  founder.engines.current.hasBadBlock = true;
  await cluster.start(member);
  await until('installed a snapshot');
  const attempt = ['sending a snapshot', 'receiving a snapshot'];
  const fallback = 'sending the snapshot in its slower form';
  t.same(lines, [...attempt, fallback, ...attempt, 'installed a snapshot']);
  t.notOk(member.engines.current.getSync(META_KEYS.unchecked));
});

t.test('a sole voter with a damaged record stops sending, and both name the block', async (t) => {
  const { cluster, simulator, founder, member, lines } = await growing(t);
  const causes: string[] = [];
  founder.onWarn = member.onWarn = (message, fields) =>
    void causes.push(`${message}: ${String(fields?.['cause'])}`);
  await simulator.runFor(500);
  founder.engines.current.corrupt(
    await recordKeyOf(founder.engines.current, 'key 30'),
    utf8('damaged'),
  );
  founder.engines.current.hasBadBlock = true;
  await cluster.start(member);
  await simulator.runFor(8_000);
  t.match(causes[0], /^rejected a snapshot: .*checksum mismatch/);
  t.match(causes.at(-1), /^failed to send a snapshot: .*is corrupt/);
  t.equal(lines.filter((line) => line === 'sending a snapshot').length, 2);
  t.same(cluster.failures, []);
});

t.test('a learner that becomes the second voter takes no files (S75)', async (t) => {
  const { cluster, member, lines, until } = await growing(t, { votesOnceCaughtUp: true });
  await cluster.start(member);
  await until('installed a snapshot');
  t.ok(lines.includes('sending the snapshot in its slower form'));
  t.notOk(member.engines.current.getSync(META_KEYS.unchecked));
});

t.test('a rebuilt member takes no files, and a damaged sole voter sends none (S75)', async (t) => {
  const { source } = await snapshotWorld('after damage', 110, FILES);
  const engines = new MemoryEngineSet();
  const rebuilt = await ReplicaState.open({
    engines,
    engine: await engines.open(),
    store: { clusterId: CLUSTER },
    random: new SeededRandom('rebuilt'),
    isRebuilt: true,
    onDamage: t.error.bind(t),
  });
  const files = await source.applier.snapshot();
  await t.rejects(rebuilt.receive(files.id, files.meta, files.header), /last state was corrupt/);
  files.close();
  source.state.damage.report(storeError('STORE_CORRUPT', 'found by a read'));
  t.notOk(await sendsFiles(source));
});

t.test('a lost receiver pins no files, and then gets them again (S74)', async (t) => {
  const { cluster, simulator, founder, member, write, lines, until } = await growing(t);
  Object.assign(cluster.network.conditions, { delayMinMs: 20, delayMaxMs: 20 });
  await cluster.start(member);
  await until('receiving a snapshot');
  cluster.kill(member);
  t.match(await write('meanwhile'), { succeeded: true });
  t.equal(founder.engines.count, 2);
  await simulator.runFor(2_600);
  t.equal(founder.engines.count, 1);
  await cluster.start(member);
  await simulator.runFor(10_000);
  await until('verified the received snapshot');
  t.notOk(lines.some((line) => line.includes('slower')));
});

t.test('a learner whose check fails stops, and is rebuilt from records (S7, S75)', async (t) => {
  const { cluster, simulator, founder, member, until } = await growing(t, {}, ALWAYS_STORED);
  const key = await recordKeyOf(founder.engines.current, 'key 7');
  const value = founder.engines.current.getSync(key);
  founder.engines.current.corrupt(key, undefined);
  await cluster.start(member);
  await until('installed a snapshot');
  founder.engines.current.corrupt(key, value);
  await simulator.runFor(2_000);
  t.match(cluster.failures, [{ code: 'STORE_CORRUPT' }]);
  cluster.kill(member);
  cluster.mayRebuild = true;
  await cluster.start(member);
  t.same(member.engines.current.getSync(key), value);
  t.notOk(member.engines.current.getSync(META_KEYS.unchecked));
});
