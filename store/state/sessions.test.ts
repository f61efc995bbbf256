/** The session table in the state: writes apply once, within bounds, on every copy (S54, S55, S57). */
import t from 'tap';
import { SeededRandom } from '../../base/ports/random';
import type { CommandBody, CommandResult } from '../command';
import { MemoryEngine, readAll } from '../engine';
import { NAMESPACE, namespaceBounds, SESSION_LIMITS } from '../mvcc';
import type { Session, WriteId } from '../write-id';
import { StateImport, StateRestore, StateStore, type ExportContent } from '.';
import { at, Bench, CLUSTER, LEASE, put } from './test-support';

const { establishedWrites, outcomesMax, outcomesPerSessionMax } = SESSION_LIMITS;

function opening(sessionsMax = 100, token = 7): CommandBody {
  return { kind: 'openSession', token, sessionsMax };
}

async function open(bench: Bench, sessionsMax?: number, token?: number): Promise<Session> {
  const result = await bench.one(opening(sessionsMax, token));
  if (result.kind !== 'openSession') throw new Error(`Got ${result.kind}`);
  return result.session;
}

const CHEAP: CommandBody = { kind: 'txn', txn: { compare: [], success: [], failure: [] } };
const REJECTED: CommandBody = { kind: 'compact', revision: at(1_000_000_000) };

function write(session: Session, sequence: number, firstPending = 1, body = CHEAP): CommandBody {
  const writeId: WriteId = { ...session, sequence, firstPending };
  return Object.assign({ writeId }, body);
}

function writes(session: Session, count: number): CommandBody[] {
  return Array.from({ length: count }, (_, i) => write(session, i + 1));
}

function verdict(result: CommandResult | undefined): string {
  if (result?.kind === 'repeat') return 'repeat';
  const isExpired = result?.kind === 'failed' && result.error.code === 'STORE_SESSION_EXPIRED';
  return isExpired ? 'expired' : 'applied';
}

async function storedBytes({ engine }: Bench): Promise<number[]> {
  const records = await readAll(engine, namespaceBounds(NAMESPACE.session));
  return records.map(({ value }) => value.length);
}

async function copy(
  from: Bench,
  content: ExportContent,
  sinkOf: (engine: MemoryEngine, header: Uint8Array) => StateImport | StateRestore,
): Promise<Bench> {
  const source = from.store.export(content);
  const engine = new MemoryEngine();
  const sink = sinkOf(engine, (await source.meta()).header);
  for (let piece = await source.next(500); piece; piece = await source.next(500)) {
    await sink.write(piece);
  }
  source.close();
  const members = [{ memberId: '00000000000000aa', name: 'a', address: 'a:1' }];
  await sink.finish({ clusterId: CLUSTER, members });
  return new Bench(engine, await StateStore.open({ engine, clusterId: CLUSTER }));
}

const asMember = (engine: MemoryEngine, header: Uint8Array) =>
  new StateImport({ engine, header, clusterId: CLUSTER });
const asNewCluster = (engine: MemoryEngine, header: Uint8Array) =>
  new StateRestore({ engine, header, memberCount: 1, revision: at(1_000) });

t.test('a repeat changes nothing, in the same batch or a later one (S54)', async (t) => {
  const bench = await Bench.open();
  const first = write(await open(bench), 1, 1, put('a', '1'));
  const { results } = await bench.apply(first, put('a', '2'), first);
  t.same(results.map(verdict), ['applied', 'applied', 'repeat']);
  t.equal(verdict(await bench.one(first)), 'repeat');
  t.equal(await bench.keys(), 'a=2');
  t.equal(bench.store.revision(), 3);
});

t.test('writes may arrive out of order, and none below the first pending one', async (t) => {
  const bench = await Bench.open();
  const session = await open(bench);
  const { results } = await bench.apply(
    write(session, 3),
    write(session, 1),
    write(session, 3),
    write(session, 4, 3),
    write(session, 1),
    write(session, 2),
    write(session, 3),
  );
  t.same(results.map(verdict), [
    'applied',
    'applied',
    'repeat',
    'applied',
    'expired',
    'expired',
    'repeat',
  ]);
  const far = Number.MAX_SAFE_INTEGER;
  t.equal(verdict(await bench.one(write(session, far, far))), 'applied');
  t.equal(verdict(await bench.one(write(session, 4))), 'expired');
});

t.test('a flood of short-lived clients is bounded and spares a busy one (S55)', async (t) => {
  const bench = await Bench.open();
  const busy = await open(bench, 4);
  await bench.apply(...writes(busy, establishedWrites));
  const flood: Session[] = [];
  for (let i = 0; i < 50; i++) {
    flood.push(await open(bench, 4));
    await bench.one(write(flood[i]!, 1));
  }
  t.equal(new Set(flood.map(({ sessionId }) => sessionId)).size, 50, 'no id recurs');
  t.equal((await storedBytes(bench)).length, 5);
  t.equal(verdict(await bench.one(write(busy, 1))), 'repeat');
  const { results } = await bench.apply(...flood.slice(-5).map((each) => write(each, 1)));
  t.same(results.map(verdict), ['expired', 'repeat', 'repeat', 'repeat', 'repeat']);
});

t.test('of established sessions the least recently used is evicted', async (t) => {
  const bench = await Bench.open();
  const sessions: Session[] = [];
  for (let i = 0; i < 3; i++) {
    sessions.push(await open(bench, 2));
    await bench.apply(...writes(sessions[i]!, establishedWrites));
  }
  await bench.one(write(sessions[0]!, 100));
  await open(bench, 2);
  const { results } = await bench.apply(...sessions.map((each) => write(each, 1)));
  t.same(results.map(verdict), ['repeat', 'expired', 'repeat']);
});

t.test('outcomes are bounded per session and in all', async (t) => {
  const bench = await Bench.open();
  const sessions: Session[] = [];
  for (let i = 0; i <= outcomesMax / outcomesPerSessionMax; i++) {
    sessions.push(await open(bench));
    await bench.apply(...writes(sessions[i]!, outcomesPerSessionMax + 1));
  }
  const last = sessions.at(-1)!;
  const { results } = await bench.apply(write(last, 1), write(last, 2), write(sessions[0]!, 2));
  t.same(results.map(verdict), ['expired', 'repeat', 'expired']);
  t.ok((await storedBytes(bench)).reduce((a, b) => a + b) < 48 * outcomesMax);
});

t.test('the hash covers the table, however entries are batched or members restarted', async (t) => {
  const random = new SeededRandom('sessions');
  const log: CommandBody[] = [];
  const sessions: Session[] = [];
  const sequences = new Map<Session, number>();
  while (log.length < 700) {
    if (sessions.length === 0 || random.below(25) === 0) {
      sessions.push({ sessionId: log.push(opening(3)), token: 7 });
      continue;
    }
    const session = random.pick(sessions.slice(-5));
    const sequence = (sequences.get(session) ?? 0) + random.below(2);
    sequences.set(session, sequence);
    const body = random.pick([CHEAP, REJECTED, put('a', String(log.length))]);
    log.push(write(session, sequence, Math.max(1, sequence - 3), body));
  }
  const whole = await Bench.open();
  await whole.apply(...log);
  let pieced = await Bench.open();
  for (let done = 0; done < log.length;) {
    await pieced.apply(...log.slice(done, (done += 1 + random.below(30))));
    const isRestart = random.below(2) === 0;
    pieced = isRestart ? await Bench.open(pieced.engine) : await copy(pieced, 'whole', asMember);
  }
  t.equal(pieced.store.stateHash(), whole.store.stateHash());
  t.equal(await pieced.keys(), await whole.keys());
  const before = whole.store.stateHash();
  await open(whole);
  t.not(whole.store.stateHash(), before);
});

t.test('a backup has no sessions (S57)', async (t) => {
  const bench = await Bench.open();
  await bench.apply(put('a', '1'));
  const keysHash = bench.store.stateHash();
  await bench.one(write(await open(bench), 1));
  t.equal((await storedBytes(await copy(bench, 'whole', asMember))).length, 1);
  const backup = await copy(bench, 'backup', asMember);
  t.same([await storedBytes(backup), backup.store.stateHash()], [[], keysHash]);
  await t.rejects(copy(bench, 'whole', asNewCluster), { code: 'STORE_INVALID' });
});

t.test(
  'a restored cluster applies no write of an old session, even if its id recurs',
  async (t) => {
    const bench = await Bench.open();
    await bench.apply(put('a', '1'), put('a', '2'));
    const old = await open(bench);
    const restored = await copy(bench, 'backup', asNewCluster);
    const repeat = write(old, 1, 1, put('a', '3'));
    t.equal(verdict(await restored.one(repeat)), 'expired');
    t.equal((await open(restored, 100, 8)).sessionId, old.sessionId);
    t.equal(verdict(await restored.one(repeat)), 'expired');
    t.equal(await restored.keys(), 'a=2');
  },
);

t.test('a lease grant that is repeated after a restart gets its first lease (S54)', async (t) => {
  const bench = await Bench.open();
  const session = await open(bench);
  const grant = (leaseId: string) =>
    write(session, 1, 1, { kind: 'leaseGrant', leaseId, ttlSeconds: 300 });
  await bench.one(grant(LEASE));
  const restarted = await Bench.open(bench.engine.fork());
  t.match(await restarted.one(grant('00000000000000bb')), {
    kind: 'repeat',
    outcome: { kind: 'leaseGrant', leaseId: LEASE, ttlSeconds: 300 },
  });
  t.equal([...restarted.store.leases()].length, 1);
});
