/** A closed store leaves no timer, whatever was in flight, so that its process can exit. */
import { setImmediate as turn } from 'node:timers/promises';
import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { SeededRandom } from '../../../base/ports/random';
import { ManualClock } from '../../../base/test-support/manual-clock';
import { MemoryEngine } from '../../engine';
import { isStoreError } from '../../errors';
import type { ServedStore } from '../../wire';
import { openLocalStore } from './local-store';

type Work = (kv: ServedStore, context: { clock: ManualClock; leaseId: string }) => unknown;

const SHORT_TTL_SECONDS = 10;
/** More than any of the work takes on the memory engine. */
const MICROTASKS_MAX = 40;

const WORK: Record<string, Work> = {
  'the expiry of a lease': (_, { clock }) => clock.advance(SHORT_TTL_SECONDS * 1_000),
  'a grant': (kv) => kv.grantLease(60),
  'a renewal': (kv, { leaseId }) => kv.keepAliveLease(leaseId),
  'a revoke': (kv, { leaseId }) => kv.revokeLease(leaseId),
  'a read': (kv) => kv.get(utf8('a')),
  'a watch': (kv) =>
    kv
      .watch({ start: utf8('a'), end: undefined })
      [Symbol.asyncIterator]()
      .next(),
  'a snapshot download': (kv) => kv.openSnapshot({ serializable: false }),
};

/** Closes a store some microtasks into `work`, and counts the timers that remain. */
async function countTimersLeft(work: Work, microtasks: number): Promise<number> {
  const clock = new ManualClock();
  const random = new SeededRandom('close');
  const store = await openLocalStore({ engine: new MemoryEngine(), clock, random });
  await store.kv.grantLease(SHORT_TTL_SECONDS);
  const { leaseId } = await store.kv.grantLease(3_600);
  const done = Promise.resolve(work(store.kv, { clock, leaseId })).catch((error: unknown) => {
    if (!isStoreError(error)) throw error;
  });
  for (let i = 0; i < microtasks; i++) await Promise.resolve();
  await store.close();
  await done;
  await turn();
  return clock.pending;
}

for (const [what, work] of Object.entries(WORK)) {
  t.test(`a store that is closed during ${what} leaves no timer`, async (t) => {
    const leaking: number[] = [];
    for (let microtasks = 0; microtasks < MICROTASKS_MAX; microtasks++) {
      if ((await countTimersLeft(work, microtasks)) > 0) leaking.push(microtasks);
    }
    t.strictSame(leaking, []);
  });
}
