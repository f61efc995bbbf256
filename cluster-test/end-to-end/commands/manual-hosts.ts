/**
 * Runs the manual's `console` blocks for several machines. Each host is a directory and a loopback
 * address: 10.0.0.N becomes 127.0.0.(N + 1), the ports become free ones, and `scp` becomes `cp`.
 * On a `HostNetwork`, the addresses and ports are the manual's.
 */
import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { isIP } from 'node:net';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { packageRoot } from '../../../base/node/package-info';
import { findKubectl } from '../../launch/kubectl';
import { eventually, KEELSON } from '../../launch/process-cluster';
import { HostNetwork } from './host-network';

/** The pages with procedures for several machines. */
const PAGES = ['running', 'members', 'backups', 'certificates'].map(
  (name) => `docs/store/${name}.md`,
);

/** A command that stays in the foreground. */
export interface Server {
  readonly child: ChildProcess;
  /** Resolves when its children have exited too. */
  readonly closed: Promise<unknown>;
  log: string;
}

interface Ports {
  readonly replica: number;
  readonly api: number;
}

/** The hosts of one test. */
export class ManualHosts {
  readonly #root: string;
  readonly #place: Ports | HostNetwork;
  readonly #servers = new Map<string, Server>();

  constructor(root: string, place: Ports | HostNetwork) {
    this.#root = root;
    this.#place = place;
    symlinkSync(KEELSON, join(this.home('bin'), 'keelson'));
    symlinkSync(findKubectl(), join(this.home('bin'), 'kubectl'));
  }

  /** The working directory of a host. */
  home(host: string): string {
    const directory = join(this.#root, host);
    mkdirSync(directory, { recursive: true });
    return directory;
  }

  /** Gives one host another `keelson`. */
  install(host: string, command: string): void {
    const link = join(this.home(`bin-${host}`), 'keelson');
    rmSync(link, { force: true });
    symlinkSync(command, link);
  }

  /** Runs the commands under a heading, and returns their output. `onDone` follows each. */
  async follow(heading: string, onDone?: (line: string) => void): Promise<string> {
    const starting: string[] = [];
    let output = '';
    for (const [, host = '', line = ''] of commandsUnder(heading)) {
      if (line.startsWith('keelson serve')) {
        this.start(host, line);
        starting.push(host);
        continue;
      }
      for (const each of starting.splice(0)) await this.logged(each, /ready .*process=serve/);
      output += await this.run(host, line);
      onDone?.(line);
    }
    return output;
  }

  /** Runs a shell command that must succeed. */
  async run(host: string, line: string): Promise<string> {
    const options = { ...this.#environment(host), timeout: 120_000 };
    return (await promisify(execFile)(...this.#shell(host, this.#localize(line)), options)).stdout;
  }

  /** Starts a host's server, or another program under `name`, in a process group of its own. */
  start(host: string, line: string, name = host): void {
    if (this.#place instanceof HostNetwork) this.#place.plug(host, true);
    const child = spawn(...this.#shell(host, `exec ${this.#localize(line)}`), {
      ...this.#environment(host),
      detached: true,
      // With the channel it exits when the test does.
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    });
    const server = { child, closed: once(child, 'close'), log: '' };
    child.stderr?.on('data', (chunk: Buffer) => (server.log += chunk.toString()));
    this.#servers.set(name, server);
  }

  server(host: string): Server {
    const server = this.#servers.get(host);
    if (server === undefined) throw new Error(`Nothing was started on ${host}`);
    return server;
  }

  /** Waits for a line in a host's log. */
  async logged(host: string, pattern: RegExp): Promise<void> {
    const server = this.server(host);
    const isOver = (): boolean => pattern.test(server.log) || server.child.stderr?.closed === true;
    // The error below says more than a timeout would.
    await eventually('a log line', isOver, 90_000).catch(() => undefined);
    if (!pattern.test(server.log))
      throw new Error(`${host} did not log ${pattern}:\n${server.log}`);
  }

  /** The end of each log, which may explain a failure. */
  lastLines(): string {
    const ends = [...this.#servers].map(([name, { log }]) => [name, ...log.split('\n').slice(-30)]);
    return ends.flat().join('\n');
  }

  /** Kills all processes of a host at once. */
  async powerOff(host: string): Promise<void> {
    const { child, closed } = this.server(host);
    if (this.#place instanceof HostNetwork && isIP(host) !== 0) this.#place.plug(host, false);
    const isRunning = child.exitCode === null && child.signalCode === null;
    if (isRunning && child.pid !== undefined) process.kill(-child.pid, 'SIGKILL');
    await closed;
  }

  async close(): Promise<void> {
    await Promise.all([...this.#servers.keys()].map((host) => this.powerOff(host)));
  }

  #environment(host: string): { cwd: string; env: NodeJS.ProcessEnv } {
    const PATH = [
      this.home(`bin-${host}`),
      this.home('bin'),
      dirname(process.execPath),
      process.env['PATH'],
    ].join(':');
    const { KEELSON_TEST_MARK } = process.env;
    return { cwd: this.home(host), env: { PATH, KEELSON_TEST_MARK, HOME: this.home(host) } };
  }

  #shell(host: string, line: string): [program: string, args: string[]] {
    if (!(this.#place instanceof HostNetwork)) return ['sh', ['-c', line]];
    const [program = '', ...args] = this.#place.enter(host);
    return [program, [...args, 'sh', '-c', `cd '${this.home(host)}' && ${line}`]];
  }

  #localize(line: string): string {
    const [, source, host = '', target] = /^scp (.+) (\S+):(\S+)$/.exec(line) ?? [];
    if (source !== undefined) return `cp ${source} '${this.home(host)}/${target}'`;
    const ports = this.#place;
    if (ports instanceof HostNetwork) return line;
    return line
      .replace(/10\.0\.0\.(\d):2379/g, (_all, n) => `127.0.0.${Number(n) + 1}:${ports.replica}`)
      .replace(/^keelson (init|snapshot restore)/, `$& --api-port ${ports.api}`);
  }
}

/** The text under a heading of this page, or of any page for several machines. */
export function sectionOf(heading: string, page?: string): string {
  const sections = (page === undefined ? PAGES : [page]).flatMap((path) =>
    readFileSync(join(packageRoot(), path), 'utf8').split('\n## '),
  );
  return sections.find((text) => text.startsWith(`${heading}\n`)) ?? '';
}

/** Each has the host and the command. */
export function commandsUnder(heading: string, page?: string): readonly RegExpMatchArray[] {
  const commands = [...sectionOf(heading, page).matchAll(/^ *(\S+)\$ (.+)$/gm)];
  if (commands.length === 0) throw new Error(`The manual has no commands under "${heading}"`);
  return commands;
}
