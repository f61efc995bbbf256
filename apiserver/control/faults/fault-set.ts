/** The faults installed on one API server, and what they do at the moment they are added. */
import { FAULTS_MAX, TOO_MANY_FAULTS } from '../../../base/faults/installed-fault';
import { hasSchedule, withDefaultTimes } from '../../../base/faults/schedule';
import type { JsonObject } from '../../machinery/object';
import { badRequest, quoted } from '../../machinery/status';
import { translated } from '../../storage';
import type { ControlDependencies } from '../dependencies';
import { parseMatch, type Matcher } from '../match';
import type { TrackedWatch } from '../observation/tracked-watch';
import { controlNotFound } from '../route-table';
import { Fault, type Rule } from './fault';
import { parseFaultSpec, type FaultSpec } from './spec';
import { compactNow } from './store-faults';
import { disturbWatch } from './watch-faults';

const FIRE_ONCE = ['unreachable', 'compact', 'conflict'] as const;

/** Faults in the order in which they were added. */
export class FaultSet {
  readonly #dependencies: ControlDependencies;
  readonly #watches: ReadonlySet<TrackedWatch>;
  #faults: readonly Fault[] = [];
  #lastId = 0;
  #lastAbortedId = 0;

  constructor(dependencies: ControlDependencies, watches: ReadonlySet<TrackedWatch>) {
    this.#dependencies = dependencies;
    this.#watches = watches;
  }

  get all(): readonly Fault[] {
    return this.#faults;
  }

  /** Whether a fault is from before the last {@link abort}. */
  wasAborted(id: string): boolean {
    return Number(id) <= this.#lastAbortedId;
  }

  /** Validates and installs a fault. It has hit the open watches when this resolves. */
  async add(body: JsonObject, signal: AbortSignal): Promise<Fault> {
    const { kv } = this.#dependencies;
    const matcher = await parseMatch(this.#dependencies, body['match'] ?? {}, signal);
    const spec = parseFaultSpec(body, matcher.verbs);
    const revision = spec.action === 'stale-read' ? await translated(kv.currentRevision()) : 0;
    if (this.#faults.length >= FAULTS_MAX) throw badRequest(TOO_MANY_FAULTS);
    const watches = this.#matchingWatches(matcher);
    const id = String(++this.#lastId);
    const fault = new Fault({
      id,
      spec: withDefaultTimes(spec, FIRE_ONCE, watches.length),
      matcher,
      revision,
    });
    this.#faults = [...this.#faults, fault];
    for (const watch of watches) disturbWatch(fault, watch, this.#dependencies.clock);
    const rule = fault.rules[0] as Rule;
    if (spec.action === 'connection-reset' && matcher.verbs?.includes('watch') === true) {
      for (const watch of watches) if (fault.fires(rule)) watch.resetConnection();
    }
    if (firesAtOnce(spec) && fault.fires(rule)) {
      if (spec.action === 'unreachable') this.beginOutage(fault, rule);
      else await compactNow(kv, this.#dependencies.storages);
    }
    return fault;
  }

  /** Throws a 404 for an unknown id. */
  get(id: string): Fault {
    const fault = this.#faults.find((each) => each.id === id);
    if (fault !== undefined) return fault;
    throw controlNotFound(`fault ${quoted(id)} not found: it may have been removed or reset`);
  }

  /** Removes a fault, and lets the requests that it holds or delays proceed. */
  remove(fault: Fault): void {
    this.#faults = this.#faults.filter((each) => each !== fault);
    fault.remove();
  }

  /** Removes all faults, and fails the requests that they hold or delay. */
  abort(): void {
    this.#lastAbortedId = this.#lastId;
    for (const fault of this.#faults) this.remove(fault);
  }

  /** Applies the installed faults to a new watch. */
  onWatchOpened(watch: TrackedWatch): void {
    for (const fault of this.#faults) {
      if (fault.matcher.matches(watch.subject))
        disturbWatch(fault, watch, this.#dependencies.clock);
    }
  }

  /** Starts the outage of an `unreachable` fault. */
  beginOutage(fault: Fault, rule: Rule): void {
    fault.outageEndMs = this.#dependencies.clock.monotonicMs() + (rule.drawMs() ?? 0);
    for (const watch of this.#matchingWatches(fault.matcher)) watch.resetConnection();
  }

  #matchingWatches(matcher: Matcher): readonly TrackedWatch[] {
    return [...this.#watches].filter(({ subject }) => matcher.matches(subject));
  }
}

function firesAtOnce(spec: FaultSpec): boolean {
  if (spec.action === 'unreachable') return !hasSchedule(spec);
  const hasMatch = Object.keys(spec.match ?? {}).length > 0;
  return spec.action === 'compact' && !hasMatch && !hasSchedule(spec);
}
