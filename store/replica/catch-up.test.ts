/** What lagging watches read of the history (S39). */
import t from 'tap';
import { fromUtf8, prefixRangeEnd, utf8 } from '../../base/encoding/bytes';
import { RealClock } from '../../base/node';
import { SeededRandom } from '../../base/ports/random';
import type { Revision } from '../kv';
import { ReadCounter } from '../state/test-support';
import { openLocalStore } from '.';

t.test('a watch reads only its own values, and one that joins a read misses none', async (t) => {
  const engine = new ReadCounter();
  const clock = new RealClock();
  const local = await openLocalStore({ engine, clock, random: new SeededRandom('catch up') });
  t.teardown(() => local.close());
  const keys = [...Array.from({ length: 1_500 }, (_, i) => `event/${i}`), 'lock'];
  for (const key of keys) await local.kv.optimisticPut(utf8(key), utf8('v'), 0 as Revision);
  const from = (keys.length + 2) as Revision;
  for (const [i, key] of keys.entries()) {
    await local.kv.optimisticPut(utf8(key), utf8('w'), (i + 2) as Revision);
  }
  const watch = async (prefix: string, count: number): Promise<string[]> => {
    const range = { start: utf8(prefix), end: prefixRangeEnd(utf8(prefix)) };
    const seen: string[] = [];
    for await (const batch of local.kv.watch(range, { startRevision: from })) {
      if (batch.kind === 'events') seen.push(...batch.events.map((e) => fromUtf8(e.keyValue.key)));
      if (seen.length >= count || seen.includes('lock')) break;
    }
    return seen;
  };
  const iterate = engine.iterate.bind(engine);
  let joining: (() => void) | undefined = undefined;
  t.capture(engine, 'iterate', (...asked: Parameters<typeof iterate>) => {
    joining?.();
    return iterate(...asked);
  });
  const lookups = engine.lookups;
  t.strictSame(await watch('lock', 1), ['lock']);
  t.equal(engine.lookups - lookups, 1, 'its previous value');
  let joined: Promise<string[]> | undefined;
  joining = () => void (joined ??= watch('', keys.length));
  await watch('lock', 1);
  t.strictSame(await joined, keys);
});
