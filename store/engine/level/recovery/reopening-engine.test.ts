/** Goal: a disk with little space traps neither a reclaim nor a postponed flush (S66). */
import t, { type Test } from 'tap';
import { fromUtf8, utf8 } from '../../../../base/encoding/bytes';
import { RealClock } from '../../../../base/node';
import { DEFAULT_TUNING } from '../../../tuning';
import type { KvEngine } from '../../engine';
import { FreeSpace } from '../../free-space';
import type { OpenedLevel } from '../contract';
import { openLevelEngine } from '../level-engine';
import { ReopeningEngine, type ReopeningOptions } from './reopening-engine';
import { reclaimInPieces } from '../space/reclaim';
import { MemoryEngine } from '../../memory-engine';

const MIB = 1024 * 1024;

const spaceOf = (bytes: number) =>
  new FreeSpace({ freeBytes: () => Promise.resolve(bytes), writesBytes: () => 0 });

function reopening(t: Test, first: OpenedLevel, options: ReopeningOptions) {
  const engine = new ReopeningEngine(first, options);
  const stop = new AbortController();
  const shortages: string[] = [];
  const begin = (cause: string) => {
    shortages.push(cause);
    return () => undefined;
  };
  engine.waitOnShortage({ clock: new RealClock(), signal: stop.signal, begin });
  t.teardown(() => {
    stop.abort();
    return engine.close();
  });
  return { engine, shortages };
}

t.test('a reclaim goes on after the piece whose merge has filled the disk', async (t) => {
  const merged: string[] = [];
  const table = { number: 1, level: 2, size: MIB };
  const tables = ['b', 'c'].map((key) => ({ ...table, smallest: key, largest: key }));
  // Like LevelDB, it reports a failed merge only at the next write. The first piece never fits.
  const open = (): OpenedLevel => {
    let hasFailed = false;
    const flush: KvEngine['flush'] = (onRoom) =>
      hasFailed
        ? Promise.reject(new Error('IO error: No space left on device'))
        : Promise.resolve(onRoom?.());
    const level: Parameters<typeof reclaimInPieces>[0] = {
      clock: undefined,
      limits: DEFAULT_TUNING.reclaim,
      tableBytes: MIB,
      isBusy: () => false,
      stats: () => '',
      sizeBytes: () => Promise.resolve(0),
      tables: () => Promise.resolve(tables),
      iterate: (range) => new MemoryEngine().iterate(range),
      flush: async ({ start }, onRoom) => {
        await flush(onRoom);
        merged.push(fromUtf8(start));
        hasFailed = fromUtf8(start) === 'a';
        return { compacted: Promise.resolve() };
      },
    };
    const reclaim: KvEngine['reclaim'] = (range, options = {}) =>
      reclaimInPieces(level, range, options);
    const verified = () => Promise.resolve();
    const opened = { loggedSequence: 0, loggedBytes: 0, verified, verifyMerged: verified };
    return Object.assign(new MemoryEngine(), { flush, reclaim, ...opened });
  };
  const discard = t.captureFn(() => Promise.resolve());
  const { engine, shortages } = reopening(t, open(), {
    headroom: DEFAULT_TUNING.headroom,
    space: spaceOf(100 * MIB),
    reopen: () => Promise.resolve(open()),
    discard,
  });
  await engine.reclaim(
    { start: utf8('a'), end: utf8('d') },
    {
      pieceBytes: MIB,
      isCanceled: () => merged.length > 3,
      runFlush: (flush) => engine.flush().then(() => flush()),
    },
  );
  t.same(merged, ['a', 'b', 'c']);
  t.same([shortages.length, discard.calls.length], [1, 1]);
});

t.test('a postponed flush needs no space for what is in tables already', async (t) => {
  const level = await openLevelEngine({ directory: t.testdir(), writeBufferBytes: MIB / 4 });
  const { engine, shortages } = reopening(t, level, {
    headroom: DEFAULT_TUNING.headroom,
    space: spaceOf(4 * MIB),
    reopen: () => Promise.reject(new Error('no write fails')),
    discard: () => Promise.resolve(),
  });
  for (let i = 0; i < 12; i++) {
    const batch = engine.batch();
    batch.put(utf8(`k${i}`), new Uint8Array(MIB / 4));
    await batch.write();
  }
  await engine.flush();
  t.same(shortages, []);
});
