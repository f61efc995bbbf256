/**
 * Checks Raft's safety properties across all members: one leader and one vote per term; terms and
 * indexes never decrease; all members apply the same entry at an index, once and in order; a new
 * leader has every committed entry. It uses structural types for messages and statuses, and shares
 * no code with the implementation.
 */
import { digestOf, type Complaints } from './complaints';

/** The fields of a Raft message that the observer uses. */
export interface SeenMessage {
  readonly kind: string;
  readonly from: string;
  readonly to: string;
  readonly term: number;
  readonly isGranted?: boolean;
}

/** The fields of a member's status that the observer uses. */
export interface SeenStatus {
  readonly id: string;
  readonly term: number;
  readonly role: string;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly lastIndex: number;
}

/** The fields of an applied entry that the observer uses. */
export interface SeenEntry {
  readonly index: number;
  readonly term: number;
}

const LEADER_ONLY = new Set(['appendEntries', 'heartbeat', 'installSnapshot', 'timeoutNow']);
/** Messages whose term, vote and entries must be durable before they are sent (R1, R2). */
const PROMISES = new Set(['requestVote', 'requestVoteResponse', 'appendEntriesResponse']);

interface Known {
  readonly term: number;
  readonly digest: number;
}

/** Keeps every leader, vote and applied entry of a run, and reports contradictions. */
export class RaftObserver {
  readonly #complaints: Complaints;
  readonly #leaders = new Map<number, string>();
  readonly #votes = new Map<string, string>();
  readonly #sent = new Map<string, SeenMessage>();
  readonly #statuses = new Map<string, SeenStatus>();
  readonly #entries = new Map<number, Known>();
  readonly #applied = new Map<string, number>();
  readonly #hashes = new Map<number, string>();
  readonly #requests = new Map<string, number>();

  constructor(complaints: Complaints) {
    this.#complaints = complaints;
  }

  /** The number of terms that had a leader. */
  get elections(): number {
    return this.#leaders.size;
  }

  /** The highest index that any member has applied. */
  lastApplied = 0;

  /** Records an outgoing message. The state that it implies is taken as durable (R1, R2). */
  sent(message: SeenMessage): void {
    const { kind, from, to, term } = message;
    if (LEADER_ONLY.has(kind)) this.#leads(from, term);
    if (kind === 'requestVote') this.#voted(from, from, term);
    if (kind === 'requestVoteResponse' && message.isGranted === true) this.#voted(from, to, term);
    if (!PROMISES.has(kind)) return;
    const before = this.#sent.get(from);
    if (before !== undefined && term < before.term) {
      const { kind: beforeKind, term: beforeTerm } = before;
      this.#complaints.add('a persisted term never falls', { beforeKind, beforeTerm, message });
    }
    this.#sent.set(from, message);
  }

  /** Records that a member has started, and so has lost its volatile state. */
  started(id: string, appliedIndex: number): void {
    this.#statuses.delete(id);
    this.#applied.set(id, appliedIndex);
    if (appliedIndex > this.lastApplied) {
      this.#complaints.add('no applied index is ahead of the history', { id, appliedIndex });
    }
  }

  /** Checks a running member's status against its previous one. */
  status(now: SeenStatus): void {
    const before = this.#statuses.get(now.id);
    for (const name of ['term', 'commitIndex', 'appliedIndex'] as const) {
      if (before !== undefined && now[name] < before[name]) {
        this.#complaints.add(`${name} never falls`, { before, now });
      }
    }
    this.#statuses.set(now.id, now);
    if (now.appliedIndex > now.commitIndex) {
      this.#complaints.add('only what is committed is applied', now);
    }
    const isNewLeader =
      now.role === 'leader' && (before?.role !== 'leader' || before.term !== now.term);
    if (!isNewLeader) return;
    this.#leads(now.id, now.term);
    const missing = this.#entries.get(now.lastIndex + 1);
    if (missing !== undefined && missing.term < now.term) {
      this.#complaints.add('a leader has every committed entry', { now, missing });
    }
  }

  /** Records the entries that a member has applied, and its resulting state hash. */
  applied(id: string, entries: readonly SeenEntry[], stateHash: string): void {
    for (const entry of entries) {
      const previous = this.#applied.get(id) ?? 0;
      if (entry.index !== previous + 1) {
        this.#complaints.add('entries are applied once and in order', { id, previous, entry });
      }
      this.#applied.set(id, entry.index);
      const digest = digestOf(entry);
      const known = this.#entries.get(entry.index);
      if (known === undefined) this.#entries.set(entry.index, { term: entry.term, digest });
      else if (known.digest !== digest) {
        this.#complaints.add('committed entries never differ', {
          id,
          index: entry.index,
          term: entry.term,
          knownTerm: known.term,
        });
      }
      this.lastApplied = Math.max(this.lastApplied, entry.index);
    }
    const last = entries.at(-1)?.index ?? 0;
    const hash = this.#hashes.get(last);
    if (hash === undefined) this.#hashes.set(last, stateHash);
    else if (hash !== stateHash) {
      this.#complaints.add('equal state at an equal applied index', { id, last, hash, stateHash });
    }
  }

  /** Records that the entry at `index` carries this request's command. */
  requested(index: number, request: string): void {
    const known = this.#requests.get(request);
    if (known === undefined) this.#requests.set(request, index);
    else if (known !== index) {
      this.#complaints.add('a request is applied at most once', { request, known, index });
    }
  }

  #leads(id: string, term: number): void {
    const known = this.#leaders.get(term);
    if (known === undefined) this.#leaders.set(term, id);
    else if (known !== id) this.#complaints.add('one leader per term', { term, known, id });
  }

  #voted(id: string, candidate: string, term: number): void {
    const key = `${id} ${term}`;
    const known = this.#votes.get(key);
    if (known === undefined) this.#votes.set(key, candidate);
    else if (known !== candidate) {
      this.#complaints.add('one vote per member and term', { id, term, known, candidate });
    }
  }
}
