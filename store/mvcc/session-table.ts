/**
 * The replicated table of client sessions (Raft §6.3): which writes of each client were applied,
 * and with what outcome. Only log entries change it, so all members expire the same sessions at
 * the same index, and no clock is involved (S55).
 *
 * Sessions with few writes and established ones are evicted separately, each the least recently
 * used first. A flood of short-lived clients therefore only displaces its own kind.
 *
 * Unlike the rest of the state, the table changes in place while a batch is evaluated. Nothing but
 * apply reads it, and a batch that fails to be written ends the process.
 */
import { assert } from '../../base/assert';
import { copyBytes } from '../../base/encoding/bytes';
import { emptyHash128, type Hash128 } from '../../base/encoding/hash128';
import { mark } from '../../base/mark';
import type { Session, WriteId } from '../write-id';
import type { RecordSink, RecordWriter } from './checked-record';
import { addToStateHash, removeFromStateHash, type HashedRecord } from './current-column';
import {
  decodeSession,
  encodeSession,
  type SessionRecord,
  type WriteOutcome,
} from './session-record';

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

/** The sessions of all clients. */
export class SessionTable {
  /** The table's share of the state hash, as of the last {@link SessionTable.encodeChanges}. */
  readonly hash: Hash128 = emptyHash128();
  readonly #sessions = new Map<number, SessionRecord>();
  /** The bytes that `hash` covers. */
  readonly #encoded = new Map<number, HashedRecord>();
  /** Sessions that differ from their bytes. */
  readonly #changed = new Set<number>();
  /** The engine keys of sessions whose bytes differ from the engine's. */
  readonly #unwritten = new Map<number, Uint8Array>();
  #outcomes = 0;

  /** Checks and reads the records of the engine at `location`. */
  static decode(
    location: string,
    records: readonly { readonly key: Uint8Array; readonly value: Uint8Array }[],
  ): SessionTable {
    const table = new SessionTable();
    for (const { key, value } of records) {
      const session = decodeSession(location, key, value);
      table.#sessions.set(session.sessionId, session);
      table.#outcomes += session.outcomes.size;
      table.#keepBytes(session.sessionId, key, value);
    }
    return table;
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
    const fresh = { lastIndex: sessionId, writes: 0, floor: 1, outcomes: new Map() };
    this.#sessions.set(sessionId, { sessionId, token, ...fresh });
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

  /** Brings {@link SessionTable.hash} up to date. */
  encodeChanges(writer: RecordWriter): void {
    for (const sessionId of this.#changed) {
      const old = this.#encoded.get(sessionId);
      if (old !== undefined) removeFromStateHash(this.hash, old);
      this.#encoded.delete(sessionId);
      const session = this.#sessions.get(sessionId);
      if (session !== undefined) {
        const { key, value } = encodeSession(writer, session);
        this.#keepBytes(sessionId, key, value);
      }
      const key = (this.#encoded.get(sessionId) ?? old)?.engineKey;
      if (key !== undefined) this.#unwritten.set(sessionId, key);
    }
    this.#changed.clear();
  }

  /** Writes each changed session once, however many of its writes the batch has. */
  writeChanges(sink: RecordSink): void {
    assert(this.#changed.size === 0, 'sessions are hashed before they are written');
    for (const [sessionId, key] of this.#unwritten) {
      const record = this.#encoded.get(sessionId);
      if (record === undefined) sink.delete(key);
      else sink.put(key, record.engineValue);
    }
    this.#unwritten.clear();
  }

  #keepBytes(sessionId: number, key: Uint8Array, value: Uint8Array): void {
    const record = { engineKey: copyBytes(key), engineValue: copyBytes(value) };
    addToStateHash(this.hash, record);
    this.#encoded.set(sessionId, record);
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
