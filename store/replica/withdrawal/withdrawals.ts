/** Records what removals withdraw, and ends the connections that this concerns (S89). */
import type { Clock } from '../../../base/ports/clock';
import type { Logger } from '../../../base/ports/logger';
import { NameMap, type AuthChange } from '../../auth';
import { isStoreError } from '../../errors';
import type { StateStore } from '../../state';
import { isOfOtherMachine, isWithdrawn, marksOf, PREFIX, recordOf, type Shown } from './records';

/** What the holder of a withdrawn certificate is told. A WebSocket's close has 120 bytes for it. */
export const WITHDRAWN =
  "certificate of a removed member: add the machine again, and use the new member's certificates";
const FOREIGN =
  "certificate of another cluster's machine: start it from its bundle of the restore, or add it " +
  'if it has none';

const LOG_INTERVAL_MS = 60_000;

interface WithdrawalParts {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly state: { readonly current: Pick<StateStore, 'auth' | 'members'> };
  readonly changeAuth: (change: AuthChange) => Promise<unknown>;
  /** If set, the only cluster whose machines are admitted. */
  readonly onlyClusterId?: string | undefined;
}

/** One member's view of the withdrawn certificates. */
export class Withdrawals {
  readonly #parts: WithdrawalParts;
  /** The open connections, by what closes them. */
  readonly #open = new Map<() => void, Shown>();
  /** Removals that this member has yet to confirm, perhaps to the removed machine itself. */
  readonly #unconfirmed = new Set<string>();
  #seen: readonly [auth: unknown, members: unknown] | undefined;
  #marks: ReadonlySet<string> = new Set();
  #loggedMs = -Infinity;

  constructor(parts: WithdrawalParts) {
    this.#parts = parts;
  }

  /**
   * Undefined for a withdrawn certificate. Otherwise `close` is called if it is withdrawn later,
   * and the result must be called when the connection has ended.
   */
  admit(shown: Shown, close: () => void): (() => void) | undefined {
    this.update();
    if (this.#rejects(shown)) return undefined;
    this.#open.set(close, shown);
    return () => void this.#open.delete(close);
  }

  /** What to tell the holder of a certificate that is not admitted. */
  reasonFor(shown: Shown): string {
    return this.#isForeign(shown) ? FOREIGN : WITHDRAWN;
  }

  /** Call it after each applied batch. */
  update(): void {
    const { current } = this.#parts.state;
    const auth = current.auth();
    const members = current.members();
    if (this.#seen?.[0] === auth && this.#seen[1] === members) return;
    this.#seen = [auth, members];
    // A restore keeps the roles, but gives all members new IDs and forgets the removed ones.
    const isGone = (id: string): boolean => !members.members.has(id) && !this.#unconfirmed.has(id);
    this.#marks = marksOf(NameMap.of(auth.roles).namesStartingWith(PREFIX), isGone);
    for (const [close, shown] of [...this.#open]) {
      if (this.#rejects(shown) && this.#open.delete(close)) close();
    }
  }

  /** 0 until an administrator has removed a member. It rises with each such removal. */
  get generation(): number {
    this.update();
    return this.#marks.size;
  }

  isRemoved(memberId: string): boolean {
    return this.#parts.state.current.members().removed.has(memberId);
  }

  /** Runs `remove` so that it withdraws the member's certificates. */
  async removing<T>(memberId: string, remove: () => Promise<T>): Promise<T> {
    const role = this.#recordFor(memberId);
    if (role === undefined) return remove();
    const { roles } = this.#parts.state.current.auth();
    if (!roles.has(role)) await this.change({ kind: 'roleAdd', role });
    try {
      return await this.confirming(memberId, remove);
    } catch (error) {
      if (isStoreError(error) && error.code === 'STORE_MEMBER_REFUSED') await this.cancel(memberId);
      throw error;
    }
  }

  /** Deletes the record of a removal that has not happened, which a healing would make count. */
  async cancel(memberId: string): Promise<void> {
    const role = this.isRemoved(memberId) ? undefined : this.#recordFor(memberId);
    if (role === undefined || !this.#parts.state.current.auth().roles.has(role)) return;
    await this.change({ kind: 'roleDelete', role });
  }

  /** Runs `remove`, and keeps the member's connections until its caller has the result. */
  async confirming<T>(memberId: string, remove: () => Promise<T>): Promise<T> {
    if (this.isRemoved(memberId)) return remove();
    this.#unconfirmed.add(memberId);
    try {
      return await remove();
    } finally {
      // By then the response has left.
      this.#parts.clock.after(0, () => {
        this.#unconfirmed.delete(memberId);
        this.#seen = undefined;
        this.update();
      });
    }
  }

  /** Undefined for an unknown ID, and for the former ID of a member that may have healed. */
  #recordFor(memberId: string): string | undefined {
    const { members, removed } = this.#parts.state.current.members();
    const name = (members.get(memberId) ?? removed.get(memberId))?.name;
    const hasSuccessor = [...members.values()].some((each) => each.name === name);
    if (name === undefined || (removed.has(memberId) && hasSuccessor)) return undefined;
    const earlier = [...removed.values()].filter((each) => each.name === name);
    return recordOf({ memberId, name, earlierIds: earlier.map((each) => each.memberId) });
  }

  /** Adds or deletes a role, unless that is done. */
  async change(change: AuthChange): Promise<void> {
    try {
      await this.#parts.changeAuth(change);
    } catch (error) {
      const reason = isStoreError(error) ? error.details['reason'] : undefined;
      if (reason !== 'roleExists' && reason !== 'roleNotFound') throw error;
    }
  }

  #isForeign(shown: Shown): boolean {
    const { onlyClusterId } = this.#parts;
    return onlyClusterId !== undefined && isOfOtherMachine(shown, onlyClusterId);
  }

  #rejects(shown: Shown): boolean {
    const { state, clock, logger } = this.#parts;
    const isRemoved =
      this.#marks.size > 0 && isWithdrawn(shown, this.#marks, state.current.members());
    const isForeign = this.#isForeign(shown);
    if (!isRemoved && !isForeign) return false;
    if (clock.monotonicMs() - this.#loggedMs >= LOG_INTERVAL_MS) {
      this.#loggedMs = clock.monotonicMs();
      const message = isForeign
        ? "rejected the certificate of another cluster's machine"
        : 'rejected the certificate of a removed member';
      logger.warn(message, { names: shown.dnsNames.join() });
    }
    return true;
  }
}
