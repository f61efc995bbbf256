/**
 * `npm run bench -- expiry`: leases of 1,000 scattered keys fall due together, as kube-apiserver's
 * Events do after a restore. One client puts meanwhile, and ten short leases are renewed.
 */
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { abortable } from '../../base/async/abortable';
import { etcdVersion } from '../../cluster-test/differential/etcd/etcd-oracle';
import type { EtcdOptions } from '../../cluster-test/launch/etcd-process';
import { EtcdClient } from '../clients/etcd-client';
import { THIS_BUILD, type Build } from '../harness/builds';
import { formatValue, printMachine, runtimeOf } from '../harness/comparison';
import { startEtcdMembers } from '../harness/etcd-cluster';

const KEYS_PER_LEASE = 1_000;
const KEYS_PER_TXN = 125;
/** About the size of an Event. */
const VALUE_BYTES = 500;
const TTL_SECONDS = 30;
const WAIT_MS = 30 * 60_000;
const HELD = { count: 10, ttlSeconds: 5, everyMs: 1_000 } as const;

interface Figures {
  readonly gapMs: number;
  /** From the common deadline until the last lease has ended. */
  readonly seconds: number;
  readonly failedRenewals: number;
  readonly lostLeases: number;
}

/** Prints a table, and returns the exit code. */
export async function benchExpiry(
  leases: number,
  members: number,
  beside: readonly Build[],
): Promise<number> {
  const version = etcdVersion('etcd');
  if (version === undefined) {
    console.error('This benchmark needs etcd on PATH');
    return 2;
  }
  printMachine([runtimeOf(process.execPath)]);
  console.log(
    `| ${formatValue(leases * KEYS_PER_LEASE)} keys | longest gap between puts | ratio | ` +
      `all expired after | failed renewals | renewed leases lost |\n|${'---|'.repeat(6)}`,
  );
  const peer = await runSide({ command: 'etcd' }, leases, members);
  printRow(`etcd ${version}`, peer, peer);
  for (const { name, command } of [...beside, THIS_BUILD]) {
    const launch = { command: process.execPath, leadingArgs: [command, 'etcd'] };
    printRow(name, await runSide(launch, leases, members), peer);
  }
  return 0;
}

function printRow(name: string, figures: Figures, peer: Figures): void {
  const { gapMs, seconds, failedRenewals, lostLeases } = figures;
  const gap = `${formatValue(gapMs)} ms | ${(peer.gapMs / gapMs).toFixed(2)}`;
  const renewed = `${failedRenewals} | ${lostLeases} of ${HELD.count}`;
  console.log(`| ${name} | ${gap} | ${formatValue(seconds)} s | ${renewed} |`);
}

async function runSide(launch: EtcdOptions, leases: number, count: number): Promise<Figures> {
  const members = await startEtcdMembers(count, launch);
  const urls = members.map(({ url }) => url);
  const client = new EtcdClient(urls, 2);
  try {
    const leaseIds = await fillLeases(client, leases, TTL_SECONDS);
    await renewAll(client, leaseIds);
    const dueMs = performance.now() + TTL_SECONDS * 1_000;
    await sleep(TTL_SECONDS * 1_000 - 2_000);
    return await abortable(measure(client, new Set(leaseIds), dueMs), AbortSignal.timeout(WAIT_MS));
  } finally {
    client.close();
    await Promise.all(members.map((member) => member.close()));
  }
}

/** Grants leases with 1,000 scattered keys each, and renews them meanwhile. */
export async function fillLeases(
  client: EtcdClient,
  leases: number,
  ttlSeconds: number,
): Promise<readonly string[]> {
  const leaseIds: string[] = [];
  const pair = () =>
    [Buffer.from(`/events/${randomBytes(8).toString('hex')}`), randomBytes(VALUE_BYTES)] as const;
  for (let renewedMs = performance.now(); leaseIds.length < leases;) {
    const leaseId = await client.grant(ttlSeconds);
    leaseIds.push(leaseId);
    const putSome = () => client.putAll(Array.from({ length: KEYS_PER_TXN }, pair), leaseId);
    await Promise.all(Array.from({ length: KEYS_PER_LEASE / KEYS_PER_TXN }, putSome));
    if (performance.now() - renewedMs < (ttlSeconds * 1_000) / 4) continue;
    renewedMs = performance.now();
    await renewAll(client, leaseIds);
  }
  return leaseIds;
}

/** Throws if one has ended. */
export async function renewAll(client: EtcdClient, leaseIds: readonly string[]): Promise<void> {
  const renewed = await Promise.all(leaseIds.map((leaseId) => client.renew(leaseId)));
  if (renewed.includes(false)) throw new Error('A lease expired while the store was filled');
}

async function measure(
  client: EtcdClient,
  expiring: ReadonlySet<string>,
  dueMs: number,
): Promise<Figures> {
  const grants = Array.from({ length: HELD.count }, () => client.grant(HELD.ttlSeconds));
  const held = await Promise.all(grants);
  let gapMs = 0;
  let failedRenewals = 0;
  const renewing = setInterval(() => {
    for (const leaseId of held) client.renew(leaseId).catch(() => (failedRenewals += 1));
  }, HELD.everyMs);
  const stop = new AbortController();
  const putting = async (): Promise<void> => {
    const key = Buffer.from('/other');
    for (let lastMs = performance.now(), isLast = false; !isLast;) {
      const isStored = await client.put(key, key).then(
        () => true,
        () => sleep(10, false),
      );
      if (!isStored) continue;
      gapMs = Math.max(gapMs, performance.now() - lastMs);
      lastMs = performance.now();
      isLast = stop.signal.aborted;
    }
  };
  const puts = putting();
  let live: readonly string[] = [...expiring];
  while (live.some((leaseId) => expiring.has(leaseId))) {
    await sleep(250);
    live = await client.leaseIds().catch(() => live);
  }
  const seconds = (performance.now() - dueMs) / 1_000;
  // A renewed lease that was lost may end just after the others.
  await sleep(2_000);
  stop.abort();
  await puts;
  live = await client.leaseIds();
  clearInterval(renewing);
  const lostLeases = held.filter((leaseId) => !live.includes(leaseId)).length;
  return { gapMs, seconds, failedRenewals, lostLeases };
}
