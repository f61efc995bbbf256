/**
 * Starts all of keelson's child processes, so that none gets the files of a store that is open in
 * this process. Lint forbids `node:child_process` elsewhere. Once LevelDB is loaded, a child has
 * /dev/null at every descriptor that LevelDB has or may open meanwhile.
 */
import * as node from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, openSync } from 'node:fs';
import { delimiter, resolve } from 'node:path';
import type { Writable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { systemCode } from '../errors';
import { inheritedDescriptors } from './inherited-descriptors';
import { isExecutable } from './is-executable';
import { findLevelSlots, isLevelLoaded } from './level-descriptors';
import { currentOpenFilesLimit } from './open-files-limit';

type Words = readonly string[];
type Options = Pick<node.SpawnOptions, 'cwd' | 'env' | 'stdio'>;

/** Linux's usual limits for one argument or variable, and for all of them. */
const WORD_BYTES_MAX = 128 * 1024;
const WORDS_BYTES_MAX = 2 * 1024 * 1024;
const DEFAULT_PATH = '/usr/local/bin:/bin:/usr/bin';

/** Like `spawn` of Node.js. */
export function spawn(
  program: string,
  args: Words,
  options?: node.SpawnOptionsWithoutStdio,
): node.ChildProcessWithoutNullStreams;
export function spawn(
  program: string,
  args: Words,
  options: node.SpawnOptionsWithStdioTuple<'pipe', 'ignore', 'ignore'>,
): node.ChildProcessByStdio<Writable, null, null>;
export function spawn(program: string, args: Words, options: node.SpawnOptions): node.ChildProcess;
export function spawn(
  program: string,
  args: Words,
  options: node.SpawnOptions = {},
): node.ChildProcess {
  return withoutStoreFiles(program, args, options, (safe) => node.spawn(program, args, safe));
}

/** Like `spawnSync` of Node.js. */
export function spawnSync(
  program: string,
  args: Words,
  options: node.SpawnSyncOptionsWithStringEncoding,
): node.SpawnSyncReturns<string> {
  return withoutStoreFiles(program, args, options, (safe) => node.spawnSync(program, args, safe));
}

interface RunOptions extends Pick<node.SpawnOptions, 'cwd' | 'env' | 'signal'> {
  readonly input?: string;
  readonly timeoutMs?: number;
}

/** How a program has ended, and what it has printed. */
export interface ProgramResult {
  /** Undefined after success. Otherwise its standard error, or how it has ended. */
  readonly complaint: string | undefined;
  readonly stdout: string;
}

/**
 * Runs a program to its end, and rejects only if it cannot start or is aborted. This replaces
 * `execFile` of Node.js, which takes no `stdio`.
 */
export async function runToEnd(
  program: string,
  args: Words,
  { input = '', timeoutMs, ...options }: RunOptions = {},
): Promise<ProgramResult> {
  const child = spawn(program, args, options);
  await once(child, 'spawn');
  child.stdin.on('error', () => undefined).end(input);
  const output = [child.stdout, child.stderr].map((stream) => text(stream).catch(() => ''));
  const giveUp = (): void => {
    child.kill();
    // A grandchild may hold the pipes open.
    child.stdout.destroy();
    child.stderr.destroy();
  };
  const timer = timeoutMs === undefined ? undefined : setTimeout(giveUp, timeoutMs);
  await once(child, 'close').finally(() => clearTimeout(timer));
  const [stdout = '', stderr = ''] = await Promise.all(output);
  const ending = `${program} has ended with ${String(child.exitCode ?? child.signalCode)}`;
  return { stdout, complaint: child.exitCode === 0 ? undefined : stderr.trim() || ending };
}

function withoutStoreFiles<Given extends Options, Child>(
  program: string,
  args: Words,
  options: Given,
  start: (options: Given) => Child,
): Child {
  if (!isLevelLoaded()) return start(options);
  const { stdio = 'pipe' } = options;
  const given = typeof stdio === 'string' ? [stdio, stdio, stdio] : stdio;
  let covered: ReadonlySet<number>;
  let nothing: number;
  try {
    covered = slotsToCover(canStart(program, args, options));
    nothing = openSync('/dev/null', 'r');
  } catch (error) {
    // Without one free descriptor the start fails too, and reports that in its usual way.
    if (systemCode(error) === 'EMFILE') return start(options);
    throw error;
  }
  try {
    const length = Math.max(given.length, ...[...covered].map((slot) => slot + 1));
    const all = Array.from({ length }, (_, at) => {
      if (at < 3) return given[at];
      // Above the standard three, 'ignore' leaves the parent's descriptor in place.
      const wanted = given[at] ?? 'ignore';
      return wanted === 'ignore' && covered.has(at) ? nothing : wanted;
    });
    return start({ ...options, stdio: all });
  } finally {
    closeSync(nothing);
  }
}

/**
 * Covering free numbers also covers the pipe on which libuv reports a failed start, which then
 * looks like the exit code 127. So they stay free for a start that is bound to fail. They also do
 * if the limit of open files has no room for them, and for the copy that libuv makes of each.
 */
function slotsToCover(isStartable: boolean): ReadonlySet<number> {
  const { open, next } = findLevelSlots();
  const inherited = inheritedDescriptors();
  const all = new Set([...open, ...next.filter((slot) => !inherited.includes(slot))]);
  const fits = Math.max(...all) + all.size < (currentOpenFilesLimit() ?? Infinity);
  return isStartable && fits ? all : new Set(open);
}

/** Predicts the system's own search. `which` knows neither the child's folder nor `noexec`. */
function canStart(program: string, args: Words, { cwd, env = process.env }: Options): boolean {
  const directory = String(cwd ?? '.');
  const folders = program.includes('/') ? [''] : (env['PATH'] ?? DEFAULT_PATH).split(delimiter);
  const variables = Object.entries(env).map(([name, value = '']) => `${name}=${value}`);
  const sizes = [...args, ...variables].map((word) => Buffer.byteLength(word) + 1);
  return (
    existsSync(`${directory}/.`) &&
    folders.some((folder) => isExecutable(resolve(directory, folder, program))) &&
    sizes.every((bytes) => bytes <= WORD_BYTES_MAX) &&
    sizes.reduce((sum, bytes) => sum + bytes, 0) <= WORDS_BYTES_MAX
  );
}
