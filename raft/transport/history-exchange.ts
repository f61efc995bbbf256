/**
 * Carries the summaries by which members find that their logs have diverged (R72). Each hello has
 * the sender's, and the member that has dialled compares it. Logs can also diverge while a link is
 * open, in an election. So a link's first batch has one too, and so has the first after the
 * sender's terms have changed: it arrives before any entry of the new term.
 */
import type { CloseReason, Link } from '../../base/ports/network';
import type { MemberId } from '../core';
import { findSplit, type History } from '../core/history';
import type { Hello } from './codec';
import { CLOSE_CODES, type Histories } from './hello';
import type { HistoryJudge } from './transport';

/** One member's side of the exchange. */
export class HistoryExchange implements Histories {
  /** Set when the transport starts. Without one, nothing is sent or compared. */
  judge: HistoryJudge | undefined;
  /** The version that each link has carried last. */
  readonly #told = new WeakMap<Link, number>();

  announce(): History | undefined {
    return this.judge?.own();
  }

  newsFor(link: Link): History | undefined {
    const version = this.judge?.version();
    if (version === undefined || this.#told.get(link) === version) return undefined;
    this.#told.set(link, version);
    return this.announce();
  }

  findSplit({ history }: Hello): string | undefined {
    return history && this.judge && findSplit(this.judge.own(), history);
  }

  onSplit(peerId: string, evidence: string): void {
    this.judge?.onSplit(peerId as MemberId, evidence);
  }

  onClosedByPeer(peerId: string, { code, message }: CloseReason): void {
    if (code === CLOSE_CODES.otherHistory) this.onSplit(peerId, message);
  }
}
