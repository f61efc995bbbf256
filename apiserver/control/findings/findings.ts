/** Tells every detector what the clients of one API server do, and serves the findings. */
import { steadyTime } from '../../../base/findings/steady-time';
import type { Clock } from '../../../base/ports/clock';
import {
  booleanQuery,
  failureOf,
  integerQuery,
  rangeQuery,
  type ControlDependencies,
  type ControlRoute,
  type ObservedWrite,
  type RequestContext,
} from '../findings-surface';
import type { DetectorScope } from './detector';
import { DETECTORS } from './detectors';
import { noteDifference } from './differences';
import type { FindingPage } from '../finding-contract';
import { FindingList } from './finding-list';
import { RecentCount } from './recent-count';
import { Reverts } from './reverts';
import { isBusyByDesign, sightingOf } from './sighting';
import { FINALIZER_MS } from './stuck-finalizers';
import { SETTLE_MS, type WorkloadFindings } from './workload-findings';
import { effectOf } from './write-effects';

/** All that a reset discards. */
class Scope implements DetectorScope {
  readonly findings = new FindingList();
  readonly differences = new FindingList();
  readonly changes = new RecentCount();
  readonly reverts = new Reverts();
  readonly detectors = Object.values(DETECTORS).map((Kind) => new Kind());
  hasClients = false;
}

/** Observes clients. It runs no timer, and all its tables are bounded. */
export class Findings {
  readonly #clock: Clock;
  readonly #steadyMs: () => number;
  readonly #dependencies: ControlDependencies;
  readonly #beforeReset = new FindingList();
  readonly #differencesBeforeReset = new FindingList();
  #scope = new Scope();

  constructor(dependencies: ControlDependencies) {
    this.#dependencies = dependencies;
    this.#clock = dependencies.clock;
    this.#steadyMs = steadyTime(dependencies.clock);
  }

  onWrite(context: RequestContext, write: ObservedWrite): void {
    const scope = this.#scope;
    const isOwn = this.#dependencies.loopback.isOwn(context.request);
    if (isOwn && write.resource.resource.resource === 'events')
      noteDifference(write, scope.differences, this.#clock.wallMs());
    if (isBusyByDesign(context)) return;
    scope.hasClients ||= !isOwn;
    const made = { isOwn, sighting: sightingOf(context, this.#clock.wallMs(), write), ...write };
    const seen = Object.assign(made, effectOf(made, scope.reverts));
    for (const each of scope.detectors) each.onWrite?.(seen, scope);
    // What the server does at its start explains nothing.
    if (seen.isChange && scope.hasClients) scope.changes.add(seen.sighting.timeMs);
  }

  onResponse(context: RequestContext, status: number, latencyMs: number): void {
    this.#onExchange(context, status, this.#steadyMs() - latencyMs);
    const { record, request } = context;
    const scope = this.#scope;
    const timeMs = this.#clock.wallMs();
    scope.hasClients = true;
    // A client retries after an injected failure, and repeats its other requests too.
    if (record.isFailureInjected) {
      scope.changes.add(timeMs);
      return;
    }
    const failure = failureOf(context, status);
    const isConflict = status === 409 && !request.query.has('dryRun') && !isBusyByDesign(context);
    const seen = {
      context,
      sighting: () => sightingOf(context, timeMs),
      denial: failure?.failure === 'rbac' ? failure.message : undefined,
      conflict: isConflict ? record.error : undefined,
    };
    for (const each of scope.detectors) each.onResponse?.(seen, scope);
  }

  /** `ended` aborts when the watch ends. */
  onWatch(context: RequestContext, ended: AbortSignal): void {
    if (isBusyByDesign(context)) return;
    const { query } = context.request;
    const sighting = sightingOf(context, this.#clock.wallMs());
    for (const each of this.#scope.detectors) each.onWatchOpened?.(sighting, query, this.#scope);
    const openedMs = this.#steadyMs();
    // A watch outlives resets, and must not keep the detectors of its own time alive.
    const onEnd = (): void => {
      const { error, faults } = context.record;
      if (error?.code === 410) this.#onExchange(context, error.code, openedMs);
      if (faults !== undefined) return;
      const how = error === undefined ? 'was closed' : `failed: ${error.message}`;
      const atEnd = { ...sighting, timeMs: this.#clock.wallMs() };
      for (const each of this.#scope.detectors) each.onWatchEnded?.(atEnd, query, how);
    };
    ended.addEventListener('abort', onEnd, { once: true });
  }

  /** Starts over. What was found stays available with `acrossResets`. */
  reset(): void {
    this.#addCurrent(this.#beforeReset, FINALIZER_MS);
    this.#differencesBeforeReset.include(this.#scope.differences);
    this.#scope = new Scope();
  }

  /** `GET findings`. Without simulated workloads, no Pod runs, so none is judged. */
  route(workloads: WorkloadFindings | undefined): ControlRoute {
    return {
      method: 'GET',
      path: 'findings',
      query: ['acrossResets', 'finalizerMs', 'workloads', 'settleMs', 'deleted'],
      handle: async ({ query, signal }): Promise<FindingPage> => {
        const acrossResets = booleanQuery(query, 'acrossResets');
        const finalizerMs = integerQuery(query, 'finalizerMs') ?? FINALIZER_MS;
        const settleMs = rangeQuery(query, 'settleMs', { min: 0, max: 60_000 }) ?? SETTLE_MS;
        const withWorkloads = booleanQuery(query, 'workloads');
        const withDeleted = booleanQuery(query, 'deleted');
        for (const each of this.#scope.detectors) await each.refresh?.(this.#dependencies.kv);
        const list = new FindingList();
        if (acrossResets) list.include(this.#beforeReset);
        this.#addCurrent(list, finalizerMs);
        const { items, truncated } = list.page();
        if (!withWorkloads) return { items, truncated };
        // Afterwards, or its wait would count against a finalizer.
        const judged =
          (await workloads?.read(settleMs, signal, withDeleted)) ?? new FindingList().page();
        const { items: differences, truncated: more } = this.#differences(acrossResets);
        return {
          items,
          workloads: judged.items,
          ...(differences.length > 0 && { differences }),
          truncated: [...judged.truncated, ...truncated, ...more],
        };
      },
    };
  }

  #onExchange(context: RequestContext, status: number, startMs: number): void {
    const seen = {
      sighting: () => sightingOf(context, this.#clock.wallMs()),
      verb: context.info.verb,
      query: context.request.query,
      status,
      startMs,
      endMs: this.#steadyMs(),
    };
    for (const each of this.#scope.detectors) each.onExchange?.(seen, this.#scope);
  }

  #differences(acrossResets: boolean): FindingPage {
    const list = new FindingList();
    if (acrossResets) list.include(this.#differencesBeforeReset);
    list.include(this.#scope.differences);
    const { items, truncated } = list.page();
    return { items: items.toSorted((a, b) => a.kind.localeCompare(b.kind)), truncated };
  }

  #addCurrent(list: FindingList, finalizerMs: number): void {
    list.include(this.#scope.findings);
    for (const each of this.#scope.detectors)
      each.report?.(list, this.#clock.wallMs(), finalizerMs);
  }
}
