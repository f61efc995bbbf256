/** What each side goes through: a fill, steady overwrites, a restart, and a large deletion. */
import { randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { EtcdProcess } from '../../cluster-test/launch/etcd-process';
import type { EtcdClient } from '../clients/etcd-client';
import { writeDuring } from '../harness/steady-load';
import { deleteKeys, fill, pairOf } from './data';
import { Footprint } from './footprint';

/** One result, of which less is better. */
export type Figure = readonly [title: string, value: number, unit: string];

/** A running cluster, with a client for each member. */
export interface Side {
  readonly members: readonly EtcdProcess[];
  readonly clients: readonly EtcdClient[];
  readonly needsDefragmentation: boolean;
  /** Over all members. */
  readonly putsPerSecond: number;
}

const COMPACTION_SECONDS = 30;
const KEPT_SHARE = 0.25;
/** How long a store gets to free half of its disk. */
const SHRINK_SECONDS_MAX = 900;

/** Runs the phases. */
export async function* measure(side: Side, bytes: number, seconds: number): AsyncGenerator<Figure> {
  const member = side.members[0] as EtcdProcess;
  const client = side.clients[0] as EtcdClient;
  const fillMs = performance.now();
  const keys = await fill(client, bytes);
  yield ['fill', secondsSince(fillMs), ' s'];

  const steady = new Footprint(side.members);
  yield* underLoad('overwrites', side, keys, () => compactFor(seconds, client, steady));
  yield ['overwrites: peak disk', steady.diskPeak, ' MiB'];
  yield ['overwrites: peak anonymous memory', steady.memoryPeak, ' MiB'];

  await member.process.kill();
  const restartMs = performance.now();
  member.process.start();
  await member.process.ready(() => client.put(...pairOf(0)));
  yield ['restart after SIGKILL, until a put', secondsSince(restartMs), ' s'];

  const kept = Math.ceil(keys * KEPT_SHARE);
  const goalMib = steady.disk / 2;
  const shrinkMs = performance.now();
  yield* underLoad('deletion', side, kept, async () => {
    await deleteKeys(client, kept, keys);
    await client.compact({ physical: side.needsDefragmentation });
    if (side.needsDefragmentation) for (const each of side.clients) await each.defragment();
    await compactFor(SHRINK_SECONDS_MAX, client, steady, goalMib);
  });
  const shrinkSeconds = steady.disk > goalMib ? Infinity : secondsSince(shrinkMs);
  yield ['deletion: until half of the disk is free', shrinkSeconds, ' s'];
}

async function* underLoad(
  phase: string,
  { clients, putsPerSecond }: Side,
  keys: number,
  work: () => Promise<void>,
): AsyncGenerator<Figure> {
  const client = clients[0] as EtcdClient;
  const term = await client.term();
  const { p99Ms, stallMs, failures } = await writeDuring(
    clients.map((each) => () => each.put(...pairOf(randomInt(keys)))),
    putsPerSecond,
    work(),
  );
  yield [`${phase}: p99 of a put`, p99Ms, ' ms'];
  yield [`${phase}: longest stall`, stallMs, ' ms'];
  yield [`${phase}: failed puts`, failures, ''];
  yield [`${phase}: elections`, (await client.term()) - term, ''];
}

/** Ends early once the disk use is at most `goalMib`. */
async function compactFor(
  seconds: number,
  client: EtcdClient,
  footprint: Footprint,
  goalMib = 0,
): Promise<void> {
  for (let second = 1; second <= seconds; second++) {
    await Promise.all([sleep(1_000), footprint.sample()]);
    if (footprint.disk <= goalMib) return;
    if (second % COMPACTION_SECONDS !== 0) continue;
    console.log(`  disk after ${second} s: ${footprint.disk} MiB`);
    await client.compact().catch((error: unknown) => console.log(`  ${String(error)}`));
  }
}

function secondsSince(startMs: number): number {
  return (performance.now() - startMs) / 1000;
}
