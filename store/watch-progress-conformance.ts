/** The conformance tests for progress that a watch must not get (S34, S36). */
import { utf8 } from '../base/encoding/bytes';
import type { Revision, TxnKv } from './kv';
import type { WithKv } from './test-support/with-kv';

const IDLE = { start: utf8('x'), end: utf8('y') };
const ALL = { start: new Uint8Array(0), end: undefined };

/** Runs these subtests, each on a fresh store. */
export async function watchProgressConformance(withKv: WithKv): Promise<void> {
  await withKv('a watch from a future revision gets no progress below it (S36)', async (t, kv) => {
    const future = kv.watch(IDLE, { startRevision: 4 as Revision });
    const present = kv.watch(IDLE);
    const first = future[Symbol.asyncIterator]().next();
    const asked = future.requestProgress();
    let isEarly = true;
    const wasEarly = first.then(() => isEarly);
    await create(kv, 'a');
    // Its response would follow one for the other watch.
    await present.requestProgress();
    isEarly = false;
    await create(kv, 'b');
    await asked;
    t.strictSame((await first).value, { kind: 'progress', revision: 3 });
    t.equal(await wasEarly, false, 'not before that revision exists');
    future.close();
    present.close();
  });

  await withKv('a compacted watch gets no progress before its end (S34)', async (t, kv) => {
    for (const key of ['a', 'b', 'c']) await create(kv, key);
    await kv.compact(4 as Revision);
    const watch = kv.watch(ALL, { startRevision: 2 as Revision });
    const asked = Promise.allSettled([watch.requestProgress()]);
    await t.rejects(watch[Symbol.asyncIterator]().next(), { code: 'STORE_COMPACTED' });
    await asked;
  });
}

function create(kv: TxnKv, key: string): Promise<unknown> {
  return kv.optimisticPut(utf8(key), utf8(''), 0 as Revision);
}
