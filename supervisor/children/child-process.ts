/**
 * One run of a child process. It writes to a log file of its own (a file never blocks its writer,
 * R69), and is watched until it exits. Its last message is then reported.
 */
import type { ChildProcess } from 'node:child_process';
import {
  closeSync,
  fstatSync,
  openSync,
  readFileSync,
  readSync,
  renameSync,
  statSync,
} from 'node:fs';
import { setImmediate } from 'node:timers';
import { spawn } from '../../base/node/process/child-process';
import { serverVariables } from '../../base/node/process/inheritance';
import { atOwnPath } from '../../setup/data-dir/own-directories';
import type { BackupStatus } from '../../backup/schedule/status';
import {
  REMOVED_EXIT_CODE,
  SUPERVISED_VARIABLE,
  type ChildMessage,
  type SupervisorMessage,
} from './child-channel';
import type { ChildPlaces } from '../../setup/connect/up-file';

/** A process that the supervisor keeps running. */
export interface ChildSpec {
  readonly name: string;
  readonly role: 'replica' | 'apiserver';
  /** Default: the Node.js of this process. */
  readonly execPath?: string;
  /** Arguments for `node`: flags, the script, its arguments; asked for at every start. */
  readonly args: () => readonly string[];
  /** Called each time that it becomes ready. */
  readonly onReady?: () => void;
  /** Added to the supervisor's environment; undefined removes a variable. */
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Undefined: the child shares the supervisor's output. */
  readonly logFile: string | undefined;
  /** Only standard error goes to `logFile`; standard output is the supervisor's. */
  readonly sharesStdout?: boolean;
}

/** How a run ended. */
export interface ChildEnd {
  /** `exit code 1`, `killed by SIGKILL`, or why it did not start. */
  readonly how: string;
  /** What it said last, in one line; undefined if it said nothing. */
  readonly lastMessage: string | undefined;
  /** The child must not be restarted, because its member was removed or its directory lost. */
  readonly isFinal?: boolean;
  readonly isRemoved?: boolean;
}

export interface RunningChild {
  readonly pid: number;
  /** Asks it to stop; it decides how. */
  stop(): void;
  kill(signal: NodeJS.Signals): void;
  renewCertificates(): void;
  reportBackups(status: BackupStatus): void;
  /** Closes the channel to it, as the end of its supervisor does. */
  abandon(): void;
}

/** Told what happens to a child; `onEnd` exactly once. */
export interface ChildEvents {
  readonly onReady: (places: ChildPlaces) => void;
  readonly onEnd: (end: ChildEnd) => void;
  /** Only for a child with a log file, where the user would not see it. */
  readonly onHint?: (message: string) => void;
}

const LOG_BYTES_MAX = 8 * 1024 * 1024;
const LAST_WORDS_BYTES = 8 * 1024;
const LAST_WORDS_CHARS = 500;

/** Starts a child. A failure to start reaches `onEnd` like any other end. */
export function startChild(spec: ChildSpec, events: ChildEvents): RunningChild {
  const log = openLog(spec.logFile);
  const output = log?.fd ?? 'inherit';
  let child: ChildProcess;
  try {
    child = spawn(spec.execPath ?? process.execPath, [...spec.args()], {
      stdio: ['ignore', spec.sharesStdout === true ? 'inherit' : output, output, 'ipc'],
      env: { ...serverVariables(), ...spec.env, [SUPERVISED_VARIABLE]: '1' },
    });
  } finally {
    if (log !== undefined) closeSync(log.fd);
  }
  let told: string | undefined;
  let isFinal = false;
  let isEnded = false;
  const end = (how: string, isRemoved = false): void => {
    if (isEnded) return;
    isEnded = true;
    const lastMessage = told ?? (log && lastLine(log.path, log.start));
    events.onEnd({
      how,
      lastMessage,
      isFinal: isFinal || isRemoved,
      ...(isRemoved && { isRemoved }),
    });
  };
  child.on('message', (message: ChildMessage) => {
    if (message.kind === 'ready') {
      const { addresses, metrics } = message;
      events.onReady({ addresses, ...(metrics !== undefined && { metrics }) });
    } else if (message.kind === 'failed') {
      told = message.message;
      isFinal ||= message.isFinal === true;
    } else if (log !== undefined) events.onHint?.(message.message);
  });
  child.on('error', (error) => end(`failed: ${error.message}`));
  child.on('exit', (code, signal) => {
    const how = signal === null ? `exit code ${code ?? 0}` : `killed by ${signal}`;
    // Node may report an exit before it has read the last messages, so poll for input once more.
    // 'close' would wait for them too, but never comes after `abandon`.
    setImmediate(() => setImmediate(end, how, code === REMOVED_EXIT_CODE));
  });
  const tell = (message: SupervisorMessage): void => {
    // A child that is ending closes its side first; its exit then follows.
    if (child.connected) child.send(message, undefined, {}, () => undefined);
  };
  return {
    pid: child.pid ?? -1,
    stop: () => tell({ kind: 'stop' }),
    kill: (signal) => child.kill(signal),
    renewCertificates: () => tell({ kind: 'renewCertificates' }),
    reportBackups: (status) => tell({ kind: 'backupStatus', status }),
    abandon: () => {
      if (child.connected) child.disconnect();
    },
  };
}

function openLog(
  path: string | undefined,
): { readonly path: string; readonly fd: number; readonly start: number } | undefined {
  if (path === undefined) return undefined;
  const fd = atOwnPath(path, (at) => {
    rotateLog(at);
    return openSync(at, 'a', 0o600);
  });
  return { path, fd, start: fstatSync(fd).size };
}

/** Rotates a large log before a start, and keeps one older file. A running process logs little. */
function rotateLog(path: string): void {
  try {
    if (statSync(path).size > LOG_BYTES_MAX) renameSync(path, `${path}.1`);
  } catch {
    // There is no log yet.
  }
}

/** The last log line after the offset `start`, to explain an exit, unless it is routine. */
function lastLine(path: string, start: number): string | undefined {
  let text: string;
  try {
    text = readTail(path, start);
  } catch {
    // The log was removed, so there are no last lines to show.
    return undefined;
  }
  const lines = text.split('\n').map((line) => line.trim());
  const said = lines.findLast((line) => line !== '' && !/^Node\.js v|^\^$/.test(line));
  if (said === undefined || /^\S+ (INFO|DEBUG) |"level":"(info|debug)"|slow request/.test(said))
    return undefined;
  return said.slice(0, LAST_WORDS_CHARS);
}

function readTail(path: string, start: number): string {
  const size = statSync(path).size;
  const from = Math.max(start, size - LAST_WORDS_BYTES);
  if (from === 0) return readFileSync(path, 'utf8');
  const fd = openSync(path, 'r');
  try {
    const bytes = Buffer.alloc(Math.max(0, size - from));
    const read = readSync(fd, bytes, 0, bytes.length, from);
    return bytes.toString('utf8', 0, read);
  } finally {
    closeSync(fd);
  }
}
