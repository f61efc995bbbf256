/** The calls that a member without data makes. An administrator could make each of them. */
import type { Clock } from '../../../base/ports/clock';
import type { Network } from '../../../base/ports/network';
import type { Random } from '../../../base/ports/random';
import { isStoreError } from '../../errors';
import type { MemberAddress } from '../../membership';
import {
  askEndpoint,
  askMembers,
  createKvClient,
  withLogin,
  type EndpointStatus,
  type KvClient,
} from '../../wire';
import type { ReplicaConfig } from '../replica-options';
import type { PeerReport } from './settings';

const ASK_TIMEOUT_MS = 2_000;
const QUORUM_TIMEOUT_MS = 5_000;

interface Edges {
  readonly network: Network;
  readonly clock: Clock;
  readonly random: Random;
}

/** Each call has a connection of its own, to one address. */
export class PeerQuestions {
  readonly #edges: Edges;
  readonly #asPeer: Edges;
  readonly #signal: AbortSignal | undefined;

  constructor({ network, clock, random }: Edges, signal: AbortSignal | undefined) {
    this.#edges = { network, clock, random };
    this.#asPeer = { network: withLogin(network, { isMember: true }), clock, random };
    this.#signal = signal;
  }

  status(address: string): Promise<EndpointStatus> {
    return askEndpoint(this.#asPeer, address, ASK_TIMEOUT_MS);
  }

  /** What the peer knows by itself. */
  async report(listed: MemberAddress): Promise<PeerReport> {
    const response = await this.status(listed.address);
    if (!response.reachable) return { listed, reason: response.reason };
    const { status } = response;
    if (status.role === 'empty') return { listed, status };
    const list = await askMembers(this.#asPeer, listed.address, ASK_TIMEOUT_MS);
    // Another process may have taken the address between the two calls.
    return { listed, status, list: list?.memberId === status.memberId ? list : undefined };
  }

  /** Like `report`, after the peer has applied all that is committed. That needs a quorum. */
  async currentReport(listed: MemberAddress): Promise<PeerReport> {
    const response = await this.status(listed.address);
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
      requestTimeoutMs: QUORUM_TIMEOUT_MS,
    });
    try {
      return await use(client.withSignal(this.#signal));
    } finally {
      client.close();
    }
  }
}
