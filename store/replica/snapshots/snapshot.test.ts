/**
 * A snapshot replaces a state in use (R43, R85, S35): its effect on the member's watches, reads,
 * proposals and leases. Crashes are covered by `snapshot-crash.test.ts`.
 */
import { mkdtempSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t from 'tap';
import { fromUtf8, utf8 } from '../../../base/encoding/bytes';
import { KeelsonError } from '../../../base/error';
import { RealDisk } from '../../../base/node';
import { SeededRandom } from '../../../base/ports/random';
import type { CommandBody } from '../../command';
import { LevelEngineSet } from '../../engine/level/level-engine-set';
import type { StoreError } from '../../errors';
import type { ListResult, Revision, WatchBatch } from '../../kv';
import {
  ALL,
  applyAll,
  commands,
  entries,
  hashOf,
  put,
  SnapshotMember,
  snapshotWorld as world,
} from '../../test-support/snapshot-member';
import type { WatchSink } from '../../wire';

const LEASE = '00000000000000aa';
const at = (revision: number): Revision => revision as Revision;

/** A watch sink that accepts at most `room` batches. */
class Watched implements WatchSink {
  readonly batches: WatchBatch[] = [];
  ended: StoreError | undefined;
  room: number;

  constructor(room = Number.POSITIVE_INFINITY) {
    this.room = room;
  }

  offer(batch: WatchBatch): boolean {
    if (this.room <= 0) return false;
    this.room -= 1;
    this.batches.push(batch);
    return true;
  }

  end(error: StoreError): void {
    this.ended = error;
  }

  /** Every event, with what was there before. */
  get events(): string[] {
    return this.batches.flatMap((batch) => {
      if (batch.kind !== 'events') return [];
      return batch.events.map(({ kind, keyValue, previous }) => {
        const { key, value, modRevision } = keyValue;
        const before = previous === undefined ? '-' : fromUtf8(previous.value);
        return `${modRevision} ${kind} ${fromUtf8(key)}=${fromUtf8(value)} was ${before}`;
      });
    });
  }
}

/** Lets everything that needs no clock come to rest. */
async function settle(): Promise<void> {
  for (let i = 0; i < 20; i++) await new Promise((resolve) => setImmediate(resolve));
}

/** A long catch-up yields through the member's clock between slices. */
async function catchUp(member: SnapshotMember): Promise<void> {
  await settle();
  await member.simulator.runFor(50);
  await settle();
}

/** What a watch of all keys from `from` on must have seen by now. */
async function truth(member: SnapshotMember, from: number): Promise<string[]> {
  const sink = new Watched();
  member.store.openWatch(ALL, at(from), sink);
  await catchUp(member);
  return sink.events;
}

t.test('a member that was away continues as if it had applied everything (S35)', async (t) => {
  const { source, away } = await world('away', 4_000);
  const revision = away.state.current.revision();
  const synced = new Watched();
  away.store.openWatch(ALL, at(0), synced);
  const blocked = new Watched(1);
  const handle = away.store.openWatch(ALL, at(20), blocked);
  const future = new Watched();
  away.store.openWatch(ALL, at(source.state.current.revision() + 2), future);
  await settle();
  // Compacted, but not beyond what any of these watches has seen.
  await source.apply({ kind: 'compact', revision: at(15) }, put('a', 'last'));
  await settle();

  await away.install(await source.send(away));
  t.equal(await hashOf(away), await hashOf(source));
  await catchUp(away);
  const missed = await truth(source, revision + 1);
  t.same(synced.events, missed, 'a synced watch: each event once, with what was before');
  blocked.room = Number.POSITIVE_INFINITY;
  handle.resume();
  await catchUp(away);
  t.same(blocked.events, await truth(source, 20), 'a watch without room: the same');
  t.same(future.events, [], 'a watch of the future: nothing yet (S36)');

  for (const member of [source, away]) await member.apply(put('b', 'x'), put('c', 'y'));
  await settle();
  t.same(synced.events, await truth(source, revision + 1));
  t.equal(future.events.length, 2);
  t.equal(await hashOf(away), await hashOf(source));
  t.same(away.state.installedSnapshot(), undefined);
  t.same([source.failures, away.failures], [[], []]);
});

t.test('watches below the new compact revision end as compacted (S35)', async (t) => {
  const { source, away } = await world('compacted');
  const sinks = [0, 20].map((start) => {
    const sink = new Watched();
    away.store.openWatch(ALL, at(start), sink);
    return sink;
  });
  const blocked = new Watched(0);
  away.store.openWatch(ALL, at(20), blocked);
  const above = new Watched();
  away.store.openWatch(ALL, at(400), above);
  await settle();
  const seen = sinks.map((sink) => sink.events);
  await source.apply({ kind: 'compact', revision: at(300) });
  await settle();
  await away.install(await source.send(away));
  await settle();
  for (const sink of [...sinks, blocked]) t.equal(sink.ended?.code, 'STORE_COMPACTED');
  t.same(
    sinks.map((sink) => sink.events),
    seen,
    'and got nothing of what they cannot get whole',
  );
  t.equal(above.ended, undefined);
  t.same(above.events, await truth(source, 400));
});

t.test('proposals that may be in the snapshot end as unknown (S26)', async (t) => {
  const { source, away } = await world('proposals');
  const outcome = async (promise: Promise<unknown>) => {
    const error = await promise.catch((error: unknown) => error);
    return error instanceof KeelsonError ? `${error.code} ${error.outcome}` : 'no failure';
  };
  const write = () => away.store.optimisticPut(utf8('k'), utf8('v'), at(0));
  const inside = outcome(write());
  away.proposer.change({ ...away.proposer.current, term: 2 });
  let isLaterEnded = false;
  const later = outcome(write()).finally(() => (isLaterEnded = true));
  away.proposer.change({ term: 2, isLeader: false, leaderId: undefined });
  const waiting = outcome(write()).finally(() => (isLaterEnded = true));
  t.equal(away.proposer.proposed.length, 2);
  await away.install(await source.send(away));
  t.equal(await inside, 'STORE_TIMEOUT unknown', 'of the term of the snapshot');
  await settle();
  t.notOk(isLaterEnded, 'of a later term, and never offered: both wait on');
  away.assembled.stop();
  t.equal(await later, 'STORE_TIMEOUT unknown');
  t.equal(await waiting, 'STORE_STOPPED none');
});

t.test(
  'linearizable reads resume after a snapshot, serializable ones never regress (R85)',
  async (t) => {
    const { source, away } = await world('reads');
    const index = source.state.current.applied().index;
    const waiting = [away.store.list(ALL), away.store.count(ALL), away.store.get(utf8('a'))];
    await settle();
    away.proposer.asked[0]?.resolve(index);
    const before = away.store.list(ALL, { serializable: true });
    const meta = await source.send(away);
    const during = away.store.list(ALL, { serializable: true });
    const installing = away.install(meta);
    const racing = Array.from({ length: 5 }, () => away.store.list(ALL, { serializable: true }));
    await installing;
    const after = away.store.list(ALL, { serializable: true });
    const revisions = [];
    for (const each of [before, during, ...racing, after]) revisions.push((await each).revision);
    t.same(
      revisions,
      [...revisions].sort((a, b) => a - b),
      'in the order they were asked',
    );
    for (const read of waiting) {
      t.equal(
        (await read).revision,
        source.state.current.revision(),
        'one that waited sees the snapshot',
      );
    }
    t.equal(revisions.at(-1), source.state.current.revision());
  },
);

t.test('a leader that installed a snapshot before it was elected runs its leases', async (t) => {
  const { source, away } = await world('leases');
  await source.apply({ kind: 'leaseGrant', leaseId: LEASE, ttlSeconds: 10 });
  await away.install(await source.send(away));
  away.proposer.change({ term: 1, isLeader: true, leaderId: '0000000000000002' });
  const renewing = away.store.atLeader.keepAliveLease(LEASE);
  await settle();
  away.proposer.asked.at(-1)?.resolve(away.state.current.applied().index);
  t.equal((await renewing).ttlSeconds, 10);
});

t.test(
  'a second snapshot replaces a half-received one, and follows an installed one',
  async (t) => {
    const { source, away } = await world('twice');
    const { engines } = away;
    const half = await source.applier.snapshot();
    const sink = await away.applier.receive(half.id, half.meta, half.header);
    await sink.write((await half.next(100))!);
    await source.apply(put('a', 'second'));
    const meta = await source.send(away);
    await t.rejects(sink.write((await half.next(100))!), { code: 'STORE_STOPPED' });
    half.close();
    t.equal(engines.count, 2, 'the one in use and the new one');
    await away.install(meta);
    t.equal(engines.count, 1);
    await source.apply(put('a', 'third'));
    await away.install(await source.send(away));
    t.equal(await hashOf(away), await hashOf(source));
    const unwanted = await source.applier.snapshot();
    const last = await away.applier.receive(unwanted.id, unwanted.meta, unwanted.header);
    await last.abort();
    await last.abort();
    unwanted.close();
    t.equal(engines.count, 1, 'what is not wanted leaves nothing');
  },
);

t.test('a corrupt snapshot is rejected, removed, and affects nothing else (R46)', async (t) => {
  const { source, away } = await world('damaged');
  const before = await hashOf(away);
  const snapshot = await source.applier.snapshot();
  const { id: snapshotId, meta, header } = snapshot;
  const wrong = { ...meta, index: (meta.index + 1) as typeof meta.index };
  await t.rejects(away.applier.receive(snapshotId, wrong, header), { code: 'STORE_CORRUPT' });
  const sink = await away.applier.receive(snapshotId, meta, header);
  const piece = (await snapshot.next(1_000))!;
  piece[500] = (piece[500] as number) ^ 1;
  const refusal = (async () => {
    await sink.write(piece);
    await sink.finish();
  })();
  await t.rejects(refusal, { code: 'STORE_CORRUPT' });
  await sink.abort();
  snapshot.close();
  t.equal(away.engines.count, 1);
  t.equal(await hashOf(away), before);
  await away.install(await source.send(away));
  t.equal(await hashOf(away), await hashOf(source), 'the next one is taken');
});

t.test('corruption at the source is reported there, so that it stops serving (S7)', async (t) => {
  const { source, away } = await world('rot');
  const engine = source.engines.current;
  const iterator = engine.iterate({ start: Uint8Array.of(0x30) });
  const [entry] = await iterator.next(1);
  engine.corrupt(entry!.key, Uint8Array.of(9, 9, 9, 9, 9, 9));
  await source.apply(put('a', 'a view of its own'));
  await t.rejects(source.send(away), { code: 'STORE_CORRUPT' });
  // It first records the damage for its next start.
  await new Promise(setImmediate);
  t.match(source.failures, [{ code: 'STORE_CORRUPT' }]);
  t.same(away.failures, []);
});

t.test('a snapshot replaces a state on LevelDB during a long read', async (t) => {
  const root = mkdtempSync(join(tmpdir(), 'keelson-snapshot-'));
  t.teardown(() => rm(root, { recursive: true, force: true }));
  const directory = (name: string): string => join(root, name);
  const enginesOf = (name: string): LevelEngineSet =>
    new LevelEngineSet({ disk: new RealDisk(directory(name)), root: directory(name) });
  const source = await SnapshotMember.open(enginesOf('source'));
  const reading: Promise<ListResult>[] = [];
  const faults = (step: string): void => {
    // The last moment at which the old state is the one in use.
    if (step !== 'installAfterSwitch') return;
    for (let i = 0; i < 50; i++) reading.push(away.state.current.ranges.list(ALL));
  };
  const away = await SnapshotMember.open(enginesOf('away'), { faults });
  const all = commands(new SeededRandom('level'), 2_000);
  await applyAll(source, all);
  await applyAll(away, [...all.slice(0, 100), ...entriesOfSize(20)]);
  const meta = await source.send(away, 64 * 1024);
  const history = away.state.current.events.read(at(2));
  await away.install(meta);
  t.equal(reading.length, 50);
  for (const each of reading) {
    t.ok((await each).keyValues.length > 20, 'a read of the old state ends well');
  }
  t.ok((await history).changes.length > 0);
  t.equal(await hashOf(away), await hashOf(source));
  const hash = await hashOf(away);
  await away.state.close();
  await source.state.close();
  const again = await SnapshotMember.open(enginesOf('away'));
  t.equal(await hashOf(again), hash, 'and is what the next start finds');
  await again.state.close();
});

function entriesOfSize(count: number): CommandBody[] {
  return Array.from({ length: count }, (_, i) => put(`large ${i}`, 'x'.repeat(100_000)));
}

t.test('what is applied during a transfer is not in it, and not lost', async (t) => {
  const { source, away } = await world('during');
  const snapshot = await source.applier.snapshot();
  const sink = await away.applier.receive(snapshot.id, snapshot.meta, snapshot.header);
  const later: CommandBody[] = [];
  for (let piece = await snapshot.next(5_000); piece; piece = await snapshot.next(5_000)) {
    await sink.write(piece);
    later.push(put('a', `later ${later.length}`));
    await source.apply(later.at(-1)!);
  }
  snapshot.close();
  await sink.finish();
  await away.install(snapshot.meta);
  t.equal(away.state.current.applied().index, snapshot.meta.index);
  await away.applier.apply(entries(snapshot.meta.index, later), snapshot.meta.confState);
  t.equal(await hashOf(away), await hashOf(source));
});

t.test('a snapshot with a bad header or without its end leaves no engine (R46)', async (t) => {
  const { source, away } = await world('incomplete', 110);
  const snapshot = await source.applier.snapshot();
  t.teardown(() => snapshot.close());
  const { id, meta, header } = snapshot;
  const damaged = header.map((byte, i) => (i === header.length - 1 ? byte ^ 1 : byte));
  await t.rejects(away.applier.receive(id, meta, damaged), { code: 'STORE_CORRUPT' });
  t.equal(away.engines.count, 1);
  const sink = await away.applier.receive(id, meta, header);
  await sink.write((await snapshot.next(1_000))!);
  await t.rejects(sink.finish(), { code: 'STORE_CORRUPT', message: /unexpected end of data/ });
  t.equal(away.engines.count, 1);
});
