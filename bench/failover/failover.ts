/**
 * `npm run bench -- failover`: what clients of the Kubernetes API see when the store's leader fails,
 * on `keelson up` and on kube-apiserver with three etcd members.
 */
import { performance } from 'node:perf_hooks';
import { setTimeout } from 'node:timers/promises';
import { printControlPlaneVersions } from '../harness/control-plane';
import { CounterLoad } from './counter-load';
import { startEtcdSubject } from './etcd-subject';
import { startKeelsonSubject } from './keelson-subject';
import type { FaultName, Subject } from './subject';

/** The faults, and how the table names them. */
export const FAILOVER_PARTS: Readonly<Record<FaultName, string>> = {
  kill: 'killed',
  pause: 'paused',
  partition: 'partitioned',
};

/** A fault ends when each writer has made this many writes, or after `FAULT_MS_MAX`. */
const WRITES_PER_PHASE = 10;
/** A subject that waits for the member to return is not charged for longer than this. */
const FAULT_MS_MAX = 4_000;
const RECOVERY_MS_MAX = 90_000;

interface Result {
  readonly name: string;
  /** The longest stall of each fault, in ascending order. */
  readonly stallsMs: readonly number[];
  readonly load: CounterLoad;
}

/** Injects each fault `tries` times into both subjects, and prints. Returns the exit code. */
export async function benchFailover(faults: readonly FaultName[], tries: number): Promise<number> {
  const hasPeer = printControlPlaneVersions();
  console.log(`Node ${process.version}, ${tries} faults of each kind\n`);
  console.log(
    '| leader | server | failed requests | median stall | longest stall | closed watches | lost or doubled writes |',
  );
  console.log('|---|---|---|---|---|---|---|');
  for (const start of hasPeer ? [startKeelsonSubject, startEtcdSubject] : [startKeelsonSubject]) {
    for (const fault of faults) {
      const { name, stallsMs, load } = await measure(await start(), fault, tries);
      const stalls = [stallsMs[stallsMs.length >> 1], stallsMs.at(-1)];
      const cells = [FAILOVER_PARTS[fault], name, load.failedRequests];
      cells.push(...stalls.map((ms = 0) => `${Math.round(ms)} ms`));
      console.log(`| ${[...cells, load.closedWatches, load.wrongCounts].join(' | ')} |`);
    }
  }
  return 0;
}

async function measure(subject: Subject, fault: FaultName, tries: number): Promise<Result> {
  const load = new CounterLoad(subject);
  const stallsMs: number[] = [];
  try {
    await load.start();
    await moreWrites(load, RECOVERY_MS_MAX);
    for (let i = 0; i < tries; i++) {
      const leader = await subject.leader();
      load.longestStallMs = 0;
      await subject.inject(fault, leader);
      const hasRecovered = await moreWrites(load, FAULT_MS_MAX);
      // A member's restart competes for the CPU, which is not part of the failover.
      const stallMs = hasRecovered ? load.longestStallMs : undefined;
      await subject.heal();
      await moreWrites(load, RECOVERY_MS_MAX);
      stallsMs.push(stallMs ?? load.longestStallMs);
    }
  } finally {
    await load.stop();
    await subject.close();
  }
  return { name: subject.name, stallsMs: stallsMs.sort((a, b) => a - b), load };
}

/** Resolves with whether every writer has progressed within `withinMs`. */
async function moreWrites(load: CounterLoad, withinMs: number): Promise<boolean> {
  const wanted = load.writes.map((count) => count + WRITES_PER_PHASE);
  const endMs = performance.now() + withinMs;
  while (load.writes.some((count, i) => count < (wanted[i] ?? 0))) {
    if (performance.now() >= endMs) return false;
    await setTimeout(20);
  }
  return true;
}
