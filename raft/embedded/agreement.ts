/**
 * Finds out up to which index a majority of the voters has this member's outcomes (R96).
 *
 * Raft agrees on commands, not on what they do. If `apply` throws on some members only, their
 * states differ, and a member on which it did not throw cannot tell by itself. So after each batch
 * every member reports its outcomes to the others, starting where the receiver last said it was:
 *
 *   a -> b   throws in (from, upTo]
 *   b        compares them with its own: a matches up to some index, or differs at one
 *   b -> a   its own throws, and how far a has matched
 *
 * Reports may be lost. A member that is still waiting asks again (`agreement-gate.ts`).
 */
import type { MemberId } from '../core';
import { firstDifference, positionAfter, type OutcomeReport, type Outcomes } from './outcomes';

/** Bounds the size of a report. A longer list is sent in parts. */
const THROWS_PER_REPORT_MAX = 512;

/** The cluster, as of this member's applied index. */
export interface AgreementOptions {
  readonly memberId: MemberId;
  readonly incarnation: number;
  readonly voters: () => readonly MemberId[];
  /** All members, learners included. */
  readonly members: () => Iterable<string>;
  readonly send: (report: OutcomeReport, to: MemberId) => void;
}

/** A command whose outcome here differs from that on other members. */
export interface Dispute {
  readonly index: number;
  readonly hasThrownHere: boolean;
  readonly others: readonly MemberId[];
  /** No majority can have this member's outcome. */
  readonly isLost: boolean;
}

interface PeerView {
  report: OutcomeReport;
  /** The peer's outcomes equal this member's up to here. */
  matched: number;
  /** Whether the peer's outcome differs from this member's at `matched + 1`. */
  differs: boolean;
}

/** Holds this member's outcomes, and compares them with its peers'. */
export class Agreement {
  readonly #options: AgreementOptions;
  readonly #peers = new Map<MemberId, PeerView>();
  /** Peers whose last report had to leave out some throws. */
  readonly #owed = new Set<MemberId>();
  #own = { since: 0, throws: [] as number[] };
  #applied = 0;
  #resets = 0;

  constructor(options: AgreementOptions) {
    this.#options = options;
  }

  get outcomes(): Outcomes {
    return this.#own;
  }

  get appliedIndex(): number {
    return this.#applied;
  }

  /** The state was restored from a snapshot at `index`. */
  reset(index: number, { since, throws }: Outcomes): void {
    this.#own = { since, throws: [...throws] };
    this.#applied = index;
    this.#resets += 1;
    this.#peers.clear();
  }

  /** Records that `apply` threw for the entry at `index`. */
  threw(index: number): void {
    this.#own.throws.push(index);
  }

  /** Everything up to `index` is applied. */
  applied(index: number): void {
    this.#applied = index;
    for (const peer of this.#peers.values()) this.#compare(peer);
    this.report({ wantsReply: false });
  }

  /** Drops the outcomes up to `index`. */
  forgetUpTo(index: number): void {
    const { since, throws } = this.#own;
    if (index <= since) return;
    this.#own = { since: index, throws: throws.slice(positionAfter(throws, index)) };
  }

  /** A peer has restarted, and may replay its log with other outcomes. */
  restarted(id: MemberId): void {
    this.#peers.delete(id);
  }

  /** Reports to all members. */
  report({ wantsReply }: { readonly wantsReply: boolean }): void {
    const { memberId, members } = this.#options;
    for (const id of members() as Iterable<MemberId>) {
      if (id !== memberId) this.#send(id, wantsReply);
    }
  }

  /** Asks a peer for its report. */
  ask(id: MemberId): void {
    this.#send(id, true);
  }

  /** Takes a peer's report, and replies if the peer needs it. */
  receive(from: MemberId, report: OutcomeReport): void {
    const known = this.#peers.get(from);
    const isNew = known?.report.epoch !== report.epoch;
    const peer = known === undefined || isNew ? { report, matched: 0, differs: false } : known;
    const isNextPartDue = this.#owed.has(from) && (isNew || peer.report.matched !== report.matched);
    peer.report = report;
    this.#peers.set(from, peer);
    this.#compare(peer);
    if (report.wantsReply || isNew || isNextPartDue) this.#send(from, isNextPartDue);
  }

  /** A majority has the same outcomes up to this index. It falls when a peer restarts. */
  agreedIndex(): number {
    let agreed = this.#majorityIndex();
    // This member may reach only the leader, or know only voters that have been removed since.
    for (const { matched, report } of this.#peers.values()) {
      agreed = Math.max(agreed, Math.min(matched, report.agreed));
    }
    return agreed;
  }

  /** Whether a peer has applied the entries up to `index`, with the same outcomes. */
  hasMatched(id: MemberId, index: number): boolean {
    return (this.#peers.get(id)?.matched ?? 0) >= index;
  }

  /** A dispute that this member has lost, or else any that is open. */
  dispute(): Dispute | undefined {
    let open: Dispute | undefined;
    for (const [id, { differs, matched, report }] of this.#peers) {
      if (!differs) continue;
      const voters = this.#options.voters();
      const index = matched + 1;
      const others = voters.filter((voter) => {
        const peer = this.#peers.get(voter);
        return peer?.differs === true && peer.matched === matched;
      });
      const hasThrownHere = this.#own.throws[positionAfter(this.#own.throws, matched)] === index;
      // Half of the voters are enough: in a tie, neither state has a majority.
      if (report.agreed >= index || (others.length > 0 && 2 * others.length >= voters.length)) {
        return { index, hasThrownHere, others: [...new Set([...others, id])], isLost: true };
      }
      if (others.length > 0) open ??= { index, hasThrownHere, others, isLost: false };
    }
    return open;
  }

  /** The lowest index at which a voter is known to have another outcome, or Infinity. */
  disputedIndex(): number {
    const peers = this.#options.voters().map((id) => this.#peers.get(id));
    return Math.min(...peers.map((peer) => (peer?.differs === true ? peer.matched + 1 : Infinity)));
  }

  /** The highest index up to which a majority of the voters has reported this member's outcomes. */
  #majorityIndex(): number {
    const { memberId, voters } = this.#options;
    const indexes = voters().map((id) =>
      id === memberId ? this.#applied : (this.#peers.get(id)?.matched ?? 0),
    );
    return indexes.sort((x, y) => y - x)[Math.floor(indexes.length / 2)] ?? 0;
  }

  #compare(peer: PeerView): void {
    const { report } = peer;
    const start = Math.max(peer.matched, this.#own.since, report.since);
    // After a restart here, a report may begin beyond what this member has compared.
    if (peer.differs || report.from > start) return;
    const end = Math.min(report.upTo, this.#applied);
    const index = firstDifference(this.#own.throws, report.throws, start);
    peer.differs = index <= end;
    peer.matched = Math.max(peer.matched, Math.min(end, index - 1));
  }

  #send(to: MemberId, wantsReply: boolean): void {
    const { incarnation, send } = this.#options;
    const { since, throws: all } = this.#own;
    const peer = this.#peers.get(to);
    const from = Math.max(since, Math.min(peer?.report.matched ?? 0, this.#applied));
    const start = positionAfter(all, from);
    const throws = all.slice(start, start + THROWS_PER_REPORT_MAX);
    const firstOmitted = all[start + THROWS_PER_REPORT_MAX];
    if (firstOmitted === undefined) this.#owed.delete(to);
    else this.#owed.add(to);
    send(
      {
        kind: 'outcomes',
        epoch: `${incarnation}.${this.#resets}`,
        since,
        from,
        upTo: firstOmitted === undefined ? this.#applied : firstOmitted - 1,
        throws,
        matched: peer?.matched ?? 0,
        agreed: this.#majorityIndex(),
        wantsReply,
      },
      to,
    );
  }
}
