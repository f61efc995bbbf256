/** Reads claims and Services from the store, and changes them in transactions. */
import { inParallel } from '../../../../../base/async/in-parallel';
import { utf8 } from '../../../../../base/encoding/bytes';
import { NO_ID } from '../../../../../base/encoding/hex-id';
import type { Clock } from '../../../../../base/ports/clock';
import type { Random } from '../../../../../base/ports/random';
import type { Compare, KeyValue, Kv, Operation, Revision } from '../../../../../store/index';
import type { KubernetesObject } from '../../../../machinery/object';
import { isApiError } from '../../../../machinery/status';
import { formatTime } from '../../../../machinery/time';
import { newUid } from '../../../../machinery/uid';
import { decodePair, type KvStorage } from '../../../../storage';
import { heldBy, isAddress, newClaim, withHidden } from './claim';

/** Where claims and Services are stored. */
export interface ClaimStoreOptions {
  readonly services: KvStorage;
  readonly addresses: KvStorage;
  readonly nodePorts: KvStorage;
  readonly clock: Clock;
  readonly random: Random;
}

/** A key as it was read. The revision of an absent key is 0. */
export interface KeyState {
  readonly key: Uint8Array;
  readonly revision: number;
}

/** The claim on a value as it was read; `object` is undefined if there was none. */
export interface ClaimState extends KeyState {
  readonly value: string;
  readonly object: KubernetesObject | undefined;
}

/** A Service as it was read. An absent one holds nothing. */
export interface ServiceState extends KeyState {
  readonly path: string;
  readonly keyValue: KeyValue | undefined;
  readonly held: ReadonlySet<string>;
}

const READS_AT_ONCE = 32;
/** Stands for a claim that cannot be decoded. It has no owner, so its value stays taken. */
const UNREADABLE: KubernetesObject = { metadata: {} };

/** All reads are linearizable. Failures of the store are not translated to API errors. */
export class ClaimStore {
  readonly #options: ClaimStoreOptions;
  readonly #kv: Kv;

  constructor(options: ClaimStoreOptions) {
    this.#options = options;
    this.#kv = options.services.parts.kv;
  }

  /** The state of a value that has no claim. */
  unclaimed(value: string): ClaimState {
    const key = this.#storageOf(value).parts.keys.keyOf(value);
    return { key, revision: 0, value, object: undefined };
  }

  async claim(value: string): Promise<ClaimState> {
    const unclaimed = this.unclaimed(value);
    const { keyValue } = await this.#kv.get(unclaimed.key);
    if (keyValue === undefined) return unclaimed;
    const found = { ...unclaimed, revision: keyValue.modRevision };
    try {
      return {
        ...found,
        object: decodePair(this.#storageOf(value).parts, keyValue).encoded.object,
      };
    } catch (error) {
      if (!isApiError(error)) throw error;
      return { ...found, object: UNREADABLE };
    }
  }

  /** The claims on these values, in their order. Those that are `free` are not read. */
  async claims(values: readonly string[], free?: ReadonlySet<string>): Promise<ClaimState[]> {
    const claims = values.map((value) => this.unclaimed(value));
    const unknown = [...values.entries()].filter(([, value]) => free?.has(value) !== true);
    await inParallel(unknown, READS_AT_ONCE, async ([i, value]) => {
      claims[i] = await this.claim(value);
    });
    return claims;
  }

  async service(path: string): Promise<ServiceState> {
    const { services } = this.#options;
    const key = services.parts.keys.keyOf(path);
    const { keyValue } = await this.#kv.get(key);
    const held = heldBy(keyValue && decodePair(services.parts, keyValue).encoded.object);
    return { key, revision: keyValue?.modRevision ?? 0, path, keyValue, held };
  }

  /**
   * The key that exists while claims of a Service are written ahead of it. Each deletion of a claim
   * of that Service deletes this key too, so one comparison shows that all those claims remain.
   */
  fenceKey(path: string): Uint8Array {
    const { keyPrefix = '/registry' } = this.#options.services.parts;
    return utf8(`${keyPrefix}/ranges/servicefences/${path}`);
  }

  async fence(path: string): Promise<KeyState> {
    const key = this.fenceKey(path);
    return { key, revision: (await this.#kv.get(key)).keyValue?.modRevision ?? 0 };
  }

  newClaim(value: string, path: string): KubernetesObject {
    const { clock, random } = this.#options;
    return newClaim(value, path, { uid: newUid(random), time: formatTime(clock.wallMs()) });
  }

  /** The operation that stores `object` as the claim. */
  put({ key, value }: ClaimState, object: KubernetesObject): Operation {
    return put(key, this.#storageOf(value).encode(value, object));
  }

  /** Runs the operations if no key of `guards` has changed, and returns their revision. */
  async transact(
    guards: readonly KeyState[],
    success: readonly Operation[],
  ): Promise<Revision | undefined> {
    const compare = guards.map(isUnchanged);
    const { succeeded, revision } = await this.#kv.txn({ compare, success, failure: [] });
    return succeeded ? revision : undefined;
  }

  /** Hides or shows an IPAddress, unless it or its Service has changed. */
  async setHidden(
    claim: ClaimState,
    hides: boolean,
    service: KeyState,
  ): Promise<ClaimState | undefined> {
    if (claim.object === undefined) return undefined;
    const object = withHidden(claim.object, hides);
    const revision = await this.transact([claim, service], [this.put(claim, object)]);
    return revision === undefined ? undefined : { ...claim, revision, object };
  }

  /** Deletes those of a Service's claims that it does not hold, unless any has changed. */
  async releaseUnheld(service: ServiceState, claims: readonly ClaimState[]): Promise<void> {
    const unheld = claims.filter(({ value }) => !service.held.has(value));
    if (unheld.length === 0) return;
    const keys = [this.fenceKey(service.path), ...unheld.map(({ key }) => key)];
    await this.transact([service, ...unheld], keys.map(remove));
  }

  #storageOf(value: string): KvStorage {
    return isAddress(value) ? this.#options.addresses : this.#options.nodePorts;
  }
}

/** The operation that writes a key. */
export function put(key: Uint8Array, value: Uint8Array): Operation {
  return { kind: 'put', key, value, leaseId: NO_ID, withPrevious: false };
}

/** The operation that deletes a key. */
export function remove(key: Uint8Array): Operation {
  return { kind: 'deleteRange', range: { key }, withPrevious: false };
}

function isUnchanged({ key, revision }: KeyState): Compare {
  return { range: { key }, target: 'modRevision', operator: 'equal', number: revision };
}
