/** kube-apiserver on three etcd members with default settings, with all links through relays. */
import { mkdtempSync, rmSync } from 'node:fs';
import { connect, createServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { freePorts, waitFor } from '../../cluster-test/harness/processes';
import { Links } from '../../runtime/faults/links';
import { etcdFlags, memberUrls, type MemberUrls } from '../harness/etcd-cluster';
import { startKubeApiserver } from '../kubernetes/kube-apiserver';
import { MemberProcess } from '../raft/fault-cluster';
import type { FaultName, Subject } from './subject';

const NAMES = ['e1', 'e2', 'e3'];
const API_SERVER = 'apiserver';

/** Starts the four processes. */
export async function startEtcdSubject(): Promise<Subject> {
  const etcd = await RelayedEtcd.start();
  const api = await startKubeApiserver([], etcd.clientUrls).catch(async (error: unknown) => {
    await etcd.close();
    throw error;
  });
  const { url, authority, token } = api.target('root');
  return {
    name: 'kube-apiserver on etcd',
    url,
    tls: { ca: authority },
    headers: { authorization: `Bearer ${token}` },
    leader: () => etcd.leader(),
    inject: (fault, member) => etcd.inject(fault, member),
    heal: () => etcd.heal(),
    close: () => api.close().finally(() => etcd.close()),
  };
}

class RelayedEtcd {
  /** For the API server. */
  readonly clientUrls: string[] = [];
  readonly #directory = mkdtempSync(join(tmpdir(), 'keelson-bench-etcd-'));
  readonly #links = new Links();
  readonly #urls: readonly MemberUrls[];
  readonly #members: MemberProcess[] = [];
  readonly #switches: Server[] = [];
  #undo: () => void = () => undefined;

  static async start(): Promise<RelayedEtcd> {
    const ports = await freePorts(9);
    const etcd = new RelayedEtcd(memberUrls(ports));
    for (const [i, port] of ports.slice(6).entries()) await etcd.#startMember(i, port);
    return etcd;
  }

  private constructor(urls: readonly MemberUrls[]) {
    this.#urls = urls;
  }

  async leader(): Promise<string> {
    let leader = '';
    await waitFor('an etcd member leads', async () => {
      const statuses = await Promise.all(this.#urls.map(({ client }) => statusOf(client)));
      leader = NAMES[statuses.findIndex((each) => each.leader === each.header.member_id)] ?? '';
      if (leader === '') throw new Error('No member leads');
    });
    return leader;
  }

  async inject(fault: FaultName, name: string): Promise<void> {
    const member = this.#members[NAMES.indexOf(name)] as MemberProcess;
    if (fault === 'kill') {
      await member.kill();
      this.#undo = () => member.start();
    } else if (fault === 'pause') {
      process.kill(member.pid, 'SIGSTOP');
      this.#undo = () => process.kill(member.pid, 'SIGCONT');
    } else {
      const directions = [...NAMES, API_SERVER].flatMap((other) => [
        { from: name, to: other },
        { from: other, to: name },
      ]);
      this.#undo = this.#links.impose(directions, { isHeld: true });
    }
  }

  async heal(): Promise<void> {
    this.#undo();
    await waitFor('all etcd members follow one leader', async () => {
      const statuses = await Promise.all(this.#urls.map(({ client }) => statusOf(client)));
      if (new Set(statuses.map(({ leader }) => leader)).size > 1) throw new Error('They differ');
    });
  }

  async close(): Promise<void> {
    await Promise.all(this.#members.map((member) => member.kill()));
    for (const server of this.#switches) server.close();
    this.#links.close();
    rmSync(this.#directory, { recursive: true, force: true });
  }

  /** The member listens for peers on `listenPort`, behind its advertised peer URL. */
  async #startMember(i: number, listenPort: number): Promise<void> {
    const name = NAMES[i] as string;
    const { client, peer } = this.#urls[i] as MemberUrls;
    const clientPort = await this.#links.open(API_SERVER, name, new URL(client).host);
    this.clientUrls.push(`http://127.0.0.1:${clientPort}`);
    const address = `127.0.0.1:${listenPort}`;
    const ports = await Promise.all(NAMES.map((from) => this.#links.open(from, name, address)));
    // All peers dial one URL, and name their own in the first request of a connection.
    const server = createServer({ noDelay: true }, (near) => {
      near.on('error', () => near.destroy());
      near.once('data', (first: Buffer) => {
        const from = this.#urls.findIndex((each) => first.includes(`: ${each.peer}\r\n`));
        const far = connect({ host: '127.0.0.1', port: ports[from] ?? listenPort, noDelay: true });
        far.write(first);
        pipeline(near, far, near, () => undefined);
      });
    });
    this.#switches.push(server.listen(Number(new URL(peer).port), '127.0.0.1'));
    const flags = [...etcdFlags(this.#directory, this.#urls, i)];
    flags[flags.indexOf('--listen-peer-urls') + 1] = `http://${address}`;
    this.#members.push(new MemberProcess('etcd', flags));
  }
}

interface MemberStatus {
  readonly header: { readonly member_id: string };
  readonly leader?: string;
}

async function statusOf(url: string): Promise<MemberStatus> {
  const request = { method: 'POST', body: '{}', signal: AbortSignal.timeout(1_000) };
  const response = await fetch(`${url}/v3/maintenance/status`, request);
  if (!response.ok) throw new Error(`${url} returned status ${response.status}`);
  return (await response.json()) as MemberStatus;
}
