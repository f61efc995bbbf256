/**
 * The `isolated` level. A container joins the network of its Pod, and gets its other namespaces
 * from bubblewrap:
 *
 *     nsenter, then bwrap      exits with the command's code
 *      └─ bwrap                process 1 of the container; all others end with it
 *          └─ the command      receives the signals
 */
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { Duplex } from 'node:stream';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { listProcesses } from '../../command/process-table';
import { startCommand, type RunningCommand } from '../../command/start-command';
import { environmentOf, homeOf, type Caller } from '../environment';
import type { Container, PodLevel, PodSetting, Started } from '../level';
import { findOnPath } from '../mappings';
import { SERVICE_NAMES } from '../../../runtime/pki/profiles';
import { isWithin } from '../paths';
import { fileSystemOptions } from './file-system';
import { API_HOST, PodNetwork } from './pod-network';

/** The paths of the programs that the level needs. */
export interface Bubblewrap {
  readonly bwrap: string;
  readonly nsenter: string;
}

const NAMESPACE_OPTIONS = [
  ...['--unshare-user', '--unshare-pid', '--unshare-ipc', '--unshare-uts'],
  ...['--cap-drop', 'ALL', '--die-with-parent'],
];
const POLL_MS = 15;
const TRIAL_TIMEOUT_MS = 20_000;

/**
 * Rejects with the reason if the level does not work with the `paths` of the commands. A system may
 * forbid any of its steps, so this takes all of them.
 */
export async function findBubblewrap(
  caller: Caller,
  paths: readonly string[] = [],
): Promise<Bubblewrap> {
  if (process.platform !== 'linux') throw new Error('bubblewrap needs Linux');
  const [bwrap, nsenter] = [findOnPath('bwrap', caller), findOnPath('nsenter', caller)];
  if (bwrap === undefined) throw new Error('bubblewrap is not installed');
  if (nsenter === undefined) throw new Error('nsenter, of util-linux, is not installed');
  const network = new PodNetwork(bwrap, () => '');
  try {
    const files = fileSystemOptions({
      mounts: [],
      required: [bwrap, ...paths],
      wanted: [caller.cwd, ...caller.searchPath],
      hidden: caller.hidden,
      folders: [],
    });
    const trial = [bwrap, ...NAMESPACE_OPTIONS, ...files, '--', bwrap, '--version'];
    const words = [...enterOptions((await network.ready).pid), ...trial];
    await promisify(execFile)(nsenter, words, { cwd: '/', env: {}, timeout: TRIAL_TIMEOUT_MS });
    return { bwrap, nsenter };
  } catch (cause) {
    const { stderr, message } = cause as Error & { readonly stderr?: string };
    const [firstLine] = (stderr ?? message).trim().split('\n');
    throw new Error(`bubblewrap does not work here (${firstLine || 'no message'})`, { cause });
  } finally {
    await network.close();
  }
}

/** The containers of one Pod. */
export class IsolatedPod implements PodLevel {
  readonly #pod: PodSetting;
  readonly #caller: Caller;
  readonly #programs: Bubblewrap;
  #network: PodNetwork | undefined;

  constructor(pod: PodSetting, caller: Caller, programs: Bubblewrap) {
    this.#pod = pod;
    this.#caller = caller;
    this.#programs = programs;
  }

  async start(container: Container): Promise<Started> {
    const { bwrap, nsenter } = this.#programs;
    const network = this.#openNetwork();
    const { pid: holder, port } = await network.ready;
    network.vacate(container.ports);
    const options = [...this.#fileOptions(container), ...this.#processOptions(container, port)];
    const words = [
      ...[nsenter, ...enterOptions(holder), bwrap, '--args', '3', '--json-status-fd', '4', '--'],
      ...container.mapping.words,
      ...container.args,
    ];
    // Until the command runs, any output is a complaint of bubblewrap.
    let early: string | undefined = '';
    const command = await startCommand(words, {
      cwd: '/',
      env: {},
      pipes: 2,
      temporaryDirectory: this.#pod.serverFolder,
      outputPath: join(container.folder, 'output'),
      onOutput: (output) => {
        if (early === undefined) container.onOutput(Buffer.from(output));
        else early += output;
      },
    });
    const [input, status] = command.pipes as [Duplex, Duplex];
    // Through a pipe, because any user can read a command line, and variables may hold Secrets.
    input.on('error', () => undefined).end(options.map((each) => `${each}\0`).join(''));
    const report = text(status).catch(() => '');
    const pid = await findProgram(command);
    if (pid === undefined && !(await report).includes('"exit-code"')) {
      await command.kill();
      throw new Error(`The container could not be started: ${early.trim()}`);
    }
    if (early !== '') container.onOutput(Buffer.from(early));
    early = undefined;
    // Without its network it is of no use. Its restart opens a new one.
    void network.ended.then(() => command.signal('SIGKILL'));
    return { command, pid, warnings: [] };
  }

  async apiAddress(): Promise<string> {
    return `127.0.0.1:${(await this.#openNetwork().ready).port}`;
  }

  connect(port: number): Promise<Duplex> {
    return this.#openNetwork().connect(port);
  }

  async close(): Promise<void> {
    await this.#network?.close();
  }

  #openNetwork(): PodNetwork {
    if (this.#network === undefined) {
      const { apiAddress, identity } = this.#pod;
      this.#network = new PodNetwork(this.#programs.bwrap, apiAddress, identity.ip);
      void this.#network.ended.then(() => (this.#network = undefined));
    }
    return this.#network;
  }

  #fileOptions({ mapping, mounts, folder, env, workingDir = '' }: Container): readonly string[] {
    const { cwd, searchPath, hidden } = this.#caller;
    const hosts = { target: '/etc/hosts', source: join(folder, 'hosts') };
    writeFileSync(
      hosts.source,
      `127.0.0.1 localhost ${this.#pod.hostname}\n::1 localhost\n` +
        `${API_HOST} ${SERVICE_NAMES.join(' ')}\n`,
    );
    const hasOwnHosts = mounts.some(({ target }) => isWithin(hosts.target, target));
    return fileSystemOptions({
      mounts: hasOwnHosts ? mounts : [...mounts, { ...hosts, isFile: true, isReadOnly: true }],
      required: mapping.paths,
      wanted: [cwd, ...searchPath],
      hidden: [...hidden, this.#pod.serverFolder],
      folders: [homeOf(env), resolve('/', workingDir)],
    });
  }

  /** The variables are options, so that `LD_PRELOAD` cannot act on bubblewrap itself. */
  #processOptions({ env, workingDir = '' }: Container, apiPort: number): readonly string[] {
    const variables = environmentOf(this.#caller, {
      ...env,
      HOME: homeOf(env),
      KUBERNETES_SERVICE_HOST: '127.0.0.1',
      KUBERNETES_SERVICE_PORT: String(apiPort),
      KUBERNETES_SERVICE_PORT_HTTPS: String(apiPort),
    });
    return [
      ...NAMESPACE_OPTIONS,
      ...['--hostname', this.#pod.hostname, '--chdir', resolve('/', workingDir)],
      ...Object.entries(variables).flatMap((variable) => ['--setenv', ...variable]),
    ];
  }
}

function enterOptions(holder: number): readonly string[] {
  return ['--target', String(holder), '--user', '--net', '--preserve-credentials', '--'];
}

/** Resolves with the id of the command once it runs, or undefined once bubblewrap has exited. */
async function findProgram(command: RunningCommand): Promise<number | undefined> {
  const exited = command.exited.then(() => true);
  while (!(await Promise.race([exited, sleep(POLL_MS, false)]))) {
    const all = listProcesses();
    const init = all.find(({ parent }) => parent === command.pid);
    // Orphans are its children too, but they are younger.
    const children = all.filter(({ parent }) => parent === init?.pid);
    const [first] = children.sort((a, b) => a.startTime - b.startTime);
    if (first !== undefined) return first.pid;
  }
  return undefined;
}
