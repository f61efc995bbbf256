/** kube-apiserver on three etcd members with default settings, with all links through relays. */
import { connect, createServer, type Server } from 'node:net';
import { pipeline } from 'node:stream';
import { freePorts } from '../../base/test-support/free-ports';
import {
  planEtcdCluster,
  startMember,
  type EtcdMember,
  type EtcdProcess,
} from '../../cluster-test/launch/etcd-process';
import { waitFor } from '../../cluster-test/fault-injection/harness/processes';
import { Links } from '../../testing/faults/links';
import { startKubeApiserver } from '../kubernetes/kube-apiserver';
import type { FaultName, Subject } from './subject';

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
  readonly #links = new Links();
  #members: readonly EtcdProcess[] = [];
  readonly #switches: Server[] = [];
  #undo: () => void = () => undefined;

  static async start(): Promise<RelayedEtcd> {
    const cluster = await planEtcdCluster(3);
    const etcd = new RelayedEtcd();
    etcd.#members = await Promise.all(cluster.map((_, i) => etcd.#startMember(cluster, i)));
    return etcd;
  }

  async leader(): Promise<string> {
    let leader = '';
    await waitFor('an etcd member leads', async () => {
      const statuses = await Promise.all(this.#members.map(({ url }) => statusOf(url)));
      leader =
        this.#members[statuses.findIndex((each) => each.leader === each.header.member_id)]?.name ??
        '';
      if (leader === '') throw new Error('No member leads');
    });
    return leader;
  }

  async inject(fault: FaultName, name: string): Promise<void> {
    const member = (this.#members.find((each) => each.name === name) as EtcdProcess).process;
    if (fault === 'kill') {
      await member.kill();
      this.#undo = () => member.start();
    } else if (fault === 'pause') {
      process.kill(member.pid, 'SIGSTOP');
      this.#undo = () => process.kill(member.pid, 'SIGCONT');
    } else {
      const directions = [...this.#members.map((each) => each.name), API_SERVER].flatMap(
        (other) => [
          { from: name, to: other },
          { from: other, to: name },
        ],
      );
      this.#undo = this.#links.impose(directions, { isHeld: true });
    }
  }

  async heal(): Promise<void> {
    this.#undo();
    await waitFor('all etcd members follow one leader', async () => {
      const statuses = await Promise.all(this.#members.map(({ url }) => statusOf(url)));
      if (new Set(statuses.map(({ leader }) => leader)).size > 1) throw new Error('They differ');
    });
  }

  async close(): Promise<void> {
    await Promise.all(this.#members.map((member) => member.close()));
    for (const server of this.#switches) server.close();
    this.#links.close();
  }

  /** The member listens for peers on another port, behind its advertised peer URL. */
  async #startMember(cluster: readonly EtcdMember[], i: number): Promise<EtcdProcess> {
    const { name, port, peerUrl } = cluster[i] as EtcdMember;
    const [listenPort = 0] = await freePorts(1);
    const clientPort = await this.#links.open(API_SERVER, name, `127.0.0.1:${port}`);
    this.clientUrls.push(`http://127.0.0.1:${clientPort}`);
    const address = `127.0.0.1:${listenPort}`;
    const ports = await Promise.all(
      cluster.map((from) => this.#links.open(from.name, name, address)),
    );
    // All peers dial one URL, and name their own in the first request of a connection.
    const server = createServer({ noDelay: true }, (near) => {
      near.on('error', () => near.destroy());
      near.once('data', (first: Buffer) => {
        const from = cluster.findIndex((each) => first.includes(`: ${each.peerUrl}\r\n`));
        const far = connect({ host: '127.0.0.1', port: ports[from] ?? listenPort, noDelay: true });
        far.write(first);
        pipeline(near, far, near, () => undefined);
      });
    });
    this.#switches.push(server.listen(Number(new URL(peerUrl).port), '127.0.0.1'));
    return startMember(cluster, i, {
      command: 'etcd',
      isOnDisk: true,
      listenPeerUrl: `http://${address}`,
    });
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
