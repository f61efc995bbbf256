/** Three `keelson etcd` processes whose flags change as an administrator changes them. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import type { Test } from 'tap';
import { builtPath } from '../../../base/node/package-info';
import { freePorts } from '../../../base/test-support/free-ports';
import { Workspace, type Program } from '../../launch/workspace';

/** Values by the flag's name. */
export type Flags = Readonly<Record<string, string>>;

/** The command of this checkout. */
export const KEELSON = builtPath('bin/keelson.js');

/** Runs a program to its end, and returns its output. Rejects with what it printed. */
export async function output(command: string, args: readonly string[]): Promise<string> {
  return (await promisify(execFile)(command, args)).stdout;
}

/** One member, with spare ports to move to. */
export class RollingMember {
  readonly name: string;
  readonly dataDir: string;
  /** `host:port`. It starts with the first of each. */
  readonly peer: readonly string[];
  readonly client: readonly string[];
  readonly #health: string;
  readonly #workspace: Workspace;
  #flags: Flags;
  #program: Program | undefined;

  constructor(workspace: Workspace, name: string, ports: readonly number[]) {
    const [health = '', ...others] = ports.map((port) => `127.0.0.1:${port}`);
    this.#workspace = workspace;
    this.#health = `http://${health}`;
    this.name = name;
    this.dataDir = `${workspace.directory}/${name}`;
    [this.client, this.peer] = [others.slice(0, 2), others.slice(2)];
    this.#flags = {
      name,
      'data-dir': this.dataDir,
      'listen-metrics-urls': this.#health,
      'initial-advertise-peer-urls': `http://${this.peer[0]}`,
      'listen-peer-urls': `http://${this.peer[0]}`,
      ...clientFlags(`http://${this.client[0]}`),
    };
  }

  /** What it has logged since its last start. */
  get log(): string {
    return this.#program?.log ?? '';
  }

  /** Stops it with SIGTERM if it runs, and resolves once it is healthy with the changed flags. */
  async restart(changes: Flags = {}, command = KEELSON): Promise<void> {
    await this.stop();
    this.#flags = { ...this.#flags, ...changes };
    const given = Object.entries(this.#flags).filter(([, value]) => value !== '');
    const args = given.map(([name, value]) => `--${name}=${value}`);
    this.#program = this.#workspace.run(process.execPath, [command, 'etcd', ...args]);
    await this.#program.ready(async () => {
      const response = await fetch(`${this.#health}/health`, { headers: { connection: 'close' } });
      const text = await response.text();
      if (!response.ok) throw new Error(text);
    });
  }

  async stop(): Promise<void> {
    await this.#program?.kill('SIGTERM');
  }
}

/** Listens at these client URLs, and advertises them. */
export function clientFlags(...urls: readonly string[]): Flags {
  return { 'listen-client-urls': urls.join(), 'advertise-client-urls': urls.join() };
}

/** Starts a cluster without TLS. */
export async function startPlaintext(t: Test, command = KEELSON) {
  const workspace = new Workspace('rolling');
  t.teardown(() => workspace.close());
  const ports = await freePorts(18);
  const members = [0, 1, 2].map(
    (index) => new RollingMember(workspace, `m${index}`, ports.slice(6 * index, 6 * index + 6)),
  );
  const cluster = members.map(({ name, peer }) => `${name}=http://${peer[0]}`).join();
  await Promise.all(members.map((each) => each.restart({ 'initial-cluster': cluster }, command)));
  return { members, directory: workspace.directory };
}

/** etcdctl with the flags that reach the cluster. */
export function etcdctl(...access: readonly string[]) {
  const run = (...args: string[]) =>
    output('etcdctl', [...access, '--command-timeout=30s', ...args]);
  const list = async () => {
    const { members } = JSON.parse(await run('member', 'list', '-w=json')) as {
      members: { name: string; peerURLs: string[] }[];
    };
    return Object.fromEntries(members.map(({ name, peerURLs }) => [name, peerURLs]));
  };
  const update = async ({ name }: RollingMember, ...urls: string[]) => {
    const rows = (await run('member', 'list')).split('\n').map((row) => row.split(', '));
    const id = rows.find((row) => row[2] === name)?.[0] ?? name;
    return run('member', 'update', id, `--peer-urls=${urls.join()}`);
  };
  return { run, list, update };
}
