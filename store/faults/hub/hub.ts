/**
 * Decides on the faults of a whole store, and sees all its clients. There is one for all members,
 * so `times: 1` means once, and a fault outlives a member's restart. It never waits for a member.
 *
 *   client ── member (`member/`) ── messages.ts ── hub ── listeners
 *                                                   └── its own client: changes, compaction, leases
 */
import { Condition } from '../../../base/async/condition';
import type { Clock } from '../../../base/ports/clock';
import type { Logger } from '../../../base/ports/logger';
import type { Revision } from '../../kv';
import type { StoreRequestFilter } from '../contract';
import type { Arrival, HubMessage, MemberPort } from '../messages';
import type { Sighting } from '../sighting';
import { followChanges } from './changes';
import { FaultSet } from './fault-set';
import { MemberSession, type SessionHost } from './member-session';
import { RequestLog } from './request-log';
import { StoreActions, type HubStore } from './store-actions';

/** How long a caller waits for the hub's watch. */
const CATCH_UP_MS = 2000;

/** What a hub needs. */
export interface HubOptions {
  /** Called whenever the hub needs the store, so its connection can be made late. */
  readonly store: () => HubStore;
  readonly clock: Clock;
  readonly logger: Pick<Logger, 'warn'>;
}

type Answer = (...args: never[]) => unknown;

/** The faults, the request log and the sightings of one store. */
export class FaultHub {
  readonly #options: HubOptions;
  readonly #host: SessionHost;
  readonly #closed = new AbortController();
  readonly #listeners = new Set<(sighting: Sighting) => void>();
  readonly #answers = new Map<string, Answer>();
  readonly #progress = new Condition();
  /** The last revision whose changes were published; undefined until they are followed. */
  #seen: Revision | undefined;
  #lastId = 0;

  constructor(options: HubOptions) {
    const { clock, logger, store } = options;
    const actions = new StoreActions(store, (revision) => this.#reach(revision));
    const faults = new FaultSet({ clock, logger, actions, signal: this.#closed.signal });
    const log = new RequestLog();
    this.#options = options;
    this.#host = {
      clock,
      faults,
      actions,
      log,
      onArrival: (arrival) => this.#onArrival(arrival),
      publish: (sighting) => this.#listeners.forEach((listener) => listener(sighting)),
    };
    for (const [name, answer] of Object.entries(faults.calls)) this.answer(name, answer as Answer);
    this.answer('requests', (filter?: StoreRequestFilter) => log.select(filter));
  }

  /** Serves a member, to which `send` delivers in order, and never within the call. */
  join(send: (message: HubMessage) => void): MemberPort {
    return new MemberSession(this.#host, send);
  }

  /** Tells `listener` of each sighting. Changes are followed from the next request on. */
  listen(listener: (sighting: Sighting) => void): void {
    this.#listeners.add(listener);
  }

  /** Offers a further call. Its arguments and its result must be plain data. */
  answer(name: string, answer: Answer): void {
    this.#answers.set(name, answer);
  }

  /** Runs a call of `FaultCalls`, `requests`, or one that {@link answer} has added. */
  async call(name: string, args: readonly unknown[]): Promise<unknown> {
    const answer = this.#answers.get(name);
    if (answer === undefined) throw new Error(`The store's faults have no call "${name}"`);
    return await answer(...(args as never[]));
  }

  /** Records a lease that a client got before the hub could see it. */
  adoptLease(client: string, leaseId: string): void {
    this.#host.actions.adopt(client, leaseId);
  }

  /** Waits, for a bounded time, until the listeners have all changes so far. Needs a quorum. */
  async catchUp(): Promise<void> {
    if (this.#seen !== undefined) await this.#reach(await this.#options.store().currentRevision());
  }

  /** Ends all faults and waits. What is held proceeds. */
  close(): void {
    this.#closed.abort();
    this.#host.faults.clear();
  }

  async #reach(revision: Revision): Promise<void> {
    const timeout = { clock: this.#options.clock, ms: CATCH_UP_MS };
    const hasSeen = (): boolean => (this.#seen ?? Infinity) >= revision;
    await this.#progress.until(hasSeen, this.#closed.signal, timeout);
  }

  /** A store without clients of its own, as under Kubernetes, pays for no watch. */
  #onArrival({ revision }: Arrival): number {
    if (this.#seen === undefined && this.#listeners.size > 0) {
      const onProgress = (seen: Revision): void => {
        this.#seen = seen;
        this.#progress.notify();
      };
      this.#seen = revision;
      const { signal } = this.#closed;
      const publish = (sighting: Sighting): void => this.#host.publish(sighting);
      // It ends with the hub. A bug is an unhandled rejection.
      void followChanges({ ...this.#options, signal, publish, onProgress }, revision);
    }
    return ++this.#lastId;
  }
}
