/**
 * Continuously compares the members' states (S52). Apply is a function of the log alone (S2), so
 * after a given entry all members have the same state hash unless one is corrupt.
 *
 *   agreeing ──a hash differs──► asking ──my hash has a quorum──────► agreeing
 *                                 │  └────another hash has a quorum──► this member ends (S7)
 *                                 └───────no quorum shows in time────► alarm `corrupt`; asks on
 *
 * The leader sends its hashes every second. A member with a different hash queries all members,
 * which then see the difference and query too, so a corrupt leader is found like any other member.
 * A leader that finds a quorum for its own hash clears the alarm. Lost frames are harmless, because
 * the exchange repeats every second.
 */
import type { Clock } from '../../../base/ports/clock';
import type { Logger } from '../../../base/ports/logger';
import { mark } from '../../../base/mark';
import { isQuorum, type MemberId } from '../../../raft';
import { hasAlarm } from '../../alarm';
import type { Configuration, HashPoint, StateHashes } from '../../state';
import type { AlarmKeeper } from './alarm-keeper';
import type { Job } from './scheduler';
import { decodeSaidHashes, encodeSaidHashes } from './state-hash-codec';

export interface ComparedState {
  applied(): { readonly index: number; readonly confState: Configuration };
  readonly hashes: Pick<StateHashes, 'at' | 'isAhead' | 'newest'>;
}

export interface StateComparisonOptions {
  readonly memberId: string;
  readonly state: { readonly current: ComparedState };
  readonly clock: Clock;
  readonly logger: Logger;
  readonly alarms: AlarmKeeper;
  readonly isLeader: () => boolean;
  /** Sends to one member, or to all others. Delivery is not guaranteed (N10). */
  readonly send: (data: Uint8Array, to?: string) => void;
  /** Called when a majority has a different state. This member must then exit. */
  readonly onOutvoted: (what: string) => void;
}

/** How long to wait for a majority before raising the alarm. Members that are down never reply. */
const MAJORITY_TIMEOUT_MS = 3_000;
/** How many of the oldest buffered hashes are kept when new ones arrive: one message's worth. */
const OLDEST_KEPT = 2;

/** A hash mismatch, with the hash that each member has reported. */
interface Dispute {
  readonly own: HashPoint;
  readonly sinceMs: number;
  readonly hashes: Map<string, string>;
}

/** This member's side of the state comparison. */
export class StateComparison implements Job {
  readonly #options: StateComparisonOptions;
  #dispute: Dispute | undefined;
  /** The last index at which a majority confirmed this member's hash. */
  #settledIndex = 0;
  #isCorrupt = false;
  #isOutvoted = false;
  /** Hashes from other members for entries that are not applied here yet. */
  #ahead: { readonly from: string; readonly point: HashPoint }[] = [];

  constructor(options: StateComparisonOptions) {
    this.#options = options;
  }

  /** For a sole voter, which no majority can overrule: keeps the alarm raised from now on. */
  markCorrupt(): void {
    this.#isCorrupt = true;
    this.step();
  }

  /** Compares the buffered hashes for which this member now has its own. */
  applied(): void {
    if (this.#ahead.length === 0) return;
    const { hashes } = this.#options.state.current;
    const due = this.#ahead.filter(({ point }) => !hashes.isAhead(point.index));
    this.#ahead = this.#ahead.filter((each) => !due.includes(each));
    for (const { from, point } of due) this.#compare(from, point);
  }

  /** Handles a member's hashes. A malformed frame is logged and ignored. */
  receive(from: string, data: Uint8Array): void {
    const { state, send, logger } = this.#options;
    try {
      const { points, isQuestion } = decodeSaidHashes(data);
      const ahead = points.filter((point) => state.current.hashes.isAhead(point.index));
      // The oldest stay, or a member that always lags by a second would never compare any.
      if (ahead.length > 0) this.#ahead.splice(OLDEST_KEPT);
      for (const point of ahead) this.#ahead.push({ from, point });
      const own = points.flatMap((point) => state.current.hashes.at(point.index) ?? []);
      if (isQuestion && own.length > 0) {
        send(encodeSaidHashes({ points: own, isQuestion: false }), from);
      }
      for (const point of points) this.#compare(from, point);
    } catch (error) {
      if (!(error instanceof RangeError)) throw error;
      logger.warn("failed to read a member's state hashes", { from, cause: error.message });
    }
  }

  step(): void {
    const { memberId, state, alarms, isLeader, send } = this.#options;
    if (this.#isOutvoted) return;
    if (this.#isCorrupt) {
      alarms.set({ kind: 'corrupt', memberId }, true);
      return;
    }
    const points = state.current.hashes.newest();
    if (this.#dispute !== undefined) this.#ask();
    if (!isLeader() || points.length === 0) return;
    send(encodeSaidHashes({ points, isQuestion: false }));
    // Does a majority agree by now? Members may have been replaced.
    const newest = points.at(-1);
    if (newest !== undefined && hasAlarm(alarms.alarms, 'corrupt')) this.#open(newest);
  }

  #compare(from: string, { index, hash }: HashPoint): void {
    const own = this.#options.state.current.hashes.at(index);
    if (own === undefined) return;
    if (own.hash !== hash && index > Math.max(this.#settledIndex, this.#dispute?.own.index ?? 0)) {
      mark('state hash differs');
      this.#open(own);
    }
    const dispute = this.#dispute;
    if (dispute?.own.index !== index) return;
    dispute.hashes.set(from, hash);
    this.#judge(dispute);
  }

  #open(own: HashPoint): void {
    const { memberId, clock } = this.#options;
    const sinceMs = this.#dispute?.sinceMs ?? clock.monotonicMs();
    this.#dispute = { own, sinceMs, hashes: new Map([[memberId, own.hash]]) };
    this.#ask();
  }

  #ask(): void {
    const dispute = this.#dispute;
    if (dispute === undefined) return;
    this.#options.send(encodeSaidHashes({ points: [dispute.own], isQuestion: true }));
    this.#judge(dispute);
  }

  #judge({ own, sinceMs, hashes }: Dispute): void {
    const { memberId, state, clock, alarms, isLeader, onOutvoted } = this.#options;
    const { voters, votersOutgoing } = state.current.applied().confState;
    // A member that joins has no configuration yet.
    if (voters.length === 0) return;
    const sets = { incoming: voters as MemberId[], outgoing: votersOutgoing as MemberId[] };
    const hasQuorum = (hash: string): boolean => isQuorum(sets, (id) => hashes.get(id) === hash);
    if (hasQuorum(own.hash)) {
      this.#dispute = undefined;
      this.#settledIndex = own.index;
      if (!isLeader()) return;
      for (const alarm of alarms.alarms) if (alarm.kind === 'corrupt') alarms.set(alarm, false);
      return;
    }
    const other = [...hashes.values()].find(hasQuorum);
    if (other !== undefined) {
      this.#isOutvoted = true;
      const found = `its state hash at entry ${own.index} is ${own.hash}`;
      onOutvoted(`${found}, but a majority of the members has ${other}`);
      return;
    }
    const isOver = clock.monotonicMs() - sinceMs >= MAJORITY_TIMEOUT_MS;
    if (isOver) alarms.set({ kind: 'corrupt', memberId }, true);
  }
}
