/**
 * The leases behind `ttlSeconds`. A key's deadline is rounded up to a slot, and the keys of a slot
 * share a lease. Slots are powers of two long, so keys with different TTLs share leases too. These
 * leases are never renewed or revoked: their keys must outlive the client.
 */
import type { Clock } from '../../../base/ports/clock';
import type { TxnKv } from '../../kv';
import { retryUnknown } from '../retry';

/** A slot is at most this share of the TTL, and at least a second. */
const SLOT_SHARE = 0.05;
/** The most keys per shared lease. Writes wait while one with over 2,000 scattered keys expires. */
const KEYS_MAX = 1_000;

interface SharedLease {
  readonly leaseId: Promise<string>;
  /** Only the wall clock shows the pause of a virtual machine, which a remote store counts. */
  readonly endWallMs: number;
  keys: number;
}

/** The shared leases of one client. */
export class ExpiryLeases {
  readonly #kv: Pick<TxnKv, 'grantLease'>;
  readonly #clock: Clock;
  /** By the end of their slot. The store counts from a later moment, so each lease outlasts it. */
  readonly #slots = new Map<number, SharedLease>();

  constructor(kv: Pick<TxnKv, 'grantLease'>, clock: Clock) {
    this.#kv = kv;
    this.#clock = clock;
  }

  /** The id of a lease for one more key, which lasts at least `ttlSeconds` from now. */
  take(ttlSeconds: number): Promise<string> {
    const nowMs = this.#clock.monotonicMs();
    const ttlMs = ttlSeconds * 1000;
    const slotMs = 1000 * 2 ** Math.floor(Math.log2(Math.max(1, ttlSeconds * SLOT_SHARE)));
    const slot = Math.ceil((nowMs + ttlMs) / slotMs) * slotMs;
    let lease = this.#slots.get(slot);
    const endWallMs = this.#clock.wallMs() + ttlMs;
    if (lease === undefined || lease.keys >= KEYS_MAX || lease.endWallMs < endWallMs) {
      lease = this.#grant(slot, Math.ceil((slot - nowMs) / 1000), nowMs);
    }
    lease.keys += 1;
    return lease.leaseId;
  }

  /** Forgets all leases, after one has turned out to be gone. */
  clear(): void {
    this.#slots.clear();
  }

  #grant(slot: number, seconds: number, nowMs: number): SharedLease {
    for (const each of this.#slots.keys()) if (each <= nowMs) this.#slots.delete(each);
    const leaseId = retryUnknown(() => this.#kv.grantLease(seconds)).then((it) => it.leaseId);
    leaseId.catch(() => this.#slots.delete(slot));
    const lease = { leaseId, endWallMs: this.#clock.wallMs() + seconds * 1000, keys: 0 };
    this.#slots.set(slot, lease);
    return lease;
  }
}
