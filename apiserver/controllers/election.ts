/**
 * Which of several API servers runs the controllers (K87): the one whose name stands in a Lease of
 * kube-system. It renews the Lease; the others read it from their cache and take over when it was
 * given back, or not renewed for its whole duration by their own clock.
 *
 *   candidate ── Lease free or run out ─► leader ── renewal fails for too long ─► candidate
 *       ▲                                   │
 *       └──────── Lease given back ◄────────┘ shutdown
 *
 * For a moment two may lead, if one of them is slow. That does no harm: every write of a controller
 * says which state it was decided from.
 */
import { childSignal } from '../../base/async/child-signal';
import { delay, type Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import type { Loopback } from '../loopback';
import { isJsonObject } from '../machinery/json';
import type { JsonObject, KubernetesObject } from '../machinery/object';
import { isApiError } from '../machinery/status';
import { formatMicroTime } from '../machinery/time';

/** What an election is made of. */
export interface ElectionOptions {
  readonly client: Loopback;
  readonly clock: Clock;
  readonly logger: Logger;
  /** The server's name. One that starts again takes over at once from what it was before. */
  readonly name: string;
  /** Tells one life of the server from the next. */
  readonly uid: string;
}

const LEASES = '/apis/coordination.k8s.io/v1/namespaces/kube-system/leases';
const LEASE_NAME = 'keelson-controllers';
const DURATION_MS = 4_000;
const RENEW_MS = 1_500;
const CANDIDATE_MS = 500;
/** A leader that could not renew stops before others may take over. */
const LEAD_MS_MAX = 3_500;

/** One server's part in the election. */
export class Election {
  readonly #options: ElectionOptions;
  readonly #identity: string;
  /** The Lease as this server wrote it last. */
  #own: KubernetesObject | undefined;
  /** When the Lease of another was first seen as it is. */
  #seen: { readonly resourceVersion: string; readonly atMs: number } | undefined;

  constructor(options: ElectionOptions) {
    this.#options = options;
    this.#identity = `${options.name}_${options.uid}`;
  }

  /** Runs `lead` for as long as this server is the leader, each time it is; until the abort. */
  async run(signal: AbortSignal, lead: (signal: AbortSignal) => Promise<void>): Promise<void> {
    const isStopping = (): boolean => signal.aborted;
    while (!isStopping()) {
      if (await this.#holds(signal)) await this.#lead(signal, lead);
      else await delay(this.#options.clock, CANDIDATE_MS, signal);
    }
  }

  async #lead(signal: AbortSignal, lead: (signal: AbortSignal) => Promise<void>): Promise<void> {
    const { clock, logger } = this.#options;
    const term = childSignal(signal);
    const leading = lead(term.signal);
    // Who awaits `leading` below gets its failure; until then it must not count as unhandled.
    leading.catch(term.end);
    const isOver = (): boolean => term.signal.aborted;
    let renewedMs = clock.monotonicMs();
    while (!isOver() && clock.monotonicMs() - renewedMs < LEAD_MS_MAX) {
      await delay(clock, RENEW_MS, term.signal);
      if (isOver()) break;
      const askedMs = clock.monotonicMs();
      if (await this.#holds(signal)) renewedMs = askedMs;
      else if (this.#own === undefined) break;
    }
    term.end();
    await leading;
    if (signal.aborted) await this.#giveBack();
    else logger.warn('lost the controller leader election');
  }

  /** Takes or renews the Lease if that is possible now. */
  async #holds(signal: AbortSignal): Promise<boolean> {
    try {
      this.#own = await (this.#own === undefined ? this.#take(signal) : this.#renew(signal));
      return this.#own !== undefined;
    } catch (error) {
      // Somebody else has written it: whoever that was leads.
      if (isApiError(error, 'Conflict') || isApiError(error, 'AlreadyExists')) {
        this.#own = undefined;
      } else if (!signal.aborted) {
        const cause = error instanceof Error ? error.message : String(error);
        this.#options.logger.warn('failed to update the controller Lease', { cause });
      }
      return false;
    }
  }

  #renew(signal: AbortSignal): Promise<KubernetesObject> {
    const lease = this.#own ?? { metadata: {} };
    return this.#put(lease, { ...specOf(lease), renewTime: this.#now() }, signal);
  }

  async #take(signal: AbortSignal): Promise<KubernetesObject | undefined> {
    const lease = await this.#read(signal);
    const now = this.#now();
    const spec = {
      holderIdentity: this.#identity,
      leaseDurationSeconds: DURATION_MS / 1000,
      acquireTime: now,
      renewTime: now,
    };
    if (lease === undefined) {
      const body = { metadata: { name: LEASE_NAME }, spec: { ...spec, leaseTransitions: 0 } };
      const options = { method: 'POST', path: LEASES, body, signal };
      return (await this.#options.client.send(options)) as KubernetesObject;
    }
    if (!this.#isFree(lease)) return undefined;
    const { leaseTransitions = 0 } = specOf(lease);
    return this.#put(lease, { ...spec, leaseTransitions: leaseTransitions + 1 }, signal);
  }

  /** From the cache: a stale one costs a conflict at worst. */
  async #read(signal: AbortSignal): Promise<KubernetesObject | undefined> {
    try {
      const path = `${LEASES}/${LEASE_NAME}`;
      const query = { resourceVersion: '0' };
      const options = { method: 'GET', path, query, signal };
      return (await this.#options.client.send(options)) as KubernetesObject;
    } catch (error) {
      if (isApiError(error, 'NotFound')) return undefined;
      throw error;
    }
  }

  /** Given back, run out by this server's clock, or held by what this server was before. */
  #isFree(lease: KubernetesObject): boolean {
    const { holderIdentity: holder = '' } = specOf(lease);
    const { resourceVersion = '' } = lease.metadata;
    const nowMs = this.#options.clock.monotonicMs();
    const isFirstLook = this.#seen === undefined;
    if (this.#seen?.resourceVersion !== resourceVersion) {
      this.#seen = { resourceVersion, atMs: nowMs };
    }
    if (holder === '') return true;
    if (isFirstLook && holder.startsWith(`${this.#options.name}_`)) return true;
    return nowMs - this.#seen.atMs >= DURATION_MS;
  }

  async #put(
    lease: KubernetesObject,
    spec: JsonObject,
    signal: AbortSignal,
  ): Promise<KubernetesObject> {
    const path = `${LEASES}/${LEASE_NAME}`;
    const options = { method: 'PUT', path, body: { ...lease, spec }, signal };
    return (await this.#options.client.send(options)) as KubernetesObject;
  }

  /** The next leader need not wait. If it fails, the Lease runs out by itself. */
  async #giveBack(): Promise<void> {
    if (this.#own === undefined) return;
    const { clock } = this.#options;
    const limit = new AbortController();
    const cancel = clock.after(RENEW_MS, () => limit.abort());
    try {
      await this.#put(this.#own, { ...specOf(this.#own), holderIdentity: '' }, limit.signal);
    } catch (error) {
      const cause = error instanceof Error ? error.message : String(error);
      this.#options.logger.info('failed to release the controller Lease', { cause });
    } finally {
      cancel();
      this.#own = undefined;
    }
  }

  #now(): string {
    return formatMicroTime(this.#options.clock.wallMs());
  }
}

/** What the election reads of a Lease; the API server has checked the types. */
interface LeaseSpec extends JsonObject {
  readonly holderIdentity?: string;
  readonly leaseTransitions?: number;
}

function specOf(lease: KubernetesObject): LeaseSpec {
  return isJsonObject(lease['spec']) ? lease['spec'] : {};
}
