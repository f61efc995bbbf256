/** A thousand watches of one prefix: each gets every event, and is told how far it is. */
import { groupKey, groupPrefix, VALUE } from './keys';
import type { StorePeer, Watches } from './peer';
import { measureRow, type Figures, type Row } from './row';
import { measureCost, runLoad } from '../harness/workload';

const WATCHES = 1000;
const PUTS = 1000;
/** So many that the watches are the limit, and not the puts. */
const PUTS_IN_FLIGHT = 100;
const PROGRESS_REQUESTS = 200;
/** A Kubernetes API server asks while others write. */
const PUTS_BESIDE_IN_FLIGHT = 5;

/** Measures. */
export async function* measureWatches(peers: readonly StorePeer[]): AsyncGenerator<Row> {
  const opened = new Map<StorePeer, Watches>();
  yield await measureRow('1,000 watches, each event to all of them', peers, async (peer) => {
    const { figures, watches } = await measureFanOut(peer);
    opened.set(peer, watches);
    return figures;
  });
  yield await measureRow('progress of them on demand, beside puts of other keys', peers, (peer) =>
    measureProgress(peer, opened.get(peer) as Watches),
  );
}

/** Opens the watches, and measures the delivery of events to all of them. */
export async function measureFanOut(
  peer: StorePeer,
): Promise<{ readonly figures: Figures; readonly watches: Watches }> {
  let left = 0;
  let finish: () => void = () => undefined;
  const watches = await peer.watch(groupPrefix('watch'), WATCHES, (count) => {
    left -= count;
    if (left === 0) finish();
  });
  const deliver = async (first: number, puts: number): Promise<number> => {
    left = puts * WATCHES;
    const delivered = new Promise<void>((resolve) => (finish = resolve));
    const put = (i: number): Promise<void> => peer.put(groupKey('watch', first + i), VALUE);
    await runLoad(put, { inFlight: PUTS_IN_FLIGHT, requests: puts });
    await delivered;
    return puts * WATCHES;
  };
  // The first ones compile the client's code as well.
  await deliver(0, PUTS / 10);
  return { figures: await measureCost(peer, 'events', () => deliver(PUTS, PUTS)), watches };
}

async function measureProgress(peer: StorePeer, watches: Watches): Promise<Figures> {
  let isOver = false;
  const putOn = async (worker: number): Promise<void> => {
    for (let i = 0; !isOver; i++) await peer.put(groupKey(`beside ${String(worker)}`, i), VALUE);
  };
  const puts = Promise.all(Array.from({ length: PUTS_BESIDE_IN_FLIGHT }, (_, i) => putOn(i)));
  const figures = await runLoad(() => watches.progress(), {
    inFlight: 1,
    requests: PROGRESS_REQUESTS,
  });
  isOver = true;
  await puts;
  return figures;
}
