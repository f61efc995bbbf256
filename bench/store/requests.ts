/** Single puts and gets, with 1, 100 and 1,000 in flight. */
import { fillGroup, groupKey, VALUE } from '../harness/keys';
import type { StoreBenchOptions } from './options';
import type { StorePeer } from '../harness/peer';
import { measureRow, type Row } from './row';
import { measureLoad, runLoad, type Request } from '../harness/workload';

const EXISTING_KEYS = 1000;
/**
 * Servers live for months, and V8 takes some ten thousand requests to compile what they use: that
 * would be a quarter of a row's CPU. etcd gets the same warm-up.
 */
const WARM_UP_REQUESTS = 60_000;
/** One at a time: with many in flight, what is done once a batch stays cold. */
const WARM_UP_SINGLES = 4_000;

/** Measures. */
export async function* measureRequests(
  peers: readonly StorePeer[],
  { seconds }: StoreBenchOptions,
): AsyncGenerator<Row> {
  const workloads = (peer: StorePeer, group: string): Readonly<Record<string, Request>> => ({
    'put, new key': (sequence) => peer.put(groupKey(group, sequence), VALUE),
    'put, existing key': (sequence) => peer.put(existingKey(sequence), VALUE),
    'linearizable get': (sequence) => peer.get(existingKey(sequence)),
  });
  for (const peer of peers) {
    await fillGroup(peer, 'existing', { count: EXISTING_KEYS });
    for (const request of Object.values(workloads(peer, 'warm-up'))) {
      await runLoad(request, { inFlight: 1000, requests: WARM_UP_REQUESTS });
    }
    const single: Request = (sequence) => peer.put(groupKey('warm-up of singles', sequence), VALUE);
    await runLoad(single, { inFlight: 1, requests: WARM_UP_SINGLES });
  }
  for (const inFlight of [1, 100, 1000]) {
    const names = ['put, new key', 'put, existing key', 'linearizable get'];
    for (const name of names) {
      yield await measureRow(`${name}, ${String(inFlight)} in flight`, peers, (peer) => {
        const request = workloads(peer, String(inFlight))[name] as Request;
        return measureLoad(peer, request, { inFlight, seconds });
      });
    }
  }
}

function existingKey(sequence: number): Uint8Array {
  return groupKey('existing', sequence % EXISTING_KEYS);
}
