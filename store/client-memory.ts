/**
 * The one budget for what a member holds for its clients, over all protocols: partial requests,
 * results being read, and unsent responses and events. Each connection has a share of it.
 *
 * A connection that is over its share gets only small responses. If the budget itself runs out,
 * connections that do not read are closed, so that they cannot keep the memory from the others.
 */
import type { Clock } from '../base/ports/clock';
import type { Logger } from '../base/ports/logger';
import { storeError } from './errors';
import { memoryBudget } from './memory-budget';

/** The limits, as parts of the budget. */
const PARTS = {
  /** A connection that holds this much gets no further large response. */
  share: 1 / 2,
  /** Kept for the connections that hold at most `little`. */
  reserve: 1 / 16,
  little: 1 / 64,
  /** Some responses cannot be rejected. Beyond this, the connection that holds most is closed. */
  ceiling: 3 / 2,
} as const;

/** A message of this size may pass the share. The limit on a connection's requests bounds those. */
export const SMALL_BYTES = 4 * 1024;

/** A connection is stalled if it moves less than this between two checks. */
const PROGRESS_BYTES_MIN = 16 * 1024;
/**
 * How often progress is judged, while more than the reserve is held. It shows only when a write
 * completes, and a write of a megabyte takes this long at 200 kB/s.
 */
export const STALL_CHECK_MS = 5_000;
/** A check that is later than this judges no one: the member itself has sent nothing meanwhile. */
const LATE_CHECK_MS = 250;
/** Closing a connection that holds less would gain nothing. */
const STALLED_BYTES_MIN = 64 * 1024;

const NO_ROOM = 'Request rejected: the buffers for clients are full, from too many requests';

/** The size of a {@link ClientMemory}, and how it finds and reports stalled connections. */
export interface ClientMemoryOptions {
  readonly bytesMax?: number | undefined;
  /** Without it, no connection counts as stalled. */
  readonly clock?: Clock;
  readonly logger?: Pick<Logger, 'warn'>;
}

/** The connection that a share belongs to. */
export interface ShareOwner {
  readonly address: string;
  /** Ends the connection at once. Never called from within a call of the share. */
  readonly close: () => void;
}

/** What one connection holds. After `close`, it counts nothing and has no room. */
export interface MemoryShare {
  /** Whether the connection should buffer as little as it can. */
  readonly isFull: boolean;
  /**
   * Whether `bytes` more fit, if need be by closing stalled connections. `ownBytes` are already held
   * for the same response, which may outgrow the share.
   */
  makeRoom(bytes: number, ownBytes?: number): boolean;
  /** Counts bytes, or throws `STORE_OVERLOADED` if {@link makeRoom} finds no room. */
  take(bytes: number, ownBytes?: number): void;
  /** Counts bytes unconditionally. A negative number releases them. */
  hold(bytes: number): void;
  /** Like {@link hold}, for bytes that wait for the client. Their release shows that it reads. */
  queue(bytes: number): void;
  /** Shows that the client reads, although the rest of the response still holds these bytes. */
  sent(bytes: number): void;
  close(): void;
}

interface Account {
  readonly owner: ShareOwner;
  bytes: number;
  queuedBytes: number;
  /** What it held at the last check, and what it has moved since. */
  checkedBytes: number;
  movedBytes: number;
  isClosed: boolean;
}

/** The budget of one member. */
export class ClientMemory {
  readonly #options: ClientMemoryOptions;
  readonly #bytesMax: number;
  readonly #accounts = new Set<Account>();
  /** As of the last check, the largest first. */
  #stalled: Account[] = [];
  #bytes = 0;
  #cancelCheck: (() => void) | undefined;

  constructor(options: ClientMemoryOptions = {}) {
    this.#options = options;
    this.#bytesMax = options.bytesMax ?? memoryBudget().clientBytes;
  }

  /** What all connections hold. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Starts counting for a connection, which must close the share when it ends. */
  open(owner: ShareOwner): MemoryShare {
    const counts = { bytes: 0, queuedBytes: 0, checkedBytes: 0, movedBytes: 0 };
    const account: Account = { owner, ...counts, isClosed: false };
    this.#accounts.add(account);
    const hasShareLeft = (ownBytes: number): boolean =>
      account.bytes - ownBytes < this.#bytesMax * PARTS.share;
    const makeRoom = (bytes: number, ownBytes = 0): boolean =>
      (bytes + ownBytes <= SMALL_BYTES || hasShareLeft(ownBytes)) && this.#makeRoom(account, bytes);
    const hold = (bytes: number): void => {
      // An upload or a long read goes on. More requests are no progress while responses are unread.
      if (bytes > 0 && account.queuedBytes === 0) account.movedBytes += bytes;
      this.#count(account, bytes);
    };
    return {
      get isFull() {
        return !hasShareLeft(0) || !makeRoom(1);
      },
      makeRoom,
      hold,
      take: (bytes, ownBytes) => {
        if (makeRoom(bytes, ownBytes)) hold(bytes);
        else throw storeError('STORE_OVERLOADED', NO_ROOM);
      },
      queue: (bytes) => {
        account.queuedBytes += bytes;
        if (bytes < 0) account.movedBytes -= bytes;
        this.#count(account, bytes);
      },
      sent: (bytes) => (account.movedBytes += bytes),
      close: () => this.#close(account),
    };
  }

  #makeRoom(account: Account, bytes: number): boolean {
    const bytesMax = this.#bytesMax;
    if (account.isClosed) return false;
    const holdsLittle = account.bytes + bytes <= bytesMax * PARTS.little;
    const allowedBytes = (holdsLittle ? bytesMax : bytesMax * (1 - PARTS.reserve)) - bytes;
    if (this.#bytes <= allowedBytes) return true;
    const others = this.#stalled.filter((each) => each !== account && isStalled(each));
    const stalledBytes = others.reduce((sum, each) => sum + each.bytes, 0);
    if (this.#bytes - stalledBytes > allowedBytes) return false;
    for (const each of others) if (this.#bytes > allowedBytes) this.#evict(each);
    return true;
  }

  #count(account: Account, bytes: number): void {
    if (account.isClosed) return;
    account.bytes += bytes;
    this.#bytes += bytes;
    if (bytes <= 0) return;
    while (this.#bytes > this.#bytesMax * PARTS.ceiling) {
      this.#evict(this.#accounts.values().reduce((a, b) => (b.bytes > a.bytes ? b : a)));
    }
    this.#checkLater();
  }

  get #isNearlyEmpty(): boolean {
    return this.#bytes <= this.#bytesMax * PARTS.reserve;
  }

  #checkLater(): void {
    if (this.#cancelCheck !== undefined || this.#isNearlyEmpty) return;
    for (const account of this.#accounts) {
      account.checkedBytes = account.bytes;
      account.movedBytes = 0;
    }
    const { clock } = this.#options;
    const lateMs = (clock?.monotonicMs() ?? 0) + STALL_CHECK_MS + LATE_CHECK_MS;
    this.#cancelCheck =
      clock?.after(STALL_CHECK_MS, () => this.#check(clock.monotonicMs() > lateMs)) ?? nothing;
  }

  #check(isLate: boolean): void {
    this.#cancelCheck = undefined;
    const stalled = isLate || this.#isNearlyEmpty ? [] : [...this.#accounts].filter(isStalled);
    this.#stalled = stalled.sort((a, b) => b.bytes - a.bytes);
    this.#checkLater();
  }

  #evict(account: Account): void {
    const { owner, bytes } = account;
    this.#options.logger?.warn('closed a connection whose unread responses left no room', {
      remoteAddress: owner.address,
      bytes,
    });
    this.#close(account);
    // The caller may be in the middle of delivering events, which closing would cancel.
    void Promise.resolve().then(owner.close);
  }

  #close(account: Account): void {
    this.#count(account, -account.bytes);
    account.isClosed = true;
    this.#accounts.delete(account);
    if (!this.#isNearlyEmpty) return;
    this.#cancelCheck?.();
    this.#cancelCheck = undefined;
    this.#stalled = [];
  }
}

function isStalled({ bytes, checkedBytes, movedBytes }: Account): boolean {
  return Math.min(bytes, checkedBytes) >= STALLED_BYTES_MIN && movedBytes < PROGRESS_BYTES_MIN;
}

function nothing(): void {
  return undefined;
}
