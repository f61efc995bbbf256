/**
 * Stores a Service, takes the claims that it gains and deletes those that it loses, all in one
 * transaction. Two cases need writes around that transaction:
 *
 * - A watch that resumes skips the rest of a revision, so a revision may change only one visible
 *   IPAddress. A second one is taken hidden and shown afterwards, or hidden before it is deleted.
 * - Node ports beyond the store's limit on operations are claimed before, or released afterwards.
 *
 * At every step each value of the Service has its claim. The repair finishes after a crash.
 */
import { hasCode } from '../../../../../base/error';
import {
  isStoreError,
  STORE_LIMITS,
  type Operation,
  type Revision,
} from '../../../../../store/index';
import { isApiError, timeout } from '../../../../machinery/status';
import type { CommitResult, KeyWrite } from '../../../../storage';
import { LostClaim } from '../../../claims';
import { heldBy, isAddress, isHidden, ownerOf, withHidden } from './claim';
import type { ClaimRepair } from './claim-repair';
import { put, remove, type ClaimState, type ClaimStore, type KeyState } from './claim-store';

/** Where claims are stored, and who finishes what a write leaves. */
export interface CommitParts {
  readonly store: ClaimStore;
  readonly repair: ClaimRepair;
}

/** A claim as a transaction expects it, and what the transaction does to it. */
interface Change {
  readonly claim: ClaimState;
  readonly operation: Operation | undefined;
}

/** Besides claims, a transaction has the Service and its fence. */
const OTHER_KEYS = 2;
/** Both addresses must fit into the Service's transaction. */
const OPERATIONS_MIN = OTHER_KEYS + 2;

/** One write of a Service. */
export class ServiceCommit {
  readonly #store: ClaimStore;
  readonly #repair: ClaimRepair;
  readonly #write: KeyWrite;
  readonly #taken: ReadonlySet<string>;
  /** The values to take or release. Addresses are first, and then the ports to take. */
  readonly #values: readonly string[];
  #operationsMax: number = STORE_LIMITS.operationsPerTxnMax;
  /** The values whose claims are written or deleted outside the Service's transaction. */
  readonly #outside = new Set<string>();

  constructor({ store, repair }: CommitParts, write: KeyWrite) {
    this.#store = store;
    this.#repair = repair;
    this.#write = write;
    const before = heldBy(write.previous);
    const after = heldBy(write.next);
    this.#taken = after.difference(before);
    const values = [...this.#taken, ...before.difference(after)];
    this.#values = [...values.filter(isAddress), ...values.filter((value) => !isAddress(value))];
  }

  /** Whether the write leaves all claims as they are. */
  get isPlain(): boolean {
    return this.#values.length === 0;
  }

  /** Throws {@link LostClaim} if another Service has got one of the values meanwhile. */
  async run(): Promise<CommitResult> {
    try {
      const result = await this.#commit();
      await this.#finish();
      return result;
    } catch (error) {
      const finished = this.#finish();
      // A store that has failed may be unavailable, so the response does not wait for it again.
      if (isStoreError(error)) finished.catch(() => undefined);
      else await finished;
      throw error;
    }
  }

  async #commit(): Promise<CommitResult> {
    const { path, revision: expected, signal } = this.#write;
    // The allocation has just found the new values free, so only the old ones are read.
    let claims = await this.#store.claims(this.#values, this.#taken);
    for (;;) {
      const revision = await this.#attempt(claims).catch((error: unknown) => this.#shrink(error));
      if (revision !== undefined) return { succeeded: true, revision };
      const { keyValue, held, revision: found } = await this.#store.service(path);
      if (found !== expected && expected !== 0) return { succeeded: false, keyValue };
      claims = await this.#store.claims(this.#values);
      for (const { value, object } of claims) {
        if (!this.#taken.has(value) || object === undefined) continue;
        // Kubernetes rejects the address of a Service that exists, before it notices the name.
        if (ownerOf(object) !== path || held.has(value)) throw new LostClaim();
      }
      if (found !== expected) return { succeeded: false, keyValue };
      if (signal?.aborted === true) throw timeout();
    }
  }

  /** The store may be configured with a lower limit than the default. */
  #shrink(error: unknown): undefined {
    const isTooLong = hasCode(error, 'STORE_TOO_MANY_OPERATIONS');
    if (!isTooLong || this.#operationsMax <= OPERATIONS_MIN) throw error;
    this.#operationsMax /= 2;
    return undefined;
  }

  /** Returns the Service's new revision, or undefined if a key has changed since it was read. */
  async #attempt(claims: readonly ClaimState[]): Promise<Revision | undefined> {
    const { key, value, path } = this.#write;
    const room = this.#operationsMax - OTHER_KEYS;
    const overflow = claims.slice(room);
    for (const claim of overflow) this.#outside.add(claim.value);
    const ahead = overflow.filter((claim) => this.#taken.has(claim.value));
    const guards = ahead.length === 0 ? [this.#write] : await this.#claimAhead(ahead, room);
    if (guards === undefined) return undefined;
    const changes: Change[] = [];
    for (const [i, claim] of claims.slice(0, room).entries()) {
      const isSecond = i > 0 && isAddress(claim.value);
      const change = isSecond ? await this.#hiddenChange(claim) : this.#change(claim, false);
      if (change === undefined) return undefined;
      changes.push(change);
    }
    const own = value === undefined ? remove(key) : put(key, value);
    return this.#transact(guards, changes, [own, remove(this.#store.fenceKey(path))]);
  }

  /** Returns the keys that guard the Service's transaction, or undefined if one has changed. */
  async #claimAhead(claims: readonly ClaimState[], room: number): Promise<KeyState[] | undefined> {
    let fence = await this.#store.fence(this.#write.path);
    for (const batch of batchesOf(claims, room)) {
      const changes = batch.map((claim) => this.#change(claim, false));
      const raising = fence.revision === 0 ? [put(fence.key, new Uint8Array())] : [];
      const revision = await this.#transact([this.#write, fence], changes, raising);
      if (revision === undefined) return undefined;
      if (fence.revision === 0) fence = { ...fence, revision };
    }
    return [this.#write, fence];
  }

  /** A claim that the Service already has is rewritten, which fails a concurrent release. */
  #change(claim: ClaimState, hides: boolean): Change {
    if (!this.#taken.has(claim.value)) {
      return { claim, operation: this.#mayRelease(claim) ? remove(claim.key) : undefined };
    }
    const object = claim.object ?? this.#store.newClaim(claim.value, this.#write.path);
    return { claim, operation: this.#store.put(claim, withHidden(object, hides)) };
  }

  /** A change that no watch sees. Undefined if a key has changed. */
  async #hiddenChange(claim: ClaimState): Promise<Change | undefined> {
    this.#outside.add(claim.value);
    const change = this.#change(claim, true);
    const isVisible = claim.object !== undefined && !isHidden(claim.object);
    if (!isVisible || change.operation === undefined) return change;
    try {
      const hidden = await this.#store.setHidden(claim, true, this.#write);
      return hidden && { ...change, claim: hidden };
    } catch (error) {
      // A full store takes only deletions, so this one follows the Service's.
      if (!hasCode(error, 'STORE_NO_SPACE') || this.#taken.has(claim.value)) throw error;
      return { claim, operation: undefined };
    }
  }

  #mayRelease({ object }: ClaimState): boolean {
    return ownerOf(object) === this.#write.path;
  }

  #transact(
    guards: readonly KeyState[],
    changes: readonly Change[],
    operations: readonly Operation[],
  ): Promise<Revision | undefined> {
    return this.#store.transact(
      [...guards, ...changes.map(({ claim }) => claim)],
      [...operations, ...changes.flatMap(({ operation }) => operation ?? [])],
    );
  }

  /** Makes the claims outside the transaction match the Service, whether or not it was written. */
  async #finish(): Promise<void> {
    if (this.#outside.size === 0) return;
    const { path } = this.#write;
    try {
      const claims = await this.#store.claims([...this.#outside]);
      const service = await this.#store.service(path);
      const own = claims.filter(({ object }) => ownerOf(object) === path);
      for (const claim of own) {
        if (!isHidden(claim.object) || !service.held.has(claim.value)) continue;
        await this.#store.setHidden(claim, false, service);
      }
      const unheld = own.filter((claim) => this.#mayRelease(claim));
      for (const batch of batchesOf(unheld, this.#operationsMax - OTHER_KEYS)) {
        await this.#store.releaseUnheld(service, batch);
      }
    } catch (error) {
      if (!isStoreError(error) && !isApiError(error)) throw error;
    } finally {
      this.#repair.check(this.#outside);
    }
  }
}

function* batchesOf<Item>(items: readonly Item[], size: number): Generator<readonly Item[]> {
  for (let at = 0; at < items.length; at += size) yield items.slice(at, at + size);
}
