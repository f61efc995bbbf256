/** Claims on a key that several slow transactions read. */
import t, { type Test } from 'tap';
import { delay } from '../../../base/ports/clock';
import { startCluster } from './test-support';

/** Three slow workers, whose first runs lose on their own keys, read `config`. */
async function shareConfig(t: Test, writesConfig: (worker: number, run: number) => boolean) {
  const { cluster, run, connect } = await startCluster(t);
  const other = connect('eve');
  let running = 0;
  let mostAtOnce = 0;
  const work = async (endpoint: string, i: number) => {
    const store = connect('eve', [endpoint]);
    const view = store.values<number>('/own/');
    await delay(store.process.clock, 100 * i);
    let runs = 0;
    await store.transaction(async (tx) => {
      const config = (await tx.get(view, 'config')) ?? 0;
      tx.set(view, `${i}`, ((await tx.get(view, `${i}`)) ?? 0) + 1);
      if (++runs === 1) await other.put(`/own/${i}`, '0');
      if (writesConfig(i, runs)) tx.set(view, 'config', config + 1);
      if (runs > 1) mostAtOnce = Math.max(mostAtOnce, ++running);
      // The youngest claim is the first to try its commit.
      await delay(store.process.clock, runs === 1 ? 1_000 : 1_500 - 300 * i);
      if (runs > 1) running -= 1;
    });
    return runs;
  };
  const runs = await run(Promise.all(cluster.endpoints.map(work)));
  return { runs, mostAtOnce, config: await run(other.values('/own/').get('config')) };
}

t.test('claims share a key that they only read', async (t) => {
  t.match(await shareConfig(t, () => false), { runs: [2, 2, 2], mostAtOnce: 3 });
});

t.test('claims that write a shared key after all commit in their order', async (t) => {
  t.match(await shareConfig(t, (_, run) => run > 1), { runs: [2, 3, 3], config: 3 });
});

t.test('a reader and a writer of a key wait for each other, in either order', async (t) => {
  for (const writer of [0, 2]) {
    const seen = await shareConfig(t, (worker) => worker === writer);
    t.match(seen, { runs: [2, 2, 2], mostAtOnce: 2, config: 1 });
  }
});
