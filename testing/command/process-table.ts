/** Reads the system's process table: from `/proc` on Linux, where `ps` may be missing. */
import { readdirSync, readFileSync } from 'node:fs';
import { spawnSync } from '../../base/node/process/child-process';

/** A live process. */
export interface ProcessEntry {
  readonly pid: number;
  readonly parent: number;
  readonly group: number;
  /** In the system's own unit. It tells a process from a later one with the same id. */
  readonly startTime: number;
}

/** All processes, without zombies. */
export function listProcesses(): readonly ProcessEntry[] {
  if (process.platform !== 'linux') return fromPs();
  return readdirSync('/proc').flatMap((name) => (/^\d+$/.test(name) ? fromProc(name) : []));
}

/** One process; undefined if it has exited. */
export function findProcess(pid: number): ProcessEntry | undefined {
  if (process.platform === 'linux') return fromProc(String(pid))[0];
  return listProcesses().find((each) => each.pid === pid);
}

/** A process and its descendants, by generation and then by age. */
export function familyOf(root: number): readonly number[] {
  const all = [...listProcesses()].sort((a, b) => a.startTime - b.startTime || a.pid - b.pid);
  const family = [root];
  for (const pid of family) for (const each of all) if (each.parent === pid) family.push(each.pid);
  return family;
}

/** Whether a process was started with an environment variable. Always false outside Linux. */
export function hasVariable(pid: number, name: string): boolean {
  return process.platform === 'linux' && readProc(`${pid}/environ`).includes(`${name}=`);
}

/** proc(5): the fields of `stat` follow the command name, which may contain any character. */
function fromProc(pid: string): readonly ProcessEntry[] {
  const stat = readProc(`${pid}/stat`);
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  const [state, parent, group] = fields;
  if (stat === '' || state === 'Z' || state === 'X') return [];
  const startTime = Number(fields[19]);
  return [{ pid: Number(pid), parent: Number(parent), group: Number(group), startTime }];
}

/** A file below `/proc`; empty if it cannot be read. */
export function readProc(path: string): string {
  try {
    return readFileSync(`/proc/${path}`, 'latin1');
  } catch {
    // The process has exited, or belongs to another user.
    return '';
  }
}

function fromPs(): readonly ProcessEntry[] {
  const columns = ['pid=', 'ppid=', 'pgid=', 'state=', 'lstart='].flatMap((each) => ['-o', each]);
  const env = { ...process.env, LC_ALL: 'C' };
  const ps = spawnSync('ps', ['-A', ...columns], { encoding: 'latin1', env });
  if (ps.status !== 0) throw ps.error ?? new Error(`ps has failed: ${ps.stderr}`);
  return ps.stdout.split('\n').flatMap((line) => {
    const [pid, parent, group, state = 'Z', ...start] = line.trim().split(/\s+/);
    if (state.startsWith('Z')) return [];
    const startTime = Date.parse(start.join(' '));
    return [{ pid: Number(pid), parent: Number(parent), group: Number(group), startTime }];
  });
}
