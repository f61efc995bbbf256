/**
 * The user namespace in which the caller is root, and its subordinate ids are the other users. Only
 * there can it give them files, or remove theirs. A descriptor holds it, so it needs no process.
 */
import { once } from 'node:events';
import { openSync, readFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import { text } from 'node:stream/consumers';
import { spawn, spawnSync } from '../../base/node/process/child-process';

/** An open user namespace. */
export interface UserNamespace {
  readonly descriptor: number;
  /** The words before a command that runs as its root. */
  readonly enter: readonly string[];
}

/** The namespace of the subordinate ids. */
export interface SubordinateIds extends UserNamespace {
  /** The namespace has the users and groups from 0 to this id. */
  readonly idMax: number;
  /** This machine's ids of its user 1 and its group 1. */
  readonly firstUid: number;
  readonly firstGid: number;
}

/** Images use ids up to 65534. */
const IDS_MIN = 65_535;

/** For the programs of util-linux and coreutils. */
const SYSTEM_ENV = { PATH: `/usr/bin:/bin:${process.env['PATH'] ?? ''}` };

let opening: Promise<SubordinateIds> | undefined;
let opened: SubordinateIds | undefined;

/** The namespace that a thread's servers share. Rejects with the reason if this user has none. */
export function subordinateIds(): Promise<SubordinateIds> {
  opening ??= openSubordinateIds().catch((error: unknown) => {
    opening = undefined;
    throw error;
  });
  return opening;
}

async function openSubordinateIds(): Promise<SubordinateIds> {
  const { uid, gid, username } = userInfo();
  const rangeIn = (file: string): readonly [number, number] => {
    const range = largestRange(readOptional(file), [username, String(uid)]);
    if (range[1] >= IDS_MIN) return range;
    throw new Error(`the user ${username} has no range of 65,536 ids in ${file}`);
  };
  const [firstUid, uids] = rangeIn('/etc/subuid');
  const [firstGid, gids] = rangeIn('/etc/subgid');
  const idMax = Math.min(uids, gids);
  const namespace = await openUserNamespace([], async (pid) => {
    await runProgram(['newuidmap', ...[pid, 0, uid, 1, 1, firstUid, idMax].map(String)]);
    await runProgram(['newgidmap', ...[pid, 0, gid, 1, 1, firstGid, idMax].map(String)]);
  });
  return (opened = { ...namespace, idMax, firstUid, firstGid });
}

/**
 * Returns the output of a script that runs as root of the subordinate ids. It is for what a
 * container's user has denied the caller, so it rethrows `failure` unless that can be its cause.
 */
export function retryAsRoot(failure: unknown, script: string, args: readonly string[]): string {
  if (opened === undefined || (failure as NodeJS.ErrnoException).code !== 'EACCES') throw failure;
  return runProgramSync([...opened.enter, '/bin/sh', '-ec', script, ...args]);
}

/** Whether a file's group is one of the subordinate ids that are in use. */
export function hasSubordinateGroup({ gid }: { readonly gid: number }): boolean {
  return opened !== undefined && gid >= opened.firstGid && gid < opened.firstGid + opened.idMax;
}

/** The first id and the count, from the text of /etc/subuid. */
function largestRange(table: string, owners: readonly string[]): readonly [number, number] {
  const ranges = [...table.matchAll(/^([^:\n]+):(\d+):(\d+)$/gm)]
    .filter(([, owner = '']) => owners.includes(owner))
    .map(([, , first, count]) => [Number(first), Number(count)] as const);
  return ranges.sort((a, b) => b[1] - a[1])[0] ?? [0, 0];
}

function readOptional(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    // Many systems have no such file.
    return '';
  }
}

/** Creates a user namespace by running `unshare` after `prefix`. `map` writes its id maps. */
export async function openUserNamespace(
  prefix: readonly string[],
  map: (pid: number) => Promise<void>,
): Promise<UserNamespace> {
  const [program, ...words] = [...prefix, 'unshare', '--user', '/bin/sh', '-c', 'echo; read -r _'];
  const holder = spawn(program, words, { cwd: '/', env: SYSTEM_ENV });
  await once(holder, 'spawn');
  const ended = once(holder, 'close');
  try {
    const failure = text(holder.stderr).then((complaint) => {
      throw new Error(complaint.trim() || `${program} has exited`);
    });
    await Promise.race([once(holder.stdout, 'data'), failure]);
    const pid = holder.pid as number;
    await map(pid);
    const descriptor = openSync(`/proc/${pid}/ns/user`, 'r');
    const path = `/proc/${process.pid}/fd/${descriptor}`;
    return { descriptor, enter: ['nsenter', `--user=${path}`, '--preserve-credentials', '--'] };
  } finally {
    holder.stdin.destroy();
    await ended;
  }
}

/** Like {@link runProgram}, and returns the output. */
export function runProgramSync([program = '', ...words]: readonly string[], input = ''): string {
  const options = { cwd: '/', env: SYSTEM_ENV, input, timeout: 20_000, encoding: 'utf8' } as const;
  const { error, status, stdout, stderr } = spawnSync(program, words, options);
  if (status === 0) return stdout;
  throw error ?? new Error(stderr.split('\n')[0] || `${program} has failed`);
}

/** Runs a program to its end. Rejects with the first line of its complaint. */
export async function runProgram(
  [program = '', ...words]: readonly string[],
  { input = '', descriptors = [] }: { input?: string; descriptors?: readonly number[] } = {},
): Promise<void> {
  const child = spawn(program, words, {
    cwd: '/',
    env: SYSTEM_ENV,
    stdio: ['pipe', 'ignore', 'pipe', ...descriptors],
  });
  await once(child, 'spawn').catch((cause: unknown) => {
    const isMissing = (cause as NodeJS.ErrnoException).code === 'ENOENT';
    throw isMissing ? new Error(`${program} is not installed`, { cause }) : cause;
  });
  child.stdin?.on('error', () => undefined).end(input);
  let complaint = '';
  child.stderr?.on('data', (chunk: Buffer) => (complaint ||= chunk.toString()));
  await once(child, 'close');
  if (child.exitCode !== 0) throw new Error(complaint.split('\n')[0] || `${program} has failed`);
}
