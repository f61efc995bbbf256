/**
 * The user, mount, IPC and PID namespaces of a Pod, inside those of its network. They show this
 * machine's files, so that its programs can prepare a container there.
 *
 * Their first process is a shell that waits for the end of its input. However the server ends, the
 * kernel then kills every process of the Pod, and the mounts go with them.
 */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import type { Readable } from 'node:stream';
import { json, text } from 'node:stream/consumers';
import { runToEnd, spawn } from '../../../base/node/process/child-process';
import type { PodIdentity } from '../../../workloads';
import { familyOf, listProcesses } from '../../command/process-table';
import { sendSignal } from '../../command/process-tree';
import { AS_ROOT } from '../network/programs';
import { statOf } from '../paths';
import type { RealUsers } from './real-users';

/** The programs that the level needs. */
export interface Bubblewrap {
  readonly bwrap: string;
  readonly nsenter: string;
  /** Whether it has `--bind-fd`: from 0.10 on, and where a distribution has added it. */
  readonly bindsDescriptors: boolean;
  /** For the scripts that run `mount`, `unshare` and `cp`. */
  readonly env: { readonly PATH: string };
  /** Set if containers can have real users. A Pod then stays in its network's user namespace. */
  readonly users?: RealUsers;
  /** Why there are no real users. */
  readonly whyOneUser?: string;
}

const HOLDER_OPTIONS = [
  ['--cap-add', 'ALL'],
  '--unshare-ipc',
  '--unshare-pid',
  '--as-pid-1',
  ['--dev-bind', '/', '/'],
  ['--info-fd', '3'],
].flat();
/**
 * The script of the Pod's first process. It mounts a whole /proc, or the kernel would refuse a
 * container its own. `wait` collects the orphans of containers that share the PID namespace.
 */
const HOLDER = 'mount -nt proc proc /proc || exit; exec 3<&0; echo; read -r _ <&3 & wait';

/** Any other sysctl belongs to the whole machine. */
const NAMESPACED_SYSCTL = /^(net\/|kernel\/(shm|msg|sem)|fs\/mqueue\/)/;

/** The words that run a program in a process's user namespace, and in its `others`. */
export function enterWords(nsenter: string, pid: number, others: readonly string[]): string[] {
  return [nsenter, '--target', String(pid), '--user', ...others, '--preserve-credentials', '--'];
}

/** Like {@link enterWords}, from a Pod's network to a process of that Pod. */
export function podWords(
  { nsenter, users }: Bubblewrap,
  pid: number,
  others: readonly string[],
): string[] {
  // No process can enter the user namespace that it is in.
  return enterWords(nsenter, pid, others).filter(
    (word) => users === undefined || word !== '--user',
  );
}

/** Open namespaces. */
export class PodNamespaces {
  /** The words that run a program in them, as their root. It is the child of the first process. */
  readonly enter: readonly string[];
  /** Resolves when all their processes have ended. */
  readonly ended: Promise<unknown>;
  readonly #holder: ChildProcess;
  readonly #pid: number;
  readonly #network: readonly string[];
  readonly #programs: Bubblewrap;
  readonly #inMemory = new Map<string, Promise<unknown>>();

  /** `network` is the words that enter the Pod's network. */
  static async open(programs: Bubblewrap, network: readonly string[]): Promise<PodNamespaces> {
    const [program = '', ...words] = [
      ...network,
      programs.bwrap,
      ...(programs.users ? [] : AS_ROOT),
    ];
    const holder = spawn(program, [...words, ...HOLDER_OPTIONS, '--', '/bin/sh', '-c', HOLDER], {
      cwd: '/',
      env: programs.env,
      // Ctrl-C must not reach it before the server has stopped the containers.
      detached: true,
      stdio: ['pipe', 'pipe', 'pipe', 'pipe'],
    });
    await once(holder, 'spawn');
    const info = json(holder.stdio[3] as Readable).catch(() => ({}));
    const failure = text(holder.stderr).then((complaint) => {
      throw new Error(complaint.trim() || 'bwrap has exited');
    });
    await Promise.race([once(holder.stdout, 'data'), failure]);
    const { 'child-pid': pid } = (await info) as { 'child-pid': number };
    return new PodNamespaces(holder, { pid, programs, network });
  }

  private constructor(
    holder: ChildProcess,
    parts: { pid: number; programs: Bubblewrap; network: readonly string[] },
  ) {
    const { pid, programs, network } = parts;
    this.#holder = holder;
    this.#pid = pid;
    this.#network = network;
    this.#programs = programs;
    this.enter = [...network, ...podWords(programs, pid, ['--mount', '--ipc', '--pid'])];
    this.ended = once(holder, 'close');
  }

  /** Mounts a tmpfs on a folder, once. Resolves with the path at which this process sees it. */
  async mountMemory(folder: string, bytesMax: number | undefined): Promise<string> {
    const options = `mode=1777${bytesMax === undefined ? '' : `,size=${bytesMax}`}`;
    const words = [...this.enter, 'mount', '-nt', 'tmpfs', '-o', options, 'tmpfs', folder];
    if (!this.#inMemory.has(folder)) this.#inMemory.set(folder, runWords(words, this.#programs));
    await this.#inMemory.get(folder)?.catch((error: unknown) => {
      this.#inMemory.delete(folder);
      throw error;
    });
    return `/proc/${this.#pid}/root${folder}`;
  }

  /** Resolves with a warning for each that cannot be set, as on older kernels. */
  async setSysctls(sysctls: NonNullable<PodIdentity['sysctls']>): Promise<readonly string[]> {
    const warnings: string[] = [];
    for (const { name, value } of sysctls) {
      const path = name.replaceAll('.', '/');
      const enter = path.startsWith('net/') ? this.#network : this.enter;
      const write = ['/bin/sh', '-c', 'printf %s "$1" > "/proc/sys/$0"', path, value];
      try {
        if (!NAMESPACED_SYSCTL.test(path)) throw new Error('it is not namespaced');
        await runWords([...enter, ...write], this.#programs);
      } catch (error) {
        warnings.push(`The sysctl ${name} is not set: ${(error as Error).message}`);
      }
    }
    return warnings;
  }

  /** Ends the daemons of a container that had no PID namespace of its own. */
  readonly killOrphans = (utsNamespace: string): void => {
    for (const { pid, parent } of listProcesses()) {
      if (parent !== this.#pid || String(statOf(`/proc/${pid}/ns/uts`)?.ino) !== utsNamespace)
        continue;
      for (const each of familyOf(pid)) sendSignal(each, 'SIGKILL');
    }
  };

  async close(): Promise<void> {
    this.#holder.stdin?.destroy();
    await this.ended;
  }
}

/** Runs a program to its end. Rejects with the first line of its complaint. */
export async function runWords(
  [program = '', ...words]: readonly string[],
  { env }: Pick<Bubblewrap, 'env'>,
): Promise<string> {
  const { stdout, complaint } = await runToEnd(program, words, {
    cwd: '/',
    env,
    timeoutMs: 20_000,
  });
  if (complaint !== undefined) throw new Error(complaint.split('\n')[0]);
  return stdout;
}
