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
import { hasChanged, type Step } from './steps';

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
  readonly client: string;
  readonly isShared: boolean;
}

/** A contender's key, from its creation on. */
export interface Entry extends Claim {
  readonly key: string;
  readonly leaseId: string;
  /** The pending requests by which its client may release it. */
  readonly releases: Set<number>;
  /** The client has released it, or may have. */
  isReleased: boolean;
  held?: Moment;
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

  /** A client's last entries. */
  entriesOf(client: string): readonly Entry[] {
    return this.#byClient.get(client) ?? [];
  }

  holders(): HeldLock[] {
    const held = this.#existing.values().filter((it) => it.lock.isConfirmed && it.held);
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
  }

  onChange({ revision, timeMs, events }: Change): void {
    const moment = { revision, timeMs };
    const changed = new Set<string>();
    for (const { kind, keyValue } of events) {
      const key = keyId(keyValue.key);
      const known = this.#existing.get(key);
      if (kind === 'put' && known?.leaseId === keyValue.leaseId) continue;
      if (known !== undefined) {
        // A key that moves to another lease may have been handed over.
        if (kind === 'put') known.isReleased = true;
        known.deleted = moment;
        this.#remove(known);
        changed.add(known.lock.name);
      }
      const entry = kind === 'put' ? this.#add(key, keyValue) : undefined;
      if (entry !== undefined) changed.add(entry.lock.name);
    }
    for (const name of changed) grant(this.#queues.get(name) ?? [], moment);
  }

  onChangesLost(): void {
    for (const table of [this.#existing, this.#queues, this.#byClient]) table.clear();
  }

  #noteClaim(client: string, { operation, conditions }: Step): void {
    if (operation.kind !== 'put' || operation.leaseId === NO_ID) return;
    const key = keyId(operation.key);
    const isQueue = namesLease(operation);
    if (!isQueue && !conditions.some((it) => requiresAbsence(it, operation.key))) return;
    const isWebLock = isQueue && isInRange(operation.key, WEB_LOCKS_RANGE);
    const queue = key.slice(0, key.lastIndexOf('/'));
    const name = isWebLock ? queue.slice(0, queue.lastIndexOf('/')) : isQueue ? queue : key;
    const lock = this.#queues.get(name)?.[0]?.lock ??
      this.#locks.get(name) ?? { name, contenders: new Set(), isConfirmed: isWebLock };
    this.#locks.set(name, lock);
    if (lock.contenders.size < CLIENTS_MAX) lock.contenders.add(client);
    lock.isConfirmed ||= !isQueue && lock.contenders.size > 1;
    const isShared = isWebLock && queue.endsWith('/shared');
    this.#claims.set(operation.leaseId + key, { lock, client, isShared });
  }

  #add(key: string, { leaseId, version }: KeyValue): Entry | undefined {
    const claim = this.#claims.get(leaseId + key);
    if (claim === undefined || version !== 1) return undefined;
    if (this.#existing.size >= TABLE_MAX) this.#forgetOne();
    const entry: Entry = { ...claim, key, leaseId, releases: new Set(), isReleased: false };
    this.#existing.set(key, entry);
    this.#queues.getOrInsert(claim.lock.name, []).push(entry);
    const own = [...this.entriesOf(claim.client), entry];
    if (own.length > ENTRIES_PER_CLIENT_MAX) {
      const spare = own.findIndex((it) => it.deleted !== undefined || !it.lock.isConfirmed);
      own.splice(Math.max(0, spare), 1);
    }
    this.#byClient.set(claim.client, own);
    return entry;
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

function grant(queue: readonly Entry[], moment: Moment): void {
  for (const [i, entry] of queue.entries()) {
    if (i === 0 || entry.isShared) entry.held ??= moment;
    if (!entry.isShared) return;
  }
}

function requiresAbsence({ compare, holds }: Step['conditions'][number], key: Uint8Array): boolean {
  if (!('number' in compare && 'key' in compare.range)) return false;
  if (!equalBytes(compare.range.key, key)) return false;
  const { operator, number } = compare;
  if (operator === 'less') return holds && number === 1;
  return number === 0 && holds === (operator === 'equal');
}
