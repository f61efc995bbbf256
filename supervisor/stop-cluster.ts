/** Stops a cluster from another process. Only the lock is trusted: `up.json` may be a copy's. */
import { existsSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { CommandError } from '../base/failure';
import { RealClock, systemCode } from '../base/node';
import { holderOf, UNKNOWN_HOLDER } from '../base/node/disk/directory-lock';
import { delay } from '../base/ports/clock';
import {
  dataPaths,
  readClusterFile,
  requireClusterFile,
  type DataPaths,
} from '../setup/data-dir/data-directory';

/** Longer than the supervisor's grace periods together. */
const TIMEOUT_MS = 30_000;
const POLL_MS = 50;
const SETTLE_MS = 500;

/** Sends SIGTERM to the supervisor and waits for it. Returns false if none was running. */
export async function stopCluster(dataDir: string, killAfterMs = Infinity): Promise<boolean> {
  const paths = dataPaths(dataDir);
  // An in-memory server has no cluster file.
  if (!existsSync(paths.logs)) requireClusterFile(paths);
  const holder = await holderOf(paths.root);
  if (holder === undefined) {
    rejectOtherMachines(paths);
    return false;
  }
  const clock = new RealClock();
  const pid = Number(/^process (\d+)/.exec(holder)?.[1] ?? 0);
  if (pid === 0 || !mayHaveOpen(pid, join(paths.root, 'lock'))) {
    // It may be just starting or stopping.
    await delay(clock, SETTLE_MS);
    if ((await holderOf(paths.root)) !== holder) return stopCluster(dataDir, killAfterMs);
    throw new CommandError(
      `Cannot stop the cluster in ${paths.root} (${holder}): it belongs to another container ` +
        'or another user. Send it SIGTERM where it runs.',
    );
  }
  signal(pid, 'SIGTERM');
  const deadlineMs = clock.monotonicMs() + TIMEOUT_MS;
  let killAtMs = clock.monotonicMs() + killAfterMs;
  // A service manager may start the next supervisor at once.
  while ([holder, UNKNOWN_HOLDER].includes((await holderOf(paths.root)) ?? '')) {
    if (clock.monotonicMs() > deadlineMs) {
      throw new CommandError(`Process ${pid} did not stop within ${TIMEOUT_MS / 1000} s.`);
    }
    if (clock.monotonicMs() > killAtMs) {
      signal(pid, 'SIGKILL');
      killAtMs = Infinity;
    }
    await delay(clock, POLL_MS);
  }
  return true;
}

/** Nothing runs in an admin directory, which says nothing about the cluster. */
function rejectOtherMachines(paths: DataPaths): void {
  const cluster = readClusterFile(paths);
  if (cluster?.machines === undefined || cluster.bundleOf !== undefined) return;
  throw new CommandError(
    `${paths.root} belongs to a cluster on several machines, which may still be running. On each ` +
      "machine, run keelson down with its bundle's --data-dir, or systemctl stop keelson.",
  );
}

/** The holder's process may have ended since it was seen. */
function signal(pid: number, name: NodeJS.Signals): void {
  try {
    process.kill(pid, name);
  } catch (error) {
    if (systemCode(error) !== 'ESRCH') throw error;
  }
}

/** On Linux, a PID from another PID namespace can name an unrelated process in this one. */
function mayHaveOpen(pid: number, file: string): boolean {
  if (process.platform !== 'linux') return true;
  try {
    const { dev, ino } = statSync(file, { bigint: true });
    return readdirSync(`/proc/${pid}/fd`).some((fd) => {
      const open = statSync(`/proc/${pid}/fd/${fd}`, { bigint: true, throwIfNoEntry: false });
      return open?.dev === dev && open.ino === ino;
    });
  } catch {
    // No such process, or another user's.
    return false;
  }
}
