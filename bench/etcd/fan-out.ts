/** A thousand watches of one prefix, each of which gets every event. */
import type { EtcdPeer } from '../harness/etcd-peer';
import { groupKey, groupPrefix, VALUE } from '../harness/keys';
import { measureCost, runLoad } from '../harness/workload';
import type { Figures } from '../store/row';

const WATCHES = 1000;
const PUTS = 1000;
/** So many that the watches are the limit, and not the puts. */
const PUTS_IN_FLIGHT = 100;

/** Opens the watches, and measures the delivery of events to all of them. */
export async function measureFanOut(peer: EtcdPeer): Promise<Figures> {
  let left = 0;
  let finish: () => void = () => undefined;
  await peer.watch(groupPrefix('watch'), WATCHES, (events) => {
    left -= events.length;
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
  return measureCost(peer, 'events', () => deliver(PUTS, PUTS));
}
