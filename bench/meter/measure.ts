/** Runs a cluster with a probe in each process, and reads the probes around each load. */
import { connect } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { builtPath } from '../../base/node/package-info';
import { Workspace } from '../../cluster-test/launch/workspace';
import { sumUsage } from '../harness/process-usage';
import { runLoad } from '../harness/workload';
import { startKernelCounts, type KernelCounts } from './kernel-counts';
import type { ProbeMode, ProbeSettings, Reading } from './probe';
import type { Launch, WorkPart } from './subjects';

/** What one process did during one load. */
export interface ProcessWork extends Reading, Partial<KernelCounts> {
  readonly cpuSeconds: number;
}

/** The work of a role's processes during one load. Repeated loads have the same title. */
export interface RoleWork {
  readonly title: string;
  readonly requests: number;
  readonly processes: readonly ProcessWork[];
}

/** How a cluster is run. */
export interface Run extends Launch {
  readonly mode: ProbeMode;
  readonly inFlight: number;
}

const WARM_UP = { loads: 10, inFlight: 4 };
/** Enough that one of them has no scrub or flush. */
const WARM_LOADS = { trace: 4, trips: 4, bytes: 7 };

/** The work for the first requests of a new cluster, and for some after a warm-up. */
export async function measureWork(
  { start, requests }: WorkPart,
  { command, node, mode, inFlight }: Run,
): Promise<RoleWork[]> {
  const workspace = new Workspace('work');
  const { directory } = workspace;
  process.env['KEELSON_PROBE'] = JSON.stringify({ directory, mode } satisfies ProbeSettings);
  const probe = `--require=${builtPath('bench/meter/probe.ts')}`;
  const subject = await start({ command, node: [...node, probe] });
  const send = async (total: number, atOnce: number): Promise<void> => {
    await runLoad(subject.request, { requests: total, inFlight: atOnce });
    await subject.verify?.();
  };
  const count = async (phase: string): Promise<RoleWork[]> => {
    const roles = Object.entries(subject.roles).map(async ([role, pids]) => {
      const stops = await Promise.all(pids.map((pid) => startCounts(directory, pid, mode)));
      return { title: `${phase}, ${role}`, stops };
    });
    const started = await Promise.all(roles);
    await send(requests, inFlight);
    const stopped = started.map(async ({ title, stops }) => {
      return { title, requests, processes: await Promise.all(stops.map((stop) => stop())) };
    });
    return Promise.all(stopped);
  };
  try {
    const loads = await count('cold');
    // Traced code is never optimized, and trips do not depend on that.
    if (mode === 'bytes') await send(WARM_UP.loads * requests, WARM_UP.inFlight);
    for (let i = 0; i < WARM_LOADS[mode]; i++) {
      loads.push(...(await count('warm')));
    }
    return loads;
  } finally {
    await subject.close();
    await workspace.close();
  }
}

async function startCounts(
  directory: string,
  pid: number,
  mode: ProbeMode,
): Promise<() => Promise<ProcessWork>> {
  const read = (): Promise<Reading> =>
    json(connect(join(directory, String(pid)))) as Promise<Reading>;
  await read();
  // The first trace covers the whole start, and takes long.
  if (mode === 'trace') await read();
  const stop = mode === 'bytes' ? await startKernelCounts(pid) : undefined;
  const cpuBefore = sumUsage([pid]).cpuSeconds;
  return async () => {
    const cpuSeconds = sumUsage([pid]).cpuSeconds - cpuBefore;
    return { ...(await stop?.()), ...(await read()), cpuSeconds };
  };
}
