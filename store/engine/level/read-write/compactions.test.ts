/** Goal: writes beside a manual merge pause a little each, instead of one for the whole merge. */
import { setImmediate } from 'node:timers/promises';
import t from 'tap';
import { utf8 } from '../../../../base/encoding/bytes';
import { ManualClock } from '../../../../base/test-support/manual-clock';
import { DEFAULT_TUNING } from '../../../tuning';
import { Compactions } from './compactions';

const MIB = 1024 * 1024;
const STEP_MS = 5;

function setUp() {
  const clock = new ManualClock();
  const compactRange = () =>
    new Promise<void>((resolve) => void clock.after(state.mergeMs, resolve));
  const options = { directory: '', clock, tuning: DEFAULT_TUNING, writeBufferBytes: 32 * MIB };
  const compactions = new Compactions({ compactRange }, options);
  const state = { mergeMs: 0 };

  /** The waits of a writer that writes `count` times `bytes` beside a merge, as fast as it may. */
  async function waitsBeside(mergeMs: number, bytes: number, count = Infinity): Promise<number[]> {
    state.mergeMs = mergeMs;
    void compactions.start(utf8('a'), utf8('b'));
    const waits: number[] = [];
    const writing = (async () => {
      while (compactions.isMerging && waits.length < count) {
        const startMs = clock.monotonicMs();
        await compactions.admit(bytes);
        await compactions.pauseAfter(bytes);
        waits.push(clock.monotonicMs() - startMs);
      }
    })();
    for (let ms = 0; ms < mergeMs; ms += STEP_MS) {
      await setImmediate();
      clock.advance(STEP_MS);
    }
    await writing;
    await compactions.blocker;
    return waits;
  }

  return { clock, compactions, waitsBeside };
}

t.test('the wait for a merge is spread over many writes, which use most of the room', async (t) => {
  const waits = await setUp().waitsBeside(1_000, MIB / 2);
  t.ok(Math.max(...waits) <= 60, waits.join());
  t.ok(waits.length >= 32 && waits.length <= 45, `${waits.length} writes`);
});

t.test('a few writes do not pause', async (t) => {
  t.same(await setUp().waitsBeside(1_000, MIB, 5), [0, 0, 0, 0, 0]);
});

t.test('a merge is expected to take as long as the last, and may take longer', async (t) => {
  const { waitsBeside } = setUp();
  const overdue = Math.max(...(await waitsBeside(3_000, MIB / 4)));
  t.ok(overdue <= 500, `${overdue} ms`);
  const expected = Math.max(...(await waitsBeside(3_000, MIB / 4)));
  t.ok(expected <= 100, `${expected} ms`);
});

t.test('a pause ends with the merge', async (t) => {
  t.same(await setUp().waitsBeside(50, 20 * MIB), [50]);
});

t.test('it is busy after many writes, and not for long', (t) => {
  const { clock, compactions } = setUp();
  void compactions.admit(3 * MIB);
  t.notOk(compactions.isBusy);
  void compactions.admit(3 * MIB);
  t.ok(compactions.isBusy);
  clock.advance(1_000);
  t.notOk(compactions.isBusy);
  t.end();
});
