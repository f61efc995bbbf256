/** Goal: reclaiming gives way to LevelDB's own merges, but neither forever nor at a stop. */
import { setImmediate } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import { ManualClock } from '../../base/test-support/manual-clock';
import { DEFAULT_TUNING } from '../tuning';
import { pieceBytesOf, reclaimInPieces } from './level-reclaim';

const MIB = 1024 * 1024;
const BEHIND = ['  0        1       16   0 0 0', '  1       20       41   0 0 0'];

/** Five tables of 64 MiB, which make three pieces. */
function levelWith(rows: string[], bytes = 0) {
  const table = { number: 1, level: 2, size: 64 * MIB };
  const tables = ['b', 'c', 'd', 'e', 'f'].map((key) => ({
    ...table,
    smallest: key,
    largest: key,
  }));
  const level = {
    rows,
    pieces: 0,
    clock: new ManualClock(),
    limits: DEFAULT_TUNING.reclaim,
    stats: (): string =>
      ['Level  Files Size(MB) Time(sec) Read(MB) Write(MB)', '-----', ...level.rows].join('\n'),
    sizeBytes: () => Promise.resolve(bytes),
    tables: () => Promise.resolve(tables),
    flush: () => {
      level.pieces += 1;
      return Promise.resolve({ compacted: Promise.resolve() });
    },
  };
  return level;
}

async function startBehind(t: Test) {
  const level = levelWith(BEHIND);
  const stop = new AbortController();
  const pass = reclaimInPieces(
    level,
    { start: utf8('a') },
    { isCanceled: () => stop.signal.aborted },
  );
  const advance = async (seconds: number) => {
    for (let step = 0; step < 10 * seconds; step++) {
      await setImmediate();
      level.clock.advance(100);
    }
  };
  await advance(10);
  t.equal(level.pieces, 0, 'it waits');
  return { level, stop, pass, advance };
}

t.test('a pass goes on when the merges have caught up', async (t) => {
  const { level, pass, advance } = await startBehind(t);
  level.rows = [];
  await advance(1);
  await pass;
  t.equal(level.pieces, 3);
});

t.test('merges that never catch up only slow a pass', async (t) => {
  const { level, advance } = await startBehind(t);
  await advance(60);
  t.equal(level.pieces, 2);
});

t.test('a stop ends the wait', async (t) => {
  const { level, stop, pass, advance } = await startBehind(t);
  stop.abort();
  await advance(1);
  await pass;
  t.equal(level.pieces, 0);
});

t.test('pieces are larger while level 1 is behind, and in a large store', async (t) => {
  const inTime = ['  1       40        9   90 90 90', '  2    1    99   0 0 0'];
  t.equal(await pieceBytesOf(levelWith(BEHIND)), 128 * MIB);
  t.equal(await pieceBytesOf(levelWith(inTime)), 0);
  t.equal(await pieceBytesOf(levelWith(['  0        1       64   90 90 90'])), 0);
  t.equal(await pieceBytesOf(levelWith(inTime, 4_096 * MIB)), 64 * MIB);
});
