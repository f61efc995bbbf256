/**
 * Recognises locks, and follows who holds them. There are two layouts:
 *
 * - A queue has a key `NAME/LEASE` for each contender, and the oldest holds the lock. Services
 *   register under such keys too, so it counts once a client has read it in the order of creation.
 * - A single key is created with a lease if it is absent. It counts once two clients have tried.
 */
import { RecentTable } from '../../../base/findings/recent-table';
import { equalBytes } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import { isInRange } from '../../key-range';
import type { KeyValue } from '../../kv';
import { namesLease, WEB_LOCKS_RANGE } from '../../lock';
import type { HeldLock } from '../contract';
import { isUnknown, type Change, type Detector, type SeenRequest } from './detector';
import type { SeenResponse } from './detector';
import { contains, keyId, showKey, toSpan } from './keys';
import type { Moment } from './report';
import { hasChanged, type Step } from '../steps';

const TABLE_MAX = 5000;
const CLIENTS_MAX = 500;
const ENTRIES_PER_CLIENT_MAX = 256;

/** What may be a lock. */
export interface Lock {
  readonly name: string;
  readonly contenders: Set<string>;
  isConfirmed: boolean;
}

interface Claim {
  readonly lock: Lock;
  /** Empty if the request was not seen. Such an entry only keeps its place in the queue. */
  readonly client: string;
  readonly isShared: boolean;
}

/** A contender's key, from its creation on. */
export interface Entry extends Claim {
  readonly key: string;
  readonly leaseId: string;
  readonly createRevision: number;
  /** The pending requests by which its client may release it. */
  readonly releases: Set<number>;
  /** The client has released it, or may have. */
  isReleased: boolean;
  held?: Moment | undefined;
  deleted?: Moment;
}

/** Whether an entry has gone other than by its client's release. */
export function isLost({ deleted, releases, isReleased }: Entry): boolean {
  return deleted !== undefined && !isReleased && releases.size === 0;
}

/** Whether an entry held its lock at a revision. One write may both use and release it. */
export function isHeldAt({ held, deleted }: Entry, revision: number): boolean {
  return (held?.revision ?? Infinity) <= revision && revision <= (deleted?.revision ?? Infinity);
}

/** The locks of all clients. */
export class Locks implements Detector {
  readonly #locks = new RecentTable<string, Lock>(TABLE_MAX);
  /** By lease and key. */
  readonly #claims = new RecentTable<string, Claim>(TABLE_MAX);
  readonly #ttlSeconds = new RecentTable<string, number>(TABLE_MAX);
  readonly #byClient = new RecentTable<string, Entry[]>(CLIENTS_MAX);
  /** The entries that exist, by key, and by their lock's name with the oldest first. */
  readonly #existing = new Map<string, Entry>();
  readonly #queues = new Map<string, Entry[]>();
  /** When each key was last deleted. A response may show a key that the changes have ended. */
  readonly #deletions = new RecentTable<string, number>(TABLE_MAX);
  #revision = 0;

  /** A client's last entries. */
  entriesOf(client: string): readonly Entry[] {
    return this.#byClient.get(client) ?? [];
  }

  holders(): HeldLock[] {
    const held = this.#existing
      .values()
      .filter((it) => it.lock.isConfirmed && it.held && it.client);
    return Array.from(held, ({ client, lock, key, leaseId }) => {
      const ttlSeconds = this.#ttlSeconds.get(leaseId) ?? 0;
      return { client, name: showKey(lock.name), key: showKey(key), leaseId, ttlSeconds };
    });
  }

  onRequest({ id, client, call, steps }: SeenRequest): void {
    const release = (isMeant: (entry: Entry) => boolean): void => {
      for (const entry of this.entriesOf(client)) {
        if (entry.deleted === undefined && isMeant(entry)) entry.releases.add(id);
      }
    };
    if (call.kind === 'revoke') release(({ leaseId }) => leaseId === call.leaseId);
    for (const step of steps) {
      const { operation } = step;
      if (operation.kind === 'put') this.#noteClaim(client, step);
      else if (operation.kind === 'deleteRange') {
        const span = toSpan(operation.range);
        release(({ key }) => contains(span, key));
      } else if (operation.selection?.sortBy === 'createRevision') {
        const lock = this.#locks.get(toSpan(operation.range).start.replace(/\/$/, ''));
        if (lock !== undefined) lock.isConfirmed = true;
      }
    }
  }

  onResponse(response: SeenResponse): void {
    const { request, result, steps } = response;
    if ((result?.kind === 'grant' || result?.kind === 'keep-alive') && result.ttlSeconds > 0) {
      this.#ttlSeconds.set(result.leaseId, result.ttlSeconds);
    }
    const hasDeleted = steps.some((it) => it.operation.kind === 'deleteRange' && hasChanged(it));
    const isRelease = hasDeleted || result?.kind === 'revoke' || (!result && isUnknown(response));
    for (const entry of this.entriesOf(request.client)) {
      if (entry.releases.delete(request.id) && isRelease) entry.isReleased = true;
    }
    for (const { operation, result: own } of steps) {
      if (operation.kind !== 'range' || own?.kind !== 'range' || operation.revision !== 0) continue;
      if (operation.selection?.sortBy !== 'createRevision') continue;
      for (const keyValue of own.keyValues) this.#noteQueued(keyValue, response);
    }
  }

  onChange({ revision, timeMs, events }: Change): void {
    const moment = { revision, timeMs };
    const changed = new Set<string>();
    this.#revision = revision;
    for (const { kind, keyValue } of events) {
      const key = keyId(keyValue.key);
      const known = this.#existing.get(key);
      if (kind === 'delete') this.#deletions.set(key, revision);
      if (kind === 'put' && known?.leaseId === keyValue.leaseId) continue;
      if (known !== undefined) {
        // A key that moves to another lease may have been handed over.
        if (kind === 'put') known.isReleased = true;
        known.deleted = moment;
        this.#remove(known);
        changed.add(known.lock.name);
      }
      if (kind === 'delete') continue;
      const seen = keyValue.version === 1 ? this.#claims.get(keyValue.leaseId + key) : undefined;
      const claim = seen ?? (namesLease(keyValue) ? this.#claimOf('', keyValue) : undefined);
      if (claim === undefined) continue;
      this.#add(claim, keyValue);
      changed.add(claim.lock.name);
    }
    for (const name of changed) grant(this.#queues.get(name) ?? [], moment);
  }

  onChangesLost(): void {
    for (const table of [this.#existing, this.#queues, this.#byClient]) table.clear();
  }

  #noteClaim(client: string, { operation, conditions }: Step): void {
    if (operation.kind !== 'put' || operation.leaseId === NO_ID) return;
    const isQueue = namesLease(operation);
    if (!isQueue && !conditions.some((it) => requiresAbsence(it, operation.key))) return;
    const claim = this.#claimOf(client, operation);
    const { lock } = claim;
    if (lock.contenders.size < CLIENTS_MAX) lock.contenders.add(client);
    lock.isConfirmed ||= !isQueue && lock.contenders.size > 1;
    this.#claims.set(operation.leaseId + keyId(operation.key), claim);
  }

  /** Adds an entry that a read of its queue has shown, unless the changes tell of it. */
  #noteQueued(keyValue: KeyValue, { request, timeMs }: SeenResponse): void {
    const { leaseId, createRevision } = keyValue;
    const key = keyId(keyValue.key);
    const revision = Math.max(this.#revision, request.revision);
    if (this.#existing.has(key) || !namesLease(keyValue)) return;
    if ((this.#deletions.get(key) ?? 0) > createRevision) return;
    if (createRevision > revision && this.#claims.has(leaseId + key)) return;
    const claim = this.#claimOf('', keyValue);
    this.#add(claim, keyValue);
    grant(this.#queues.get(claim.lock.name) ?? [], { revision, timeMs });
  }

  #claimOf(client: string, pair: Pick<KeyValue, 'key' | 'leaseId'>): Claim {
    const key = keyId(pair.key);
    const isQueue = namesLease(pair);
    const isWebLock = isQueue && isInRange(pair.key, WEB_LOCKS_RANGE);
    const queue = key.slice(0, key.lastIndexOf('/'));
    const name = isWebLock ? queue.slice(0, queue.lastIndexOf('/')) : isQueue ? queue : key;
    const lock = this.#queues.get(name)?.[0]?.lock ??
      this.#locks.get(name) ?? { name, contenders: new Set(), isConfirmed: isWebLock };
    this.#locks.set(name, lock);
    return { lock, client, isShared: isWebLock && queue.endsWith('/shared') };
  }

  #add(claim: Claim, { key: bytes, leaseId, createRevision }: KeyValue): void {
    if (this.#existing.size >= TABLE_MAX) this.#forgetOne();
    const key = keyId(bytes);
    const created = { ...claim, key, leaseId, createRevision };
    const entry: Entry = { ...created, releases: new Set(), isReleased: false };
    this.#existing.set(key, entry);
    const queue = this.#queues.getOrInsert(claim.lock.name, []);
    queue.splice(queue.findLastIndex((it) => it.createRevision <= createRevision) + 1, 0, entry);
    if (claim.client === '') return;
    const own = [...this.entriesOf(claim.client), entry];
    if (own.length > ENTRIES_PER_CLIENT_MAX) {
      const spare = own.findIndex((it) => it.deleted !== undefined || !it.lock.isConfirmed);
      own.splice(Math.max(0, spare), 1);
    }
    this.#byClient.set(claim.client, own);
  }

  /** Makes room. Forgetting a holder would make its successor seem to hold the lock. */
  #forgetOne(): void {
    const spare = this.#existing.values().find(({ lock }) => !lock.isConfirmed);
    if (spare === undefined) this.onChangesLost();
    else this.#remove(spare);
  }

  #remove(entry: Entry): void {
    const { name } = entry.lock;
    const queue = this.#queues.get(name)?.filter((each) => each !== entry) ?? [];
    this.#existing.delete(entry.key);
    if (queue.length === 0) this.#queues.delete(name);
    else this.#queues.set(name, queue);
  }
}

/** An entry that turns out to have a predecessor has never held the lock. */
function grant(queue: readonly Entry[], moment: Moment): void {
  let areAllShared = true;
  for (const [i, entry] of queue.entries()) {
    areAllShared &&= entry.isShared;
    if (i === 0 || areAllShared) entry.held ??= moment;
    else entry.held = undefined;
  }
}

function requiresAbsence({ compare, holds }: Step['conditions'][number], key: Uint8Array): boolean {
  if (!('number' in compare && 'key' in compare.range)) return false;
  if (!equalBytes(compare.range.key, key)) return false;
  const { operator, number } = compare;
  if (operator === 'less') return holds && number === 1;
  return number === 0 && holds === (operator === 'equal');
}
