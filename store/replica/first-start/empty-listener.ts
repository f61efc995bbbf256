/** What a member without data shows at its address, until it has an identity. */
import type { Listener } from '../../../base/ports/network';
import { ownEntry, type EmptyMember } from '../../../raft/identity';
import type { MemberFounding } from '../../founding';
import type { MemberStatus } from '../../member-status';
import { newMemberId } from '../../member-id';
import { serveStatusOnly } from '../../wire';
import type { ReplicaOptions } from '../replica-options';

type Edges = Pick<ReplicaOptions, 'network' | 'clock' | 'random' | 'originOf'>;

/** Responds to status requests, and notes who dials it as a member. */
export class EmptyListener {
  /** A random ID that only tells this process from another one. */
  readonly processId: string;
  /** The source of the last Raft link. Only a member with data opens one. */
  dialledFrom: string | undefined;
  founding: MemberFounding = { logs: [], conflicts: [] };
  /** What it waits for, which the error of a client's call repeats. */
  reason = 'it has yet to hear its peers';
  readonly #own: EmptyMember;
  readonly #edges: Edges;

  constructor(own: EmptyMember, edges: Edges) {
    this.#own = own;
    this.#edges = edges;
    this.processId = newMemberId(edges.random, 'learner');
  }

  listen(): Promise<Listener> {
    const { network, clock, originOf } = this.#edges;
    return network.listen(ownEntry(this.#own).address, (link, protocol) => {
      if (originOf?.(link).mayBePeer === false) return undefined;
      if (protocol === 'kv')
        return serveStatusOnly(
          link,
          clock,
          () => this.#status(),
          () => true,
          this.reason,
        );
      this.dialledFrom = link.remoteAddress;
      return undefined;
    });
  }

  #status(): MemberStatus {
    const { name, address } = ownEntry(this.#own);
    return {
      name,
      address,
      clusterId: this.#own.clusterId,
      memberId: this.processId,
      role: 'empty',
      leaderId: undefined,
      term: 0,
      commitIndex: 0,
      appliedIndex: 0,
      revision: 0,
      databaseBytes: 0,
      rebuiltMs: 0,
      alarms: [],
      founding: this.founding,
    };
  }
}
