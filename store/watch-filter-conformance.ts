/** The conformance tests for watch filters and invalid watches (S32, S37). */
import { utf8 } from '../base/encoding/bytes';
import type { Revision, TxnKv, WatchOptions } from './kv';
import { readWatch } from './test-support/watch-reader';
import type { WithKv } from './test-support/with-kv';

const ALL = { start: new Uint8Array(0), end: undefined };

/** Runs the watch filter subtests, each on a fresh store. */
export async function watchFilterConformance(withKv: WithKv): Promise<void> {
  await withKv('a watch leaves out what its filter names, old or new', async (t, kv) => {
    const filters: readonly WatchOptions[] = [
      { noPuts: true },
      { noDeletes: true },
      { noPrevious: true },
    ];
    const expected = [
      ['delete a= was 2'],
      ['put a=1 was undefined', 'put a=2 was 1', 'put b=3 was undefined'],
      [
        'put a=1 was undefined',
        'put a=2 was undefined',
        'delete a= was undefined',
        'put b=3 was undefined',
      ],
    ];
    const early = filters.map((filter) => kv.watch(ALL, filter));
    await kv.currentRevision();
    await change(kv);
    const startRevision = 2 as Revision;
    const late = filters.map((filter) => kv.watch(ALL, { ...filter, startRevision }));
    for (const [at, watch] of [...early, ...late].entries()) {
      const reader = readWatch(watch);
      const revision = await watch.requestProgress();
      const seen = (await reader.untilProgress(revision)).flatMap(({ events }) => events);
      t.same(seen, expected[at % 3], JSON.stringify(filters[at % 3]));
      await reader.close();
    }
  });

  await withKv('a watch that cannot be fails with the reason', async (t, kv) => {
    const nothing = { start: utf8('b'), end: utf8('a') };
    const refused = { code: 'STORE_INVALID' };
    await t.rejects(readWatch(kv.watch(nothing)).next(), refused);
    const negative = { startRevision: -1 as Revision };
    await t.rejects(readWatch(kv.watch(ALL, negative)).next(), refused);
    t.equal(await kv.currentRevision(), 1, 'and the store goes on');
  });
}

/** Writes revisions 2 to 5: creates, updates and deletes one key, then creates another. */
async function change(kv: TxnKv): Promise<void> {
  await kv.optimisticPut(utf8('a'), utf8('1'), 0 as Revision);
  await kv.optimisticPut(utf8('a'), utf8('2'), 2 as Revision);
  await kv.optimisticDelete(utf8('a'), 3 as Revision);
  await kv.optimisticPut(utf8('b'), utf8('3'), 0 as Revision);
}
