/**
 * `npm run bench -- retention`: what retained history costs a sole `keelson etcd` at Kubernetes'
 * updates. Time is shortened sixty-fold: a minute is retained, and compactions come every 5 s.
 *
 * The members with and without retention take turns, and the other is paused meanwhile. So both see
 * the same noise of the machine, and each does its background work in its own turns.
 */
import { KEELSON } from '../../cluster-test/launch/process-cluster';
import { KV } from '../../store/etcd/proto';
import { MethodClient } from '../etcd/method-client';
import { formatRatio, formatValue, printMachine, type Runtime } from '../harness/comparison';
import { startEtcdMembers } from '../harness/etcd-cluster';
import { processUsage } from '../harness/process-usage';
import { runLoad } from '../harness/workload';
import { IN_FLIGHT, updates } from './store-loads';

/** The sizes of the values. */
export const RETENTION_PARTS = { small: 500, medium: 8_000 } as const;

const TURN_SECONDS = 2.5;
/** A member has a turn every 5 s. The first turns let it age past the retained minute. */
const TURNS = { ageing: 14, measured: 14 };

interface Side {
  /** Runs the load and a compaction, and resolves with the number of updates. */
  readonly turn: () => Promise<number>;
  readonly cpuSeconds: () => number;
  readonly close: () => Promise<void>;
}

/** Prints a table, and returns the exit code. */
export async function benchRetention(
  parts: readonly (keyof typeof RETENTION_PARTS)[],
  runtimes: readonly Runtime[],
): Promise<number> {
  printMachine(runtimes);
  console.log(`| value | without | with | ratio | CPU ratio |\n|${'---|'.repeat(5)}`);
  for (const { execPath } of runtimes) {
    for (const part of parts) await compare(execPath, RETENTION_PARTS[part]);
  }
  return 0;
}

async function compare(execPath: string, valueBytes: number): Promise<void> {
  const sides: Side[] = [];
  try {
    for (const time of ['0', '1m']) sides.push(await startSide(execPath, time, valueBytes));
    await takeTurns(sides, TURNS.ageing);
    const [off, on] = (await takeTurns(sides, TURNS.measured)) as [Cost, Cost];
    const rates = [off, on].map(({ rate }) => `${formatValue(rate)}/s`);
    const ratios = [on.rate / off.rate, off.cpuSeconds / on.cpuSeconds].map(formatRatio);
    console.log(`| ${[`${formatValue(valueBytes)} B`, ...rates, ...ratios].join(' | ')} |`);
  } finally {
    for (const side of sides) await side.close();
  }
}

/** The CPU time is that of one update. */
type Cost = Readonly<Record<'rate' | 'cpuSeconds', number>>;

async function takeTurns(sides: readonly Side[], turns: number): Promise<Cost[]> {
  const sums = sides.map((side) => ({ side, count: 0, ms: 0, cpuBefore: side.cpuSeconds() }));
  for (let turn = 0; turn < turns; turn++) {
    for (const sum of sums) {
      const startMs = performance.now();
      sum.count += await sum.side.turn();
      sum.ms += performance.now() - startMs;
    }
  }
  return sums.map(({ side, count, ms, cpuBefore }) => ({
    rate: (1_000 * count) / ms,
    cpuSeconds: (side.cpuSeconds() - cpuBefore) / count,
  }));
}

async function startSide(execPath: string, time: string, valueBytes: number): Promise<Side> {
  const flags = [`--undelete-retention=${time}`];
  const launch = { command: execPath, leadingArgs: [KEELSON, 'etcd'], flags };
  const members = await startEtcdMembers(1, launch);
  const urls = members.map(({ url }) => url);
  const [pid] = members.map((member) => member.process.pid) as [number];
  const load = await updates(valueBytes)(urls);
  const compactions = new MethodClient(urls, KV.compact);
  const reads = new MethodClient(urls, KV.range);
  process.kill(pid, 'SIGSTOP');
  return {
    turn: async () => {
      process.kill(pid, 'SIGCONT');
      const { header } = await reads.call({ key: Uint8Array.of(0) });
      const limits = { inFlight: IN_FLIGHT, seconds: TURN_SECONDS };
      const { operations = 0 } = await runLoad(load.request, limits);
      await load.verify?.();
      // As kube-apiserver does, it compacts at the revision of one interval ago.
      await compactions.call({ revision: header?.revision });
      process.kill(pid, 'SIGSTOP');
      return operations;
    },
    cpuSeconds: () => processUsage(pid).cpuSeconds,
    close: async () => {
      process.kill(pid, 'SIGCONT');
      for (const client of [compactions, reads]) client.close();
      await load.close();
      await Promise.all(members.map((member) => member.close()));
    },
  };
}
