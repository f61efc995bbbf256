/** The calls that a member without data makes. An administrator could make each of them. */
import type { Clock } from '../../../base/ports/clock';
import type { Network } from '../../../base/ports/network';
import type { Random } from '../../../base/ports/random';
import type { PeerReport } from '../../../raft/identity';
import { isStoreError } from '../../errors';
import type { MemberAddress } from '../../membership';
import {
  createKvClient,
  EndpointLine,
  withLogin,
  type EndpointStatus,
  type KvClient,
} from '../../wire';
import type { ReplicaConfig } from '../replica-options';

const QUORUM_TIMEOUT_MS = 5_000;

interface Edges {
  readonly network: Network;
  readonly clock: Clock;
  readonly random: Random;
}

/** Keeps a connection to each address. A call that needs a quorum has one of its own. */
export class PeerQuestions {
  readonly #edges: Edges;
  readonly #asPeer: Edges;
  readonly #lines = new Map<string, EndpointLine>();
  readonly #signal: AbortSignal | undefined;

  constructor({ network, clock, random }: Edges, signal: AbortSignal | undefined) {
    this.#edges = { network, clock, random };
    this.#asPeer = { network: withLogin(network, { isMember: true }), clock, random };
    this.#signal = signal;
  }

  /** Dials again each time, because the address may since lead to another process. */
  async ownStatus(address: string): Promise<EndpointStatus> {
    const line = this.#line(address);
    let response = await this.#status(address);
    while (line.isOpening && this.#signal?.aborted !== true) response = await this.#status(address);
    line.close();
    return response;
  }

  /** What the peer knows by itself. */
  async report(listed: MemberAddress): Promise<PeerReport> {
    const response = await this.#status(listed.address);
    if (!response.reachable) return { listed, reason: response.reason };
    const { status } = response;
    if (status.role === 'empty') return { listed, status };
    const answer = await this.#line(listed.address).ask({ kind: 'memberList' });
    const list = 'body' in answer && answer.body.kind === 'members' ? answer.body.list : undefined;
    // Another process may have taken the address between the two calls.
    return { listed, status, list: list?.memberId === status.memberId ? list : undefined };
  }

  /** Like `report`, after the peer has applied all that is committed. That needs a quorum. */
  async currentReport(listed: MemberAddress): Promise<PeerReport> {
    const response = await this.#status(listed.address);
    if (!response.reachable) return { listed, reason: response.reason };
    const { status } = response;
    try {
      return await this.#call(this.#asPeer, listed.address, status.clusterId, async (peer) => {
        await peer.currentRevision();
        const current = { status: await peer.status(), list: await peer.memberList() };
        return { listed, ...current, isCurrent: true };
      });
    } catch (error) {
      if (!isStoreError(error)) throw error;
      return { listed, status, reason: error.message };
    }
  }

  /** The leader authorizes a change by the peer certificate, or else by this login (S51). */
  change<T>(
    { address, clusterId }: { readonly address: string; readonly clusterId: string },
    login: ReplicaConfig['joinLogin'],
    use: (leader: KvClient) => Promise<T>,
  ): Promise<T> {
    const network = withLogin(this.#edges.network, { ...login, isHealing: true });
    return this.#call({ ...this.#edges, network }, address, clusterId, use);
  }

  close(): void {
    for (const line of this.#lines.values()) line.close();
  }

  async #status(address: string): Promise<EndpointStatus> {
    const answer = await this.#line(address).ask({ kind: 'status' });
    if ('reason' in answer) return { address, reachable: false, reason: answer.reason };
    if (answer.body.kind !== 'status') return { address, reachable: false, reason: 'no status' };
    return { address, reachable: true, status: answer.body.status };
  }

  #line(address: string): EndpointLine {
    return this.#lines.getOrInsertComputed(address, () => new EndpointLine(this.#asPeer, address));
  }

  async #call<T>(
    edges: Edges,
    address: string,
    expectedClusterId: string,
    use: (peer: KvClient) => Promise<T>,
  ): Promise<T> {
    const client = createKvClient({
      ...edges,
      endpoints: [address],
      expectedClusterId,
      // The client's first attempts to connect end early.
      requestTimeoutMs: QUORUM_TIMEOUT_MS + 4 * this.#line(address).openingMs,
    });
    try {
      return await use(client.withSignal(this.#signal));
    } finally {
      client.close();
    }
  }
}
