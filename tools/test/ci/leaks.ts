/**
 * Finds the processes that a test file leaves behind, on Linux. They are known by an inherited
 * variable, since a detached server has neither the file's process group nor a parent to follow.
 */
import { randomUUID } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';

const POLL_MS = 250;
/** The start time's index in `/proc/PID/stat`, counted from the field after the command's name. */
const START_TIME_FIELD = 19;

/** The processes that are started with `env`, and all that inherit it. */
export class MarkedProcesses {
  readonly env = { KEELSON_TEST_MARK: randomUUID() };

  /** Waits for them to exit. Kills those that outlast `graceMs`, and returns their commands. */
  async killSurvivors(graceMs: number): Promise<string[]> {
    let pids = this.#running();
    for (let waitedMs = 0; pids.length > 0 && waitedMs < graceMs; waitedMs += POLL_MS) {
      await setTimeout(POLL_MS);
      pids = this.#running();
    }
    const commands = pids.map((pid) => readProc(pid, 'cmdline').replaceAll('\0', ' ').trim());
    for (const pid of pids) {
      try {
        process.kill(pid, 'SIGKILL');
      } catch {
        // It has exited meanwhile.
      }
    }
    return commands;
  }

  /** A zombie has no environment, so it is not among them. */
  #running(): number[] {
    if (!existsSync('/proc/self/stat')) return [];
    const since = startTimeOf(process.pid);
    return readdirSync('/proc')
      .map(Number)
      .filter((pid) => pid > 0 && startTimeOf(pid) >= since)
      .filter((pid) => readProc(pid, 'environ').includes(this.env.KEELSON_TEST_MARK));
  }
}

function startTimeOf(pid: number): number {
  return Number(readProc(pid, 'stat').split(') ').at(-1)?.split(' ')[START_TIME_FIELD]);
}

/** Empty if the process has exited, or is another user's. */
function readProc(pid: number, name: string): string {
  try {
    return readFileSync(`/proc/${pid}/${name}`, 'utf8');
  } catch {
    return '';
  }
}
