/**
 * From a one-way cut of the leader's links to the first acknowledged put that began afterwards,
 * under load. Replicas are those of the cluster test, whose links lead through its harness: so
 * these speak TLS, and each message takes a way more.
 */
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { performance } from 'node:perf_hooks';
import type { Direction } from '../../testing/faults/links';
import { Observer } from '../../cluster-test/harness/observer';
import { TestCluster } from '../../cluster-test/harness/test-cluster';
import { put } from './fault-keelson';
import { FaultLoad, pause } from './fault-load';
import { waitFor } from '../../cluster-test/harness/processes';
import { printTimes } from './failover';
import type { RaftBenchOptions } from './options';

const IN_FLIGHT = 50;
/** Links are on a thread of their own: what began earlier may still get through. */
const CUT_MS = 20;

/** Measures and prints. */
export async function benchPartition({ tries, profile = 'up' }: RaftBenchOptions): Promise<void> {
  const cluster = await TestCluster.start({
    ...{ replicas: 3, apiServers: 0, profile, isTemporary: true },
    dataDir: mkdtempSync(join(tmpdir(), 'keelson-bench-')),
  });
  const observer = new Observer(cluster);
  const clients = [cluster.storeClient()];
  const members = cluster.replicas.map((replica) => {
    const client = cluster.storeClient({ replica });
    clients.push(client);
    return { put: (key: Uint8Array, value: Uint8Array) => put(client, key, value) };
  });
  const any = clients[0] as (typeof clients)[number];
  const target = { members, put: (key: Uint8Array, value: Uint8Array) => put(any, key, value) };
  const load = new FaultLoad(target, { inFlight: IN_FLIGHT, isProbing: true });
  const from: number[] = [];
  const to: number[] = [];
  try {
    for (let i = 0; i < tries; i++) {
      from.push(await tryCut({ cluster, observer, load }, (leader, other) => [leader, other]));
      to.push(await tryCut({ cluster, observer, load }, (leader, other) => [other, leader]));
    }
  } finally {
    await load.stop();
    observer.close();
    for (const client of clients) client.close();
    await cluster.destroy();
  }
  printTimes(`keelson, profile ${profile}: leader cannot send, to the next write`, from);
  printTimes(`keelson, profile ${profile}: leader cannot receive, to the next write`, to);
}

/** Cuts the leader's links in one direction, until a put is acknowledged. */
async function tryCut(
  scene: {
    readonly cluster: TestCluster;
    readonly observer: Observer;
    readonly load: FaultLoad;
  },
  way: (leader: string, other: string) => readonly [from: string, to: string],
): Promise<number> {
  const { cluster, observer, load } = scene;
  await waitFor('all members are healthy', () => {
    if (!observer.isWhole) throw new Error('a member is unhealthy');
    return Promise.resolve();
  });
  await load.flows(1_000);
  const leader = observer.leader?.name ?? '';
  const held = cluster.replicas
    .filter((name) => name !== leader)
    .map((other): Direction => {
      const [from, to] = way(leader, other);
      return { from, to };
    });
  load.forget();
  const cutMs = performance.now();
  const heal = cluster.links.impose(held, { isHeld: true });
  await pause(CUT_MS);
  const tookMs = (await load.untilAcknowledgedSince(cutMs + CUT_MS)) + CUT_MS;
  heal();
  return tookMs;
}
