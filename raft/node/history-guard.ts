/**
 * Stops a member that meets another history, before any message of it reaches the core (R72).
 * Neither side can tell which history the user wants, so both stop, and neither changes its log.
 *
 * A peer's summary is compared when it arrives, and again before the peer's next message if this
 * member's terms have changed since. A member takes over the term starts of a leader just before
 * that leader's message, so its entries and its snapshot always get the IDs of their own history.
 */
import type { MemberId, Message, RawNode } from '../core';
import { findSplit, isBeyondRecall, type History } from '../core/history';
import { isRaftError, raftError } from '../errors';
import { RAFT_LIMITS } from '../limits';
import { oldCopyError } from '../transport/peer-runs';
import type { AppendPipeline } from './append-pipeline';
import type { RaftNodeOptions } from './options';

/** The parts of the node that a {@link HistoryGuard} uses. */
export interface HistoryGuardOptions {
  readonly options: Pick<RaftNodeOptions, 'wal' | 'transport'>;
  readonly core: RawNode;
  readonly append: Pick<AppendPipeline, 'syncCommit'>;
  readonly onFailure: (error: unknown) => void;
}

/** A peer's latest summary, and the guard's versions at which it was compared and taken over. */
interface Heard {
  readonly history: History;
  comparedAt?: number;
  learntAt?: number;
}

/** Judges the histories of one member's peers, as the transport's `HistoryJudge`. */
export class HistoryGuard {
  readonly #options: HistoryGuardOptions;
  readonly #heard = new Map<MemberId, Heard>();
  readonly #seen = { version: 0, revision: 0, lastTerm: 0 };
  #hasStopped = false;

  constructor(options: HistoryGuardOptions) {
    this.#options = options;
  }

  own(): History {
    return this.#options.core.history();
  }

  version(): number {
    const { lastTerm } = this.#options.core;
    const { revision } = this.#options.options.wal.lineage;
    const seen = this.#seen;
    if (seen.lastTerm !== lastTerm || seen.revision !== revision) seen.version += 1;
    seen.lastTerm = lastTerm;
    seen.revision = revision;
    return seen.version;
  }

  onHistory(id: MemberId, history: History): void {
    const peers = new Set(this.#options.options.transport.peers().map((peer) => peer.id));
    for (const known of this.#heard.keys()) if (!peers.has(known)) this.#heard.delete(known);
    this.#heard.set(id, { history });
  }

  onSplit(id: MemberId, evidence: string): void {
    if (this.#hasStopped) return;
    this.#hasStopped = true;
    const { options, append, onFailure } = this.#options;
    const address = options.transport.peers().find((peer) => peer.id === id)?.address;
    // The commit index may be the only proof, and must still be there at a later start.
    append.syncCommit().catch(onFailure);
    onFailure(splitError(`the member at ${address ?? id}`, evidence));
    options.transport.exclude?.(id, evidence);
  }

  /**
   * Whether the core may get the message. A snapshot has a link of its own, and brings that link's
   * summary. Throws if the message shows that this member runs on an old copy (R71).
   */
  admits(message: Message, history?: History): boolean {
    const heard = history === undefined ? this.#heard.get(message.from) : { history };
    if (heard !== undefined) this.#compareIfDue(message.from, heard);
    if (this.#hasStopped) return false;
    const lost = this.#options.core.lostStateShownBy(message);
    if (lost?.kind === 'own') throw oldCopyError(lost.evidence);
    if (lost !== undefined) this.onSplit(message.from, lost.evidence);
    else if (heard !== undefined) this.#learnIfDue(message, heard);
    return lost === undefined;
  }

  #compareIfDue(id: MemberId, heard: Heard): void {
    const version = this.version();
    if (heard.comparedAt === version) return;
    heard.comparedAt = version;
    const own = this.own();
    const evidence = findSplit(own, heard.history);
    if (evidence !== undefined) this.onSplit(id, evidence);
    if (this.#hasStopped || !isBeyondRecall(own, heard.history)) return;
    // Nothing speaks against the peer, so it goes on.
    this.#hasStopped = true;
    this.#options.onFailure(beyondRecallError());
  }

  #learnIfDue({ kind, term }: Message, heard: Heard): void {
    if (heard.learntAt === heard.comparedAt) return;
    if (kind !== 'appendEntries' && kind !== 'heartbeat' && kind !== 'installSnapshot') return;
    const { core, options } = this.#options;
    if (term < core.status().term) return;
    options.wal.lineage.learn(heard.history.starts);
    heard.learntAt = this.version();
  }
}

/** The error that ends a member whose log has diverged from that of `peer`. */
export function splitError(peer: string, evidence: string): Error {
  return raftError(
    'RAFT_DIRECTORY_UNUSABLE',
    `This member and ${peer} have different histories: ${evidence}. A leader was elected ` +
      'without acknowledged writes, as after a start on an old copy of a directory. Neither ' +
      'history was changed. Stop all members, copy their directories, and choose the history to ' +
      'keep. Delete the file "rejected" only from its directories, and follow "Two histories" in ' +
      'docs/store/recovery.md',
    { details: { isSplit: true } },
  );
}

/** The error that ends a member whose log its peers can no longer compare with theirs (R73). */
export function beyondRecallError(): Error {
  return raftError(
    'RAFT_DIRECTORY_UNUSABLE',
    `This member has missed ${RAFT_LIMITS.termStartsMax} terms or more, so its peers cannot show ` +
      'that they have its acknowledged writes. Its data was not changed. If no member was started ' +
      'on an old copy of its directory meanwhile, delete the file wal/lineage of this member, and ' +
      'start it again. Otherwise see "Two histories" in docs/store/recovery.md',
  );
}

/** Whether {@link splitError} has made the error. */
export function isSplitError(error: unknown): error is Error {
  return isRaftError(error) && error.details['isSplit'] === true;
}
