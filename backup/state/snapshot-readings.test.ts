/** Snapshot downloads over the wire: complete, consistent, and bounded in cost. */
import { join } from 'node:path';
import t from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import { KeelsonError } from '../../base/error';
import { Simulator } from '../../base/test-support/simulator';
import { saveOwnReading, saveReading } from './save';
import { MemoryEngine } from '../../store/engine';
import { storeError } from '../../store/errors';
import type { Revision } from '../../store/kv';
import { StateImport, StateStore, type SnapshotCheck } from '../../store/state';
import { seeded } from '../../store/state/test-support';
import { World } from '../../store/test-support/wire-world';
import { openRemoteSnapshot, type SnapshotReading } from '../../store/wire';
import { ServedSnapshot } from '../../store/wire/server/served-snapshot';
import {
  READING_LIMITS,
  SnapshotReadings,
  type StateSource,
} from '../../store/replica/snapshots/snapshot-readings';

const CLUSTER = '0000000000000001';
t.setTimeout(180_000);

const NONE = 0 as Revision;

async function codeOf(promise: Promise<unknown>): Promise<string> {
  const error: unknown = await promise.catch((error: unknown) => error);
  return error instanceof KeelsonError ? String(error.code) : 'no failure';
}

/** A served store with `keys` keys of 10 kB each. */
async function served(seed: string, keys: number) {
  const world = new World(seed);
  const local = await world.store();
  const { server } = await world.serve('a', local.kv);
  const put = (key: string): Promise<unknown> =>
    world.run(local.kv.optimisticPut(utf8(key), new Uint8Array(10_000).fill(7), NONE));
  for (let i = 0; i < keys; i++) await put(`key ${i}`);
  const { clock } = world.simulator.process('reader');
  const open = (serializable = false): Promise<SnapshotReading> => {
    const network = world.network.of(world.simulator.process('reader'));
    const options = { network, clock, address: 'a:1', serializable, silenceMs: 5_000 };
    return world.run(openRemoteSnapshot(options));
  };
  return { world, local, server, put, open };
}

t.test('a snapshot is unaffected by concurrent writes', async (t) => {
  const { world, local, put, open } = await served('moment', 200);
  const reading = await open();
  const { revision } = reading;
  const hash = local.state.stateHash();
  t.equal(revision, local.state.revision(), 'all that was answered is in it');
  const engine = new MemoryEngine();
  const sink = new StateImport({ engine, clusterId: CLUSTER, header: reading.header });
  let pieces = 0;
  for (;;) {
    const piece = await world.run(reading.next());
    if (piece === undefined) break;
    pieces += 1;
    await put(`later ${pieces}`);
    await sink.write(piece);
  }
  await sink.finish();
  const received = await StateStore.open({ engine, clusterId: CLUSTER });
  t.equal(received.stateHash(), hash);
  t.equal(received.revision(), revision);
  t.ok(pieces > 3, `it came in ${pieces} pieces`);
  t.equal(await codeOf(world.run(reading.next())), 'STORE_STOPPED', 'nothing follows the end');
});

t.test('a download reports corruption to its member, and no other failure (S7)', async (t) => {
  const { local, world } = await served('damage', 1);
  const { clock } = world.simulator.process('member');
  const corruption = storeError('STORE_CORRUPT', 'corrupt');
  for (const step of ['meta', 'next']) {
    for (const error of [corruption, storeError('STORE_STOPPED', 'stopped'), new Error('other')]) {
      const reported: unknown[] = [];
      const readings = new SnapshotReadings({
        clock,
        exportState: (content) =>
          Object.assign(local.state.export(content), { [step]: () => Promise.reject(error) }),
        onDamage: (damage) => reported.push(damage),
      });
      await t.rejects(world.run(readings.open().then((reading) => reading.next())), error);
      t.strictSame(reported, error === corruption ? [error] : [], `${step}: ${error.message}`);
      readings.stop();
    }
  }
});

t.test('an idle reader holds the state for a bounded time', async (t) => {
  const { world, open } = await served('silent', 200);
  const readings: SnapshotReading[] = [];
  for (let i = 0; i < READING_LIMITS.readingsMax; i++) readings.push(await open(true));
  t.equal(await codeOf(open(true)), 'STORE_OVERLOADED', 'there are only so many at once');
  await world.simulator.runFor(READING_LIMITS.silenceMs + 1_000);
  const [first] = readings;
  t.equal(await codeOf(world.run(first!.next())), 'STORE_STOPPED');
  const next = await open(true);
  t.ok(await world.run(next.next()), 'there is room again');
});

t.test('a reader is not idle while a piece is on its way to it', async (t) => {
  const { local, world } = await served('arriving', 200);
  const link = { receivedBytes: 0 };
  const snapshot = new ServedSnapshot(link);
  await world.run(snapshot.open(local.kv, { serializable: true }));
  await world.run(snapshot.read());
  for (let i = 0; i < 8; i++) {
    link.receivedBytes += 6;
    await world.simulator.runFor(READING_LIMITS.silenceMs / 2);
  }
  t.equal(await codeOf(world.run(snapshot.read())), 'no failure');
  link.receivedBytes += 6;
  await world.simulator.runFor(2 * READING_LIMITS.silenceMs + 1_000);
  t.equal(await codeOf(world.run(snapshot.read())), 'STORE_STOPPED');
});

t.test('a reader that never finishes is ended too', async (t) => {
  const { clock, simulator } = new Simulator('slow').process('replica');
  // Keeps the event loop busy, as in a real process.
  const tick = (): void => void clock.after(100, tick);
  tick();
  let closed = 0;
  const endless: StateSource = {
    meta: () =>
      Promise.resolve({ applied: { revision: 1 as Revision }, header: new Uint8Array(1) }),
    next: () => Promise.resolve(new Uint8Array(1)),
    close: () => (closed += 1),
  };
  const readings = new SnapshotReadings({
    clock,
    exportState: () => endless,
    onDamage: () => t.fail('nothing is damaged'),
  });
  const reading = await readings.open();
  const pauseMs = READING_LIMITS.silenceMs - 1_000;
  for (let ms = pauseMs; ms < READING_LIMITS.durationMs; ms += pauseMs) {
    await simulator.runFor(pauseMs);
    t.equal((await reading.next())?.length, 1);
  }
  t.equal(closed, 0);
  await simulator.runFor(pauseMs);
  t.equal(await codeOf(reading.next()), 'STORE_STOPPED');
  t.equal(closed, 1);
});

t.test('a reader that disconnects releases the state', async (t) => {
  const { world, open } = await served('gone', 200);
  for (let i = 0; i < 3 * READING_LIMITS.readingsMax; i++) {
    const reading = await open();
    t.ok(await world.run(reading.next()));
    reading.close();
    await world.simulator.runFor(100);
  }
});

t.test('pieces are read one at a time, and only from an open snapshot', async (t) => {
  const { local } = await served('twice', 1);
  const snapshot = new ServedSnapshot({});
  t.equal(await codeOf(snapshot.read()), 'STORE_INVALID');
  await snapshot.open(local.kv, { serializable: true });
  const both = [snapshot.read(), snapshot.read()];
  t.same(await Promise.all(both.map((each) => codeOf(each))), ['no failure', 'STORE_INVALID']);
  snapshot.close();
  t.equal(await codeOf(snapshot.read()), 'STORE_STOPPED');
});

t.test('a rebuild holds the log until the member can have rejoined (R113)', async (t) => {
  const simulator = new Simulator('hold');
  const source = {
    meta: () => Promise.resolve({ applied: { revision: NONE }, header: new Uint8Array() }),
    next: () => Promise.resolve(undefined),
    close: () => undefined,
  };
  let holds = 0;
  const readings = new SnapshotReadings({
    clock: simulator.process('a').clock,
    exportState: () => source,
    holdLog: () => {
      holds += 1;
      return () => (holds -= 1);
    },
    onDamage: () => undefined,
  });
  await readings.open('backup');
  await (await readings.open('whole')).next();
  t.equal(holds, 1);
  await simulator.runUntil('the hold ends', () => holds === 0, 2 * READING_LIMITS.rejoinMs);
  t.ok(simulator.nowMs >= READING_LIMITS.rejoinMs);
});

t.test('a member that saves its own backup builds no second index', async (t) => {
  const { store } = await seeded();
  const { clock } = new Simulator('own').process('a');
  const path = join(t.testdir(), 'backup');
  const indexAfter = async (save: typeof saveOwnReading) => {
    const source = store.export('backup');
    const { header } = await source.meta();
    const reading = {
      header,
      revision: NONE,
      next: () => source.next(1e6),
      close: () => source.close(),
    };
    const { check } = await save(reading, path, { clock });
    return (check as SnapshotCheck).index;
  };
  t.equal(await indexAfter(saveOwnReading), undefined);
  t.equal((await indexAfter(saveReading))?.keys, 2, 'a client verifies the state hash');
});
