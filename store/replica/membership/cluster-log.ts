/**
 * Logs a replica's view of its cluster: leader changes, loss of quorum and unreachable peers. An
 * outage is logged once it outlasts a restart or an election, then every five minutes, and at its
 * end.
 */
import type { LogFields, Logger } from '../../../base/ports/logger';
import type { MemberAddress, MemberList } from '../../membership';
import type { Replica } from '../replica';

const GRACE_MS = 2_000;
const REMINDER_MS = 5 * 60_000;

const WRONG_ADDRESS =
  'a peer responds at another address than the stored one. Call memberMove with its id and that ' +
  'address, or restart it at the stored one';

/** What a replica knows at one moment. */
export interface ClusterView {
  readonly nowMs: number;
  readonly list: MemberList;
  readonly peers: ReturnType<Replica['peers']>;
}

/** Turns successive views into log lines. */
export class ClusterLog {
  readonly #logger: Logger;
  readonly #configured: readonly MemberAddress[];
  readonly #quorum: Outage;
  readonly #peers = new Map<string, Outage>();
  readonly #addresses = new Map<string, Outage>();
  #leaderTerm: number | undefined;

  /** `configured` are the members that the replica was started with. */
  constructor(logger: Logger, configured: readonly MemberAddress[]) {
    this.#logger = logger;
    this.#configured = configured;
    this.#quorum = new Outage(logger, 'no leader: cannot reach a quorum', 'quorum is restored');
  }

  /** Warns of configured addresses that the replicated membership overrides. */
  checkAddresses({ members }: MemberList): void {
    for (const { memberId, name, address } of members) {
      const configured = this.#configured.find((each) => each.memberId === memberId)?.address;
      if (configured === undefined || configured === address) continue;
      this.#logger.warn(
        'peers use the stored address of a member, not the configured one; see keelson member ' +
          'move and keelson snapshot restore --members',
        { member: name, stored: address, configured },
      );
    }
  }

  observe(view: ClusterView): void {
    const { list, nowMs } = view;
    const { leaderId, term } = list;
    if (leaderId !== undefined && term !== this.#leaderTerm) {
      this.#leaderTerm = term;
      this.#logger.info('leader changed', { leader: this.#nameOf(leaderId, list), term });
    }
    const unreachable = this.#observePeers(view).join(',') || undefined;
    this.#quorum.update(nowMs, leaderId === undefined, { term, unreachable });
  }

  /** For members of `openStore`: warns of a peer that is reached only where it says it is (N12). */
  observeAddresses({ list, peers, nowMs }: ClusterView, addressOf: Replica['addressOf']): void {
    for (const { id, address: stored, isConnected } of peers) {
      const outage =
        this.#addresses.get(id) ??
        new Outage(this.#logger, WRONG_ADDRESS, 'a peer is no longer used at another address');
      const address = addressOf(id);
      const isElsewhere = isConnected && address !== stored;
      outage.update(nowMs, isElsewhere, { peer: this.#nameOf(id, list), id, address, stored });
      if (isElsewhere) this.#addresses.set(id, outage);
      else this.#addresses.delete(id);
    }
  }

  /** Returns the names of the unreachable peers. */
  #observePeers({ list, peers, nowMs }: ClusterView): readonly string[] {
    for (const known of this.#peers.keys()) {
      if (!peers.some(({ id }) => id === known)) this.#peers.delete(known);
    }
    const unreachable: string[] = [];
    for (const { id, address, isConnected, reason = 'no response to heartbeats' } of peers) {
      const outage = this.#peers.getOrInsertComputed(
        id,
        () => new Outage(this.#logger, 'peer is unreachable', 'peer is reachable'),
      );
      const peer = this.#nameOf(id, list);
      const isDown = !isConnected || isSilent(id, list);
      outage.update(nowMs, isDown, { peer, address, ...(isDown && { reason }) });
      if (isDown) unreachable.push(peer);
    }
    return unreachable;
  }

  #nameOf(id: string, { members }: MemberList): string {
    return [...members, ...this.#configured].find(({ memberId }) => memberId === id)?.name ?? id;
  }
}

/** A frozen peer keeps its connection for a while; only the leader notices it sooner. */
function isSilent(id: string, { memberId, leaderId, members }: MemberList): boolean {
  return memberId === leaderId && members.some((each) => each.memberId === id && !each.isActive);
}

class Outage {
  readonly #logger: Logger;
  readonly #downMessage: string;
  readonly #upMessage: string;
  #sinceMs: number | undefined;
  #loggedMs: number | undefined;

  constructor(logger: Logger, downMessage: string, upMessage: string) {
    this.#logger = logger;
    this.#downMessage = downMessage;
    this.#upMessage = upMessage;
  }

  update(nowMs: number, isDown: boolean, fields: LogFields): void {
    const seconds = Math.round((nowMs - (this.#sinceMs ?? nowMs)) / 1000);
    if (!isDown) {
      if (this.#loggedMs !== undefined) this.#logger.info(this.#upMessage, { ...fields, seconds });
      this.#sinceMs = undefined;
      this.#loggedMs = undefined;
      return;
    }
    this.#sinceMs ??= nowMs;
    const dueMs =
      this.#loggedMs === undefined ? this.#sinceMs + GRACE_MS : this.#loggedMs + REMINDER_MS;
    if (nowMs < dueMs) return;
    this.#loggedMs = nowMs;
    this.#logger.warn(this.#downMessage, { ...fields, seconds });
  }
}
