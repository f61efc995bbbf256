/** A thousand watches of one prefix, each of which gets every event. */
import { EtcdClient } from '../clients/etcd-client';
import type { Sample } from '../harness/comparison';
import type { EtcdPeer } from '../harness/etcd-peer';
import { groupKey, groupPrefix, VALUE } from '../harness/keys';
import { sumUsage } from '../harness/process-usage';
import { runLoad } from '../harness/workload';

const WATCHES = 1000;
const PUTS = 1000;
/** So many that the watches are the limit, and not the puts. */
const PUTS_IN_FLIGHT = 100;

/** Opens the watches. Each call of the result measures the delivery of events to all of them. */
export async function openFanOut(peer: EtcdPeer): Promise<() => Promise<Sample>> {
  let keys = 0;
  let left = 0;
  let finish: () => void = () => undefined;
  // The events must not delay the responses to the puts. This connection ends with its member.
  await new EtcdClient(peer.urls).watch(groupPrefix('watch'), WATCHES, (events) => {
    left -= events.length;
    if (left === 0) finish();
  });
  const put = (): Promise<void> => peer.client.put(groupKey('watch', keys++), VALUE);
  const deliver = async (): Promise<Sample> => {
    left = PUTS * WATCHES;
    const cpuBefore = sumUsage(peer.pids()).cpuSeconds;
    const startMs = performance.now();
    const delivered = new Promise<void>((resolve) => (finish = resolve));
    await runLoad(put, { inFlight: PUTS_IN_FLIGHT, requests: PUTS });
    await delivered;
    return {
      requests: PUTS * WATCHES,
      seconds: (performance.now() - startMs) / 1_000,
      cpuSeconds: sumUsage(peer.pids()).cpuSeconds - cpuBefore,
    };
  };
  // The first ones compile the client's code as well.
  await deliver();
  return deliver;
}
