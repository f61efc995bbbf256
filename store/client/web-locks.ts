/**
 * The Web Locks API on the store. As with `lock.ts`, each request has a lease of its own. A
 * client's requests join their queues one after another, because the API promises the order of the
 * calls.
 */
import {
  BOOLEAN,
  checkArgument,
  checkFields,
  FUNCTION,
  oneOf,
  SIGNAL,
  type Rule,
} from '../../base/arguments/check-fields';
import { abortable } from '../../base/async/abortable';
import { prepareRejections } from '../../base/async/rejections';
import type { KeyValue } from '../kv';
import {
  blockersOf,
  enqueueWebLock,
  snapshotOf,
  Waiters,
  WEB_LOCKS_RANGE,
  type WebLockMode,
  type WebLockSnapshot,
} from '../lock';
import type { RenewedLease } from './lease';
import {
  awaitGrant,
  findLoss,
  onLockLease,
  ownershipOf,
  watchClaim,
  type Claim,
  type LockHost,
  type LockOptions,
  type Ownership,
} from './lock';
import { INTEGER } from './options';
import { iterateRange } from './pages';
import { retryUntilAborted } from './retry';

/** Options of a request for a Web Lock. */
export interface WebLockOptions extends LockOptions {
  /** `exclusive` by default. */
  readonly mode?: WebLockMode;
  /** Passes null to the callback, instead of waiting, if the lock cannot be granted at once. */
  readonly ifAvailable?: boolean;
  /** Not supported: true rejects with a `NotSupportedError`. */
  readonly steal?: boolean;
}

/** A Web Lock that is held. Unlike the browser's, it can be lost. */
export interface WebLock extends Pick<Ownership, 'signal' | 'fence' | 'fencingRevision'> {
  readonly name: string;
  readonly mode: WebLockMode;
}

/** The interface of `navigator.locks`. */
export interface WebLocks {
  /**
   * Holds the lock until `callback` settles, and settles like it once the lock is released. If the
   * lock was lost or its signal aborted before the callback returned, it rejects with the reason.
   */
  request<T>(name: string, callback: (lock: WebLock) => T): Promise<Awaited<T>>;
  request<T>(
    name: string,
    options: WebLockOptions & { readonly ifAvailable?: false },
    callback: (lock: WebLock) => T,
  ): Promise<Awaited<T>>;
  request<T>(
    name: string,
    options: WebLockOptions,
    callback: (lock: WebLock | null) => T,
  ): Promise<Awaited<T>>;
  /** The held and the pending locks of all clients, including this client's earlier requests. */
  query(): Promise<WebLockSnapshot>;
}

type Callback = (lock: WebLock | null) => unknown;

interface Request extends WebLockOptions {
  readonly name: string;
  readonly mode: WebLockMode;
  readonly ifAvailable: boolean;
}

const CALLER = 'locks.request';
const NAME: Rule = { expected: 'a string', accepts: (value) => typeof value === 'string' };
const RULES: Record<keyof WebLockOptions, Rule> = {
  mode: oneOf('exclusive', 'shared'),
  ifAvailable: BOOLEAN,
  steal: BOOLEAN,
  signal: SIGNAL,
  ttlSeconds: INTEGER,
};

/** Implements {@link WebLocks}. */
export function webLocksOf(host: LockHost): WebLocks {
  // The queue of a Web Lock includes its nested keys.
  const requests = new WebLockRequests({ ...host, waiters: new Waiters(host.kv) });
  const locks: WebLocks = {
    request: async (name: unknown, ...rest: unknown[]) => {
      const [options = {}, callback] = rest.length < 2 ? [{}, rest[0]] : rest;
      checkArgument(CALLER, 'callback', callback, FUNCTION);
      return requests.run(toRequest(name, options as WebLockOptions), callback as Callback);
    },
    query: () => requests.query(),
  };
  prepareRejections(locks, ['request', 'query'], () => host.clock);
  return locks;
}

function toRequest(given: unknown, givenOptions: WebLockOptions): Request {
  checkArgument(CALLER, 'name', given, NAME);
  const options = checkFields(CALLER, givenOptions, RULES);
  const name = given as string;
  const { mode = 'exclusive', ifAvailable = false, steal = false, signal } = options;
  if (name.startsWith('-')) throw unsupported('a name that starts with "-" is reserved');
  if (steal) throw unsupported('"steal" is not supported; the lock of a crashed holder expires');
  if (ifAvailable && signal) throw unsupported('"signal" cannot be combined with "ifAvailable"');
  return { ...options, name, mode, ifAvailable };
}

function unsupported(why: string): Error {
  return new DOMException(`${CALLER}: ${why}`, 'NotSupportedError');
}

class WebLockRequests {
  readonly #host: LockHost;
  /** Resolves when all requests so far have joined their queues, or failed. */
  #joined = Promise.resolve();
  /** The id of its first lease, which no other client has. */
  #clientId: string | undefined;

  constructor(host: LockHost) {
    this.#host = host;
  }

  async run(request: Request, callback: Callback): Promise<unknown> {
    const claim = await this.#acquire(request);
    if (claim === undefined) return callback(null);
    await using ownership = ownershipOf(claim);
    const { signal, fence, fencingRevision } = ownership;
    const { name, mode } = request;
    try {
      const lock = { name, mode, signal, fence, fencingRevision };
      const held = { findLoss: () => findLoss(this.#host, claim) };
      return await this.#host.leases.hold(claim.lease, held, async () => {
        const result = await callback(lock);
        signal.throwIfAborted();
        return result;
      });
    } finally {
      // A request that was made while the lock was held must find it held.
      await this.#joined;
    }
  }

  async query(): Promise<WebLockSnapshot> {
    await this.#joined;
    const keyValues: KeyValue[] = [];
    for await (const each of iterateRange(this.#host.kv, WEB_LOCKS_RANGE, {})) keyValues.push(each);
    return snapshotOf(keyValues);
  }

  async #acquire(request: Request): Promise<Claim | undefined> {
    const earlier = this.#joined;
    const { promise: own, resolve: admitNext }: PromiseWithResolvers<void> =
      Promise.withResolvers();
    this.#joined = earlier.then(() => own);
    const { lease, claim } = await onLockLease(this.#host, request, async (lease) => {
      await abortable(earlier, lease.signal);
      return { lease, claim: await this.#join(request, lease, admitNext) };
    }).finally(admitNext);
    if (claim === undefined) await lease[Symbol.asyncDispose]();
    return claim;
  }

  async #join(
    request: Request,
    lease: RenewedLease,
    onJoined: () => void,
  ): Promise<Claim | undefined> {
    const host = this.#host;
    const { leaseId, signal } = lease;
    const wanted = { ...request, leaseId, clientId: (this.#clientId ??= leaseId) };
    const joined = await retryUntilAborted(host.clock, signal, () =>
      enqueueWebLock(host.kv, wanted),
    );
    onJoined();
    if (joined === undefined) return undefined;
    const claim = { entry: joined.entry, lease };
    watchClaim(host, claim);
    if (joined.isGranted) return claim;
    const blockers = blockersOf(request.name, request.mode);
    return retryUntilAborted(host.clock, signal, () => awaitGrant(host, blockers, claim));
  }
}
