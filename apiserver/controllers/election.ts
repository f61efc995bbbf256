/**
 * Elects the API server that runs the controllers (K87): the holder of a Lease in kube-system. The
 * leader renews the Lease. The others read it from their cache, and take over once it is released
 * or has not been renewed for its whole duration, measured by their own clock.
 *
 *   candidate ── Lease free or expired ─► leader ── the Lease names another server ─► candidate
 *       ▲                                   │
 *       └──────── Lease released ◄──────────┘ shutdown
 *
 * A lone server needs no fast failover, so a Lease starts with a long duration and is rarely
 * renewed. A candidate announces itself by shortening it, which the leader sees in its cache.
 *
 * A late or failed renewal does not end the leadership: restarting the controllers relists
 * everything, which an overloaded machine can least afford. So two may lead until the slow one
 * reaches the store again. Their updates have preconditions, so one of them gets a conflict. A
 * create with `generateName` has none: both may create a Pod, and the surplus one is deleted again.
 *
 * A full store may reject the Lease (S59), yet only the controllers can finish the deletions that
 * empty it. So a server leads without a write if the Lease is absent, released or from its own last
 * run. Another server's Lease is taken only by a write, and its time restarts once the store
 * accepts writes again, since the holder could not renew it either.
 */
import { childSignal } from '../../base/async/child-signal';
import type { Flow } from '../../base/async/scheduler';
import { delay, type Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import type { Loopback, LoopbackRequest } from '../loopback';
import { isJsonObject } from '../machinery/json';
import type { Json, JsonObject, KubernetesObject } from '../machinery/object';
import { isApiError } from '../machinery/status';
import { formatMicroTime } from '../machinery/time';
import { isQuotaAlarm } from '../registry';

export interface ElectionOptions {
  readonly client: Pick<Loopback, 'send'>;
  readonly flow: Flow;
  readonly clock: Clock;
  readonly logger: Logger;
  /** The server's name. After a restart, it takes over its own earlier Lease immediately. */
  readonly name: string;
  /** Distinguishes runs of the same server. */
  readonly uid: string;
}

const LEASES = '/apis/coordination.k8s.io/v1/namespaces/kube-system/leases';
const LEASE_NAME = 'keelson-controllers';
const DURATION_MS = 4_000;
const RENEW_MS = 1_500;
const LONE_DURATION_MS = 30_000;
const LONE_RENEW_MS = 10_000;
const CANDIDATE_MS = 500;
/** Reads the Lease from the cache. A stale one costs a conflict or a needless takeover at worst. */
const FROM_CACHE = { resourceVersion: '0' };

/** One server's part in the election. */
export class Election {
  readonly #options: ElectionOptions;
  readonly #identity: string;
  /** The Lease as this server wrote it last, or tried to in a full store. */
  #own: KubernetesObject | undefined;
  #renewedMs = 0;
  /** When the current version of another server's Lease was first observed. */
  #seen: { readonly version: string; readonly atMs: number; readonly isFirst: boolean } | undefined;
  /** Whether a full store has rejected an update of the Lease since the last that succeeded. */
  #wasFull = false;

  constructor(options: ElectionOptions) {
    this.#options = options;
    this.#identity = `${options.name}_${options.uid}`;
  }

  /** Runs `lead` during each term in which this server is the leader, until the signal aborts. */
  async run(signal: AbortSignal, lead: (signal: AbortSignal) => Promise<void>): Promise<void> {
    const isStopping = (): boolean => signal.aborted;
    while (!isStopping()) {
      await this.#update(signal);
      if (this.#own !== undefined) await this.#lead(signal, lead);
      else await delay(this.#options.clock, CANDIDATE_MS, signal);
    }
  }

  async #lead(signal: AbortSignal, lead: (signal: AbortSignal) => Promise<void>): Promise<void> {
    const { clock, logger } = this.#options;
    const term = childSignal(signal);
    const leading = lead(term.signal);
    // A failure is rethrown by `await leading` below, and must not count as unhandled until then.
    leading.catch(term.end);
    const isOver = (): boolean => term.signal.aborted;
    while (!isOver() && this.#own !== undefined) {
      await delay(clock, RENEW_MS, term.signal);
      if (!isOver()) await this.#update(signal);
    }
    term.end();
    await leading;
    if (signal.aborted) await this.#giveBack();
    else logger.warn('lost the controller leader election');
  }

  /** Takes or renews the Lease if that is possible now. A failure leaves the role as it is. */
  async #update(signal: AbortSignal): Promise<void> {
    const own = this.#own;
    try {
      this.#own = await (own === undefined ? this.#take(signal) : this.#renew(own, signal));
    } catch (error) {
      const isRace = isApiError(error, 'Conflict') || isApiError(error, 'AlreadyExists');
      if (isRace || isQuotaAlarm(error) || signal.aborted) return;
      const cause = error instanceof Error ? error.message : String(error);
      this.#options.logger.warn('failed to update the controller Lease', { cause });
    }
  }

  /** Undefined if another server has taken over. */
  async #renew(own: KubernetesObject, signal: AbortSignal): Promise<KubernetesObject | undefined> {
    try {
      return (await this.#isRenewalDue(own, signal)) ? await this.#extend(own, signal) : own;
    } catch (error) {
      if (signal.aborted) throw error;
      // Even a conflict proves nothing: an earlier renewal may have timed out and yet been applied.
      const current = await this.#read({}, signal);
      if (current === undefined) return this.#create(signal);
      if (this.#isOwn(current)) return this.#extend(current, signal);
      if (current.metadata.resourceVersion !== own.metadata.resourceVersion) return undefined;
      // A full store has not taken this server's claim yet, nor any other.
      throw error;
    }
  }

  async #isRenewalDue(own: KubernetesObject, signal: AbortSignal): Promise<boolean> {
    const ageMs = this.#options.clock.monotonicMs() - this.#renewedMs;
    if (isContested(own) || ageMs >= LONE_RENEW_MS) return true;
    const cached = await this.#read(FROM_CACHE, signal);
    return cached?.metadata.resourceVersion !== own.metadata.resourceVersion;
  }

  async #extend(lease: KubernetesObject, signal: AbortSignal): Promise<KubernetesObject> {
    const renewed = await this.#put(lease, { ...specOf(lease), renewTime: this.#now() }, signal);
    this.#renewedMs = this.#options.clock.monotonicMs();
    return renewed;
  }

  async #take(signal: AbortSignal): Promise<KubernetesObject | undefined> {
    const lease = await this.#read(FROM_CACHE, signal);
    if (lease === undefined) return this.#create(signal);
    if (this.#isOwn(lease)) return this.#extend(lease, signal);
    const standing = this.#standingOf(lease);
    const { leaseTransitions = 0 } = specOf(lease);
    const spec = this.#newSpec(leaseTransitions + 1);
    if (standing === 'free') return this.#claim({ ...lease, spec }, this.#put(lease, spec, signal));
    const shortened = { ...specOf(lease), leaseDurationSeconds: DURATION_MS / 1000 };
    if (this.#wasFull) await this.#put(lease, { ...shortened, renewTime: this.#now() }, signal);
    else if (standing === 'expired') return this.#put(lease, spec, signal);
    else if (!isContested(lease)) await this.#put(lease, shortened, signal);
    return undefined;
  }

  async #create(signal: AbortSignal): Promise<KubernetesObject> {
    const body = { metadata: { name: LEASE_NAME }, spec: this.#newSpec(0) };
    const options = { method: 'POST', path: LEASES, body, signal };
    return this.#claim(body, this.#send(options));
  }

  /** Returns the written Lease. If the store is full, returns `claim` and makes a renewal due. */
  async #claim(claim: KubernetesObject, write: Promise<Json>): Promise<KubernetesObject> {
    try {
      return (await write) as KubernetesObject;
    } catch (error) {
      if (!isQuotaAlarm(error)) throw error;
      this.#renewedMs = Number.NEGATIVE_INFINITY;
      return claim;
    }
  }

  #newSpec(leaseTransitions: number): LeaseSpec {
    const now = this.#now();
    return {
      holderIdentity: this.#identity,
      leaseDurationSeconds: LONE_DURATION_MS / 1000,
      acquireTime: now,
      renewTime: now,
      leaseTransitions,
    };
  }

  #isOwn(lease: KubernetesObject): boolean {
    return specOf(lease).holderIdentity === this.#identity;
  }

  async #read(
    query: Readonly<Record<string, string>>,
    signal: AbortSignal,
  ): Promise<KubernetesObject | undefined> {
    try {
      const path = `${LEASES}/${LEASE_NAME}`;
      const options = { method: 'GET', path, query, signal };
      return (await this.#send(options)) as KubernetesObject;
    } catch (error) {
      if (isApiError(error, 'NotFound')) return undefined;
      throw error;
    }
  }

  /** A Lease is free if it is released or from this server's last run. It expires by our clock. */
  #standingOf(lease: KubernetesObject): 'free' | 'expired' | 'held' {
    const { holderIdentity: holder = '' } = specOf(lease);
    const { resourceVersion: version = '' } = lease.metadata;
    const nowMs = this.#options.clock.monotonicMs();
    if (this.#seen?.version !== version) {
      this.#seen = { version, atMs: nowMs, isFirst: this.#seen === undefined };
    }
    if (holder === '') return 'free';
    if (this.#seen.isFirst && holder.startsWith(`${this.#options.name}_`)) return 'free';
    const durationMs = isContested(lease) ? DURATION_MS : LONE_DURATION_MS;
    return nowMs - this.#seen.atMs >= durationMs ? 'expired' : 'held';
  }

  async #put(
    lease: KubernetesObject,
    spec: JsonObject,
    signal: AbortSignal,
  ): Promise<KubernetesObject> {
    const path = `${LEASES}/${LEASE_NAME}`;
    const options = { method: 'PUT', path, body: { ...lease, spec }, signal };
    try {
      const written = (await this.#send(options)) as KubernetesObject;
      this.#wasFull = false;
      return written;
    } catch (error) {
      this.#wasFull ||= isQuotaAlarm(error);
      throw error;
    }
  }

  /** Releases the Lease so that the next leader need not wait. On failure, it just expires. */
  async #giveBack(): Promise<void> {
    if (this.#own === undefined) return;
    const { clock } = this.#options;
    const limit = new AbortController();
    const cancel = clock.after(RENEW_MS, () => limit.abort());
    try {
      // A candidate may have shortened it since the last renewal.
      const lease = await this.#read({}, limit.signal);
      if (lease === undefined || !this.#isOwn(lease)) return;
      await this.#put(lease, { ...specOf(lease), holderIdentity: '' }, limit.signal);
    } catch (error) {
      const cause = error instanceof Error ? error.message : String(error);
      this.#options.logger.info('failed to release the controller Lease', { cause });
    } finally {
      cancel();
      this.#own = undefined;
    }
  }

  #send(request: LoopbackRequest): Promise<Json> {
    return this.#options.client.send({ ...request, flow: this.#options.flow });
  }

  #now(): string {
    return formatMicroTime(this.#options.clock.wallMs());
  }
}

/** What the election reads of a Lease; the API server has checked the types. */
interface LeaseSpec extends JsonObject {
  readonly holderIdentity?: string;
  readonly leaseDurationSeconds?: number;
  readonly leaseTransitions?: number;
}

function specOf(lease: KubernetesObject): LeaseSpec {
  return isJsonObject(lease['spec']) ? lease['spec'] : {};
}

function isContested(lease: KubernetesObject): boolean {
  return (specOf(lease).leaseDurationSeconds ?? 0) * 1000 <= DURATION_MS;
}
