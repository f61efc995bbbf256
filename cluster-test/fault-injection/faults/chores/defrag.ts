/** A defrag on disks that may lack the room for it. It may be refused, but must not stop writes. */
import { text } from 'node:stream/consumers';
import { sendRequest } from '../../../../base/node/network/http-request';
import { drawBetween } from '../../harness/draw-between';
import { countLogged } from '../../harness/member-log';
import { awaitMerges } from '../../harness/member-tables';
import { fillTo } from '../../load/bulk';
import { pause } from '../../load/notebook';
import { underway, type Ongoing } from '../../../../testing/faults/table/fault';
import type { Scene } from '../fault';
import { probeDuring } from './probe';
import { drawStateMib } from './state-size';

const MIB = 1024 * 1024;
const STATE_MIB = [40, 80] as const;
/** Room for a flush, so that a member can serve. The most is room for a second copy as well. */
const FREE_MIB_MIN = 20;
/** A member needs this for its next WAL segment and its headroom, however little clients write. */
const RESERVE_BYTES = 10 * MIB;
/** A write goes to the WAL, to LevelDB's log and a table, and again when it becomes history. */
const COPIES_OF_A_WRITE = 5;
const ENDED = /defragmented|erased data may remain/;
/** A rewrite that takes longer goes on after the disks have their space back. */
const REWRITE_MS_MAX = 15_000;
const LOOK_MS = 100;

/** Fills the store, limits the space of every replica, and defragments them all. */
export function defragOnTightDisks(scene: Scene): Ongoing {
  const { cluster, workloads, random } = scene;
  const stateMib = drawStateMib(scene, STATE_MIB);
  const freeMib = drawBetween([FREE_MIB_MIN, FREE_MIB_MIN + stateMib], random);
  const targets = cluster.replicas;
  const kv = cluster.storeClient();
  let lift: (() => void) | undefined;
  const run = async (): Promise<void> => {
    await fillTo(kv, stateMib * MIB, random);
    // The merges that follow so many writes need space too, but are no part of the chore.
    await Promise.all(targets.map((name) => awaitMerges(cluster.directoryOf(name))));
    const before = workloads.writtenBytes;
    lift = cluster.disks?.limitSpace(targets, freeMib * MIB);
    await probeDuring(scene, {
      kv,
      chore: ({ signal }) => Promise.all(targets.map((name) => defragment(scene, name, signal))),
      spareBytes: () =>
        freeMib * MIB - RESERVE_BYTES - COPIES_OF_A_WRITE * (workloads.writtenBytes - before),
    });
  };
  const done = run().finally(() => {
    lift?.();
    kv.close();
  });
  return underway(done, `defrag of ${stateMib} MiB with ${freeMib} MiB free`, targets);
}

/** Sends what `etcdctl defrag` does, and waits for the rewrite unless the member refuses it. */
export async function defragment(scene: Scene, name: string, signal?: AbortSignal): Promise<void> {
  const { cluster, count } = scene;
  const before = countLogged(cluster, name, ENDED);
  const { url, tls } = cluster.endpointOf(name);
  const response = await sendRequest({
    ...tls,
    url: `${url}/v3/maintenance/defragment`,
    method: 'POST',
    body: '{}',
    agent: false,
    signal,
  });
  await text(response);
  const isAccepted = response.statusCode === 200;
  count(isAccepted ? 'accepted defrags' : 'refused defrags');
  if (!isAccepted) return;
  const endMs = performance.now() + REWRITE_MS_MAX;
  while (countLogged(cluster, name, ENDED) === before) {
    if (signal?.aborted === true || performance.now() > endMs) return;
    await pause(LOOK_MS);
  }
}
