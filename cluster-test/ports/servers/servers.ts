/** Starts processes that have every kind of port between them, and watches over their health. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { reserveAddress } from '../../../base/test-support/free-ports';
import type { UpFile } from '../../../setup/connect/up-file';
import { isAlive, KEELSON } from '../../launch/process-cluster';
import { Workspace, type Program } from '../../launch/workspace';
import { askAsBystander } from '../bystander';
import { portNumber, type Port } from './port';

const TOKEN = 'token-of-the-administrator';
/** An error in keelson's log, or a warning of Node.js, as about a leak of listeners. */
const FAULT = /^\S+ ERROR |^\(node:\d+\)|internal error/m;
const SHOWN_LENGTH = 3_000;

/** `keelson up`, `keelson etcd`, and a program with the libraries and the test kit. */
export class Servers {
  ports: readonly Port[] = [];
  readonly #workspace = new Workspace('ports');
  readonly #processes: { readonly name: string; readonly pid: number; log(): string }[] = [];

  /** Resolves when all ports serve. */
  static async start(): Promise<Servers> {
    const servers = new Servers();
    const starts = [servers.#startUp(), servers.#startEtcd(), servers.#startLibraries()];
    servers.ports = (await Promise.all(starts)).flat();
    return servers;
  }

  /** Throws if a process has ended or logged a fault, or if a port serves no other client. */
  async check(): Promise<void> {
    const [asked] = await Promise.allSettled([Promise.all(this.ports.map(askAsBystander))]);
    for (const each of this.#processes) {
      const { name, pid } = each;
      const text = each.log();
      const at = text.search(FAULT);
      if (at >= 0) throw new Error(`${name} logged:\n${text.slice(at, at + SHOWN_LENGTH)}`);
      if (!isAlive(pid)) throw new Error(`${name} has ended:\n${text.slice(-SHOWN_LENGTH)}`);
    }
    if (asked.status === 'rejected') throw asked.reason;
  }

  close(): Promise<void> {
    return this.#workspace.close('SIGTERM');
  }

  #run(name: string, args: readonly string[]): Program {
    const program = this.#workspace.run(process.execPath, args);
    this.#processes.push({ name, pid: program.pid, log: () => program.log });
    return program;
  }

  #path(...names: readonly string[]): string {
    return join(this.#workspace.directory, ...names);
  }

  /** Resolves with the ports that `find` gives, once they serve. */
  async #await(program: Program, find: () => Promise<Port[]>): Promise<Port[]> {
    await program.ready(async () => Promise.all((await find()).map(askAsBystander)));
    return find();
  }

  async #startUp(): Promise<Port[]> {
    writeFileSync(this.#path('tokens.csv'), `${TOKEN},admin,1,system:masters\n`);
    const flags = ['--data-dir=up', '--port=0', '--replicas=1', '--apiservers=2', '--no-restart'];
    const program = this.#run('keelson up', [KEELSON, 'up', ...flags, '--token-file=tokens.csv']);
    const upFile = async (): Promise<UpFile> =>
      JSON.parse(await readFile(this.#path('up/up.json'), 'utf8')) as UpFile;
    const ports = await this.#await(program, async () => this.#portsOfUp(await upFile()));
    for (const { name, pid } of (await upFile()).processes) {
      const file = readdirSync(this.#path('up/logs')).find((each) => each.includes(name));
      const log = (): string => readFileSync(this.#path('up/logs', file ?? name), 'utf8');
      this.#processes.push({ name, pid, log });
    }
    return ports;
  }

  #portsOfUp({ processes, front }: UpFile): Port[] {
    const pem = (name: string): string => readFileSync(this.#path('up/pki', name), 'utf8');
    const pair = (name: string) => ({ cert: pem(`${name}.crt`), key: pem(`${name}.key`) });
    const replica = processes.find(({ role }) => role === 'replica');
    const server = processes.find(({ role }) => role === 'apiserver');
    const secure = { isTls: true, hasHttp2: true, weight: 4 };
    const api = { ...secure, api: 'kubernetes', token: TOKEN, identity: pair('admin') } as const;
    const store = { ...secure, api: 'etcd', identity: pair('store-client') } as const;
    const metrics = { api: 'pages', path: '/metrics', isTls: false, hasHttp2: false } as const;
    return [
      { ...api, name: 'API server', address: portNumber(server?.addresses[0]) },
      { ...api, name: 'load balancer', address: portNumber(front), weight: 2 },
      { ...store, name: 'replica', address: portNumber(replica?.addresses[0]) },
      { ...metrics, name: "replica's metrics", address: portNumber(replica?.metrics) },
    ];
  }

  async #startEtcd(): Promise<Port[]> {
    const ports: Port[] = [];
    const urls = async (side: string, rest: Omit<Port, 'name' | 'address' | 'isTls'>) => {
      const plain = await reserveAddress();
      // One client port serves both schemes.
      const secure = side === 'client' ? plain : await reserveAddress();
      ports.push(
        { ...rest, name: `etcd's ${side} port`, address: portNumber(plain), isTls: false },
        { ...rest, name: `etcd's ${side} port, TLS`, address: portNumber(secure), isTls: true },
      );
      return [`http://${plain}`, `https://${secure}`];
    };
    const client = await urls('client', { api: 'etcd', hasHttp2: true, weight: 4 });
    const peer = await urls('peer', { api: 'pages', hasHttp2: false });
    const metrics = await urls('metrics', { api: 'pages', hasHttp2: false, path: '/health' });
    const program = this.#run('keelson etcd', [
      KEELSON,
      'etcd',
      '--data-dir=etcd',
      '--auto-tls',
      '--peer-auto-tls',
      '--cors=https://localhost',
      `--listen-client-urls=${client.join()}`,
      `--advertise-client-urls=${client.join()}`,
      `--listen-peer-urls=${peer.join()}`,
      `--initial-advertise-peer-urls=${peer[0]}`,
      `--initial-cluster=default=${peer[0]}`,
      `--listen-metrics-urls=${metrics.join()}`,
      // Or a long run would fill the quota.
      '--auto-compaction-mode=periodic',
      '--auto-compaction-retention=1m',
    ]);
    return this.#await(program, () => Promise.resolve(ports));
  }

  #startLibraries(): Promise<Port[]> {
    const path = this.#path('ports.json');
    const program = this.#run('the program of the libraries', [join(__dirname, 'worker.js'), path]);
    return this.#await(program, async () => JSON.parse(await readFile(path, 'utf8')) as Port[]);
  }
}
