/** The faults installed on one store, and what they do at the moment they are added. */
import type { FaultCalls } from '../../../base/faults/handle';
import {
  FAULTS_MAX,
  TOO_MANY_FAULTS,
  type FaultProblem,
} from '../../../base/faults/installed-fault';
import { hasSchedule, withDefaultTimes } from '../../../base/faults/schedule';
import type { Clock } from '../../../base/ports/clock';
import type { Logger } from '../../../base/ports/logger';
import { isStoreError } from '../../errors';
import type { StoreFaultSpec, StoreFaultStatus } from '../contract';
import { Fault } from './fault';
import type { OpenWatch } from './open-watch';
import { parseSpec } from './spec';
import type { StoreActions } from './store-actions';

const FIRE_ONCE = ['compact', 'expire-lease'] as const;

/** What faults need of their hub. */
export interface FaultSetOptions {
  readonly clock: Clock;
  readonly logger: Pick<Logger, 'warn'>;
  readonly actions: StoreActions;
  /** Aborts when the hub closes. */
  readonly signal: AbortSignal;
}

/** Faults in the order in which they were added. */
export class FaultSet {
  /** The open watches of all members. */
  readonly watches = new Set<OpenWatch>();
  readonly #options: FaultSetOptions;
  #faults: readonly Fault[] = [];
  #lastId = 0;

  /** What the handles call. */
  readonly calls: FaultCalls<StoreFaultSpec, StoreFaultStatus> = {
    add: (spec) => this.#add(spec),
    list: () => Promise.resolve(this.#faults.map((fault) => fault.status())),
    clear: () => Promise.resolve(this.clear()),
    status: (id) => Promise.try(() => this.#get(id).status()),
    wait: async (id, goal) => {
      const fault = this.#get(id);
      const problem = await fault.reach(goal, this.#options.clock, this.#options.signal);
      return problem === undefined ? fault.status() : reject(problem);
    },
    release: (id, request) =>
      Promise.try(() => {
        const released = this.#get(id).release(request);
        return typeof released === 'number' ? released : reject(released);
      }),
    remove: (id) => Promise.try(() => this.#remove(this.#get(id))),
  };

  constructor(options: FaultSetOptions) {
    this.#options = options;
  }

  get all(): readonly Fault[] {
    return this.#faults;
  }

  /** Removes all faults, and returns their final counts. */
  clear(): StoreFaultStatus[] {
    return this.#faults.map((fault) => this.#remove(fault));
  }

  /** Applies the installed faults to a new watch. Their first orders leave within this call. */
  onWatchOpened(watch: OpenWatch): void {
    this.watches.add(watch);
    // Not awaited: it ends with the watch or the fault.
    for (const fault of this.#faults) void this.tolerate(fault, this.#disturb(fault, watch));
  }

  /** For an action that no caller awaits. It fails if the cluster has no quorum. */
  async tolerate(fault: Fault, action: Promise<unknown> | undefined): Promise<void> {
    await action?.catch((error: unknown) => {
      if (!isStoreError(error)) throw error;
      if (this.#options.signal.aborted) return;
      const fields = { fault: fault.id, action: fault.spec.action, error: error.message };
      this.#options.logger.warn('a store fault could not act', fields);
    });
  }

  async #add(given: StoreFaultSpec): Promise<StoreFaultStatus> {
    const { spec, matcher } = parseSpec(given);
    if (this.#faults.length >= FAULTS_MAX) throw new RangeError(TOO_MANY_FAULTS);
    const watches = [...this.watches].filter(({ request }) => matcher.matches(request.subject));
    const limited = withDefaultTimes(spec, FIRE_ONCE, watches.length);
    const fault = new Fault(`s${++this.#lastId}`, limited, matcher);
    this.#faults = [...this.#faults, fault];
    try {
      await Promise.all(watches.map((watch) => this.#disturb(fault, watch)));
      if (!hasSchedule(spec) && matcher.operations === undefined) await this.#actAtOnce(fault);
    } catch (error) {
      this.#remove(fault);
      throw error;
    }
    return fault.status();
  }

  async #actAtOnce(fault: Fault): Promise<void> {
    const { spec, matcher, rule } = fault;
    const { actions } = this.#options;
    if (spec.action === 'expire-lease' && fault.fires(rule)) {
      await actions.expireLeases(matcher.clients, matcher.ranges);
    }
    const hasMatch = (matcher.clients ?? matcher.ranges) !== undefined;
    if (spec.action === 'compact' && !hasMatch && fault.fires(rule)) await actions.compact();
  }

  async #disturb(fault: Fault, watch: OpenWatch): Promise<void> {
    if (!fault.firesOn(watch.request, 'watch')) return;
    const { rest } = await watch.disturb(fault, this.#options.actions);
    // Not awaited: it ends with the watch or the fault.
    void this.tolerate(fault, rest);
  }

  #get(id: string): Fault {
    const fault = this.#faults.find((each) => each.id === id);
    if (fault !== undefined) return fault;
    throw new Error(`store fault ${JSON.stringify(id)} not found: it may have been removed`);
  }

  #remove(fault: Fault): StoreFaultStatus {
    this.#faults = this.#faults.filter((each) => each !== fault);
    fault.remove();
    return fault.status();
  }
}

function reject({ kind, message }: FaultProblem): never {
  throw kind === 'invalid' ? new TypeError(message) : new Error(message);
}
