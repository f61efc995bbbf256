/**
 * Shared leases for expiring objects (K80). Up to a thousand objects written within 5 % of their
 * TTL (at most a minute) of each other share one lease. An Event thus lives slightly longer than
 * its TTL, never shorter, and a flood of Events needs few leases.
 */
import type { Clock } from '../../base/ports/clock';
import type { Kv } from '../../store/index';

export interface ObjectLeaseLimits {
  readonly objectsPerLeaseMax: number;
  readonly shareFraction: number;
  readonly shareSecondsMax: number;
}

const DEFAULT_LIMITS: ObjectLeaseLimits = {
  objectsPerLeaseMax: 1_000,
  shareFraction: 0.05,
  shareSecondsMax: 60,
};

interface SharedLease {
  readonly leaseId: Promise<string>;
  /** When sharing began, in wall time, which follows a cluster clock that is advanced or reset. */
  readonly sharedFromMs: number;
  readonly sharedUntilMs: number;
  objects: number;
}

/** Hands out leases; one for all resources of an API server. */
export class ObjectLeases {
  readonly #kv: Kv;
  readonly #clock: Clock;
  readonly #limits: ObjectLeaseLimits;
  /** The lease that new objects attach to, by TTL. There are few TTLs: all Events have the same. */
  readonly #leases = new Map<number, SharedLease>();

  constructor(options: {
    readonly kv: Kv;
    readonly clock: Clock;
    readonly limits?: Partial<ObjectLeaseLimits>;
  }) {
    this.#kv = options.kv;
    this.#clock = options.clock;
    this.#limits = { ...DEFAULT_LIMITS, ...options.limits };
  }

  /** A lease that lasts at least `ttlSeconds` from now. */
  async leaseFor(ttlSeconds: number): Promise<string> {
    const now = this.#clock.wallMs();
    const open = this.#leases.get(ttlSeconds);
    const isUsable =
      open !== undefined &&
      now >= open.sharedFromMs &&
      now < open.sharedUntilMs &&
      open.objects < this.#limits.objectsPerLeaseMax;
    const lease = isUsable ? open : this.#grant(ttlSeconds, now);
    lease.objects += 1;
    try {
      return await lease.leaseId;
    } catch (error) {
      if (this.#leases.get(ttlSeconds) === lease) this.#leases.delete(ttlSeconds);
      throw error;
    }
  }

  /** Forgets a lease that the store no longer knows. */
  forget(ttlSeconds: number): void {
    this.#leases.delete(ttlSeconds);
  }

  #grant(ttlSeconds: number, now: number): SharedLease {
    for (const [ttl, lease] of this.#leases) {
      if (now >= lease.sharedUntilMs) this.#leases.delete(ttl);
    }
    const { shareFraction, shareSecondsMax } = this.#limits;
    const shareSeconds = Math.min(Math.ceil(ttlSeconds * shareFraction), shareSecondsMax);
    const lease: SharedLease = {
      leaseId: this.#kv.grantLease(ttlSeconds + shareSeconds).then(({ leaseId }) => leaseId),
      sharedFromMs: now,
      sharedUntilMs: now + shareSeconds * 1000,
      objects: 0,
    };
    this.#leases.set(ttlSeconds, lease);
    return lease;
  }
}
