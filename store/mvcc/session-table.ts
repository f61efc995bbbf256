/**
 * The replicated table of client sessions (Raft §6.3): which writes of each client were applied,
 * and with what outcome. Only log entries change it, so all members expire the same sessions at
 * the same index, and no clock is involved (S55).
 *
 * Sessions with few writes and established ones are evicted separately, each the least recently
 * used first. A flood of short-lived clients therefore only displaces its own kind.
 *
 * Unlike the rest of the state, the table changes in place while a batch is evaluated. So only
 * apply responds from it, and a batch that fails to be written ends the process.
 */
import { assert } from '../../base/assert';
import { copyBytes } from '../../base/encoding/bytes';
import {
  addHash128,
  emptyHash128,
  subtractHash128,
  type Hash128,
} from '../../base/encoding/hash128';
import { mark } from '../../base/mark';
import type { Session, WriteId } from '../write-id';
import type { RecordSink, RecordWriter } from './checked-record';
import { sessionKey } from './keyspace';
import {
  decodeSession,
  encodeSession,
  type SessionRecord,
  type WriteOutcome,
} from './session-record';
import { hashRecord } from './state-hash';

/** How many new sessions are kept by default, and as many established ones. */
export const SESSIONS_MAX = 2_048;

/** Apply depends on these, so changing one is a format change. */
export const SESSION_LIMITS = {
  /** A session with this many writes is established. */
  establishedWrites: 16,
  /** Outcomes kept per session: twice the requests that a replica takes from one connection. */
  outcomesPerSessionMax: 16_384,
  /** Outcomes of all sessions. Each takes at most 48 bytes, and typically 6. */
  outcomesMax: 131_072,
} as const;

/** A session's id, and its record before a change, if it had one. */
export type ReplacedSession = readonly [sessionId: number, value: Uint8Array | undefined];

/** The sessions of all clients. */
export class SessionTable {
  /** The table's share of the state hash, as of the last {@link SessionTable.writeChanges}. */
  readonly hash: Hash128 = emptyHash128();
  readonly #sessions = new Map<number, SessionRecord>();
  /** The hash, the size and the value of each session's stored record. */
  readonly #stored = new Map<number, { hash: Hash128; bytes: number; value: Uint8Array }>();
  /** Sessions that differ from their records. */
  readonly #changed = new Set<number>();
  #outcomes = 0;
  #recordBytes = 0;

  /** Checks and reads a record of the engine at `location`. */
  load(location: string, key: Uint8Array, value: Uint8Array): void {
    const session = decodeSession(location, key, value);
    this.#sessions.set(session.sessionId, session);
    this.#outcomes += session.outcomes.size;
    this.#addRecord(session.sessionId, key, value);
  }

  /** The number of outcomes in all sessions. */
  get outcomes(): number {
    return this.#outcomes;
  }

  /** The size of the records, as of the last {@link SessionTable.writeChanges}. */
  get recordBytes(): number {
    return this.#recordBytes;
  }

  /** The number of sessions. It never returns to 0: eviction spares the session in use. */
  get size(): number {
    return this.#sessions.size;
  }

  /** Adds a session, and keeps at most `sessionsMax` new and as many established ones. */
  open({ sessionId, token }: Session, sessionsMax: number): void {
    assert(!this.#sessions.has(sessionId), 'an entry opens one session', { sessionId });
    this.#keepAtMost(false, sessionsMax - 1);
    this.#keepAtMost(true, sessionsMax);
    this.#sessions.set(sessionId, {
      sessionId,
      token,
      lastIndex: sessionId,
      writes: 0,
      floor: 1,
      outcomes: new Map(),
    });
    this.#changed.add(sessionId);
  }

  /** The outcome of a write; `new` if it was not applied, `expired` if that is no longer known. */
  lookUp({ sessionId, token, sequence }: WriteId): WriteOutcome | 'new' | 'expired' {
    const session = this.#sessions.get(sessionId);
    if (session?.token !== token || sequence < session.floor) return 'expired';
    return session.outcomes.get(sequence) ?? 'new';
  }

  /** Records the outcome of a `new` write that the entry at `index` has applied. */
  record(writeId: WriteId, outcome: WriteOutcome, index: number): void {
    const { sessionId, sequence, firstPending } = writeId;
    const session = this.#sessions.get(sessionId);
    assert(session !== undefined, 'a write is looked up before it is recorded', { sessionId });
    session.lastIndex = index;
    session.writes += 1;
    session.outcomes.set(sequence, outcome);
    this.#outcomes += 1;
    const windowStart = sequence - SESSION_LIMITS.outcomesPerSessionMax + 1;
    this.#raiseFloor(session, Math.max(Math.min(firstPending, sequence), windowStart));
    this.#changed.add(sessionId);
    if (this.#outcomes > SESSION_LIMITS.outcomesMax) this.#boundOutcomes();
  }

  /**
   * Writes each changed session once, however many writes it had. Updates `stateHash`, and appends
   * the earlier records to `replaced`.
   */
  writeChanges(
    writer: RecordWriter,
    sink: RecordSink,
    stateHash: Hash128,
    replaced: ReplacedSession[],
  ): void {
    if (this.#changed.size === 0) return;
    subtractHash128(stateHash, this.hash);
    for (const sessionId of this.#changed) {
      const old = this.#stored.get(sessionId);
      replaced.push([sessionId, old?.value]);
      if (old !== undefined) subtractHash128(this.hash, old.hash);
      this.#recordBytes -= old?.bytes ?? 0;
      const session = this.#sessions.get(sessionId);
      if (session !== undefined) {
        const { key, value } = encodeSession(writer, session);
        this.#addRecord(sessionId, key, value);
        sink.put(key, value);
      } else if (this.#stored.delete(sessionId)) sink.delete(sessionKey(sessionId));
    }
    this.#changed.clear();
    addHash128(stateHash, this.hash);
  }

  #addRecord(sessionId: number, engineKey: Uint8Array, engineValue: Uint8Array): void {
    const hash = this.#stored.get(sessionId)?.hash ?? emptyHash128();
    hashRecord({ engineKey, engineValue }, hash);
    addHash128(this.hash, hash);
    const bytes = engineKey.length + engineValue.length;
    this.#recordBytes += bytes;
    this.#stored.set(sessionId, { hash, bytes, value: copyBytes(engineValue) });
  }

  #raiseFloor(session: SessionRecord, floor: number): void {
    if (floor <= session.floor) return;
    const { outcomes } = session;
    const before = outcomes.size;
    // The client chooses its sequences, so the gap between the floors can be of any length.
    if (floor - session.floor <= before) {
      for (let sequence = session.floor; sequence < floor; sequence++) outcomes.delete(sequence);
    } else {
      for (const sequence of outcomes.keys()) if (sequence < floor) outcomes.delete(sequence);
    }
    session.floor = floor;
    this.#outcomes -= before - outcomes.size;
  }

  #keepAtMost(isEstablishedClass: boolean, count: number): void {
    if (this.#sessions.size <= count) return;
    const sessions = this.#leastRecentFirst(isEstablishedClass);
    for (const session of sessions.slice(0, Math.max(0, sessions.length - count))) {
      this.#evict(session);
    }
  }

  /** Evicts down to three quarters of the limit, so that not every write has to sort the table. */
  #boundOutcomes(): void {
    const sessions = this.#leastRecentFirst(true);
    // The last one has just written, unless that was a new session.
    for (const session of sessions.slice(0, -1)) {
      if (this.#outcomes <= 0.75 * SESSION_LIMITS.outcomesMax) return;
      this.#evict(session);
    }
  }

  /** An entry uses one session, so `lastIndex` is unique and the order the same on all members. */
  #leastRecentFirst(isEstablishedClass: boolean): SessionRecord[] {
    return [...this.#sessions.values()]
      .filter(({ writes }) => writes >= SESSION_LIMITS.establishedWrites === isEstablishedClass)
      .sort((a, b) => a.lastIndex - b.lastIndex);
  }

  #evict({ sessionId, outcomes }: SessionRecord): void {
    mark('session evicted');
    this.#sessions.delete(sessionId);
    this.#outcomes -= outcomes.size;
    this.#changed.add(sessionId);
  }
}
