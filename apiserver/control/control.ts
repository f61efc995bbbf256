/** Owns the state behind `/keelson/v1/` and connects it to one API server's request pipeline. */
import type { Authorizer } from '../auth';
import {
  isControlPath,
  type Handler,
  type Interceptor,
  type NonResourceEndpoint,
  type OpenContext,
  type RequestContext,
  type WatchTap,
} from '../http';
import type { ApiResponse } from '../machinery/api-handler';
import type { ControlDependencies } from './dependencies';
import { FaultSet } from './faults/fault-set';
import { FaultedRequest } from './faults/request-faults';
import { faultRoutes } from './faults/routes';
import type { Findings, WorkloadJudge } from './findings';
import { ClusterMonitor, type MemberSource } from './inspection/cluster-monitor';
import { inspectionRoutes } from './inspection/routes';
import { WriteAuthors } from './inspection/write-authors';
import { WriteStats } from './inspection/write-stats';
import { WRITE_VERBS } from './match';
import { followRoute } from './observation/follow';
import { PermissionUsage } from './observation/permission-usage';
import { RequestLog } from './observation/request-log';
import { resolveRoute } from './observation/resolve';
import { rbacRoute, requestsRoute, undecodableRoute, watchesRoute } from './observation/routes';
import { TrackedWatch } from './observation/tracked-watch';
import type { ControlRoute } from './route';
import { RouteTable } from './route-table';

const findings = (): typeof import('./findings') =>
  // eslint-disable-next-line @typescript-eslint/no-require-imports -- the bundler follows `require`
  require('./findings') as typeof import('./findings');

export interface ControlParts extends ControlDependencies {
  /** Removes all faults, fails the requests they hold, and clears the request log and findings. */
  readonly resetControl: () => void;
}

/** Selects the optional routes. */
export interface ControlOptions {
  /** Enables fault injection and the other routes for tests; false by default. */
  readonly faults?: boolean | undefined;
  /** Absent if the store runs in this process. */
  readonly members?: MemberSource;
  /** @internal The server sets it, if it has simulated workloads. */
  readonly workloads?: WorkloadJudge;
  readonly routes?: (parts: ControlParts) => readonly ControlRoute[];
  /** Called with the signal of each write, before it is queued and its body is read. */
  readonly onWrite?: (signal: AbortSignal) => void;
}

/** The control routes of one API server, and their state. */
export class Control implements Interceptor {
  readonly #dependencies: ControlDependencies;
  readonly #routes: ControlRoute[];
  readonly #stopping = new AbortController();
  readonly #log: RequestLog;
  /** The controllers' requests, logged apart so that a rollout does not evict those of clients. */
  readonly #controllerLog: RequestLog;
  readonly #writes: WriteStats;
  readonly #authors: WriteAuthors;
  readonly #watches = new Set<TrackedWatch>();
  readonly #faults: FaultSet;
  readonly #usage: PermissionUsage | undefined;
  readonly #findings: Findings | undefined;
  readonly #onWrite: ControlOptions['onWrite'];
  readonly #allowsFaults: boolean;
  #lastWatchId = 0;

  constructor(dependencies: ControlDependencies, options: ControlOptions = {}) {
    this.#dependencies = dependencies;
    this.#onWrite = options.onWrite;
    this.#allowsFaults = options.faults === true;
    this.#log = new RequestLog(dependencies.clock);
    this.#controllerLog = new RequestLog(dependencies.clock);
    this.#faults = new FaultSet(dependencies, this.#watches);
    this.#writes = new WriteStats(dependencies.clock);
    this.#authors = new WriteAuthors(dependencies.clock);
    const cluster = new ClusterMonitor(dependencies.clock, this.#writes, options.members);
    const workloads =
      options.workloads && new (findings().WorkloadFindings)(dependencies, options.workloads);
    this.#routes = [
      requestsRoute({ clients: this.#log, controllers: this.#controllerLog }, dependencies),
      watchesRoute(this.#watches, dependencies),
      followRoute(dependencies, workloads),
      resolveRoute(dependencies),
      undecodableRoute(dependencies),
      ...inspectionRoutes({ ...dependencies, authors: this.#authors }, cluster),
      ...(options.routes?.({ ...dependencies, resetControl: () => this.#reset() }) ?? []),
    ];
    if (options.faults !== true) return;
    this.#usage = new PermissionUsage();
    this.#routes.push(...faultRoutes(this.#faults, dependencies.clock), rbacRoute(this.#usage));
    this.#findings = new (findings().Findings)(dependencies);
    this.#routes.push(this.#findings.route(workloads));
  }

  /** The router's entry for `/keelson/v1/`. */
  endpoint(authorizer: Authorizer): NonResourceEndpoint {
    const table = new RouteTable(this.#routes, authorizer, this.#stopping.signal);
    return (context) => table.serve(context);
  }

  /** Wraps an authorizer so that its decisions count towards a user's minimal roles. */
  observed(authorizer: Authorizer, caller: 'request' | 'admission'): Authorizer {
    return this.#usage?.observe(authorizer, caller) ?? authorizer;
  }

  intercept(context: OpenContext, next: Handler): Promise<ApiResponse> {
    if (WRITE_VERBS.some((verb) => verb === context.info.verb)) this.#beginWrite(context);
    const isWatch = context.info.verb === 'watch';
    const hasFaults = this.#faults.all.length > 0;
    if ((!isWatch && !hasFaults) || this.#isExempt(context)) return next(context);
    // Tracking the informers' watches is worth its cost only where a fault can hit them.
    if (!this.#allowsFaults && this.#isController(context)) return next(context);
    if (isWatch) context.tapWatch = this.#watchTap(context);
    if (!hasFaults) return next(context);
    return new FaultedRequest(this.#dependencies, this.#faults, context).serve(next);
  }

  onResponse(context: RequestContext, status: number, latencyMs: number): void {
    this.#writes.add(context, status, latencyMs);
    if (this.#isExempt(context)) return;
    // A request that a reset has released belongs to the log that the reset cleared.
    if (context.record.faults?.some((id) => this.#faults.wasAborted(id)) === true) return;
    this.#logOf(context).add(context, status, latencyMs);
    if (!this.#isController(context)) this.#findings?.onResponse(context, status, latencyMs);
  }

  /** Ends everything that would delay a shutdown. */
  close(): void {
    this.#stopping.abort();
    this.#faults.abort();
  }

  #reset(): void {
    this.#faults.abort();
    this.#log.clear();
    this.#controllerLog.clear();
    this.#usage?.reset();
    this.#findings?.reset();
  }

  #beginWrite(context: OpenContext): void {
    this.#onWrite?.(context.signal);
    context.observeWrite = (write) => {
      this.#authors.add(context, write);
      this.#findings?.onWrite(context, write);
    };
  }

  #isExempt({ request, info, user }: RequestContext): boolean {
    if (info.kind === 'nonResource' && isControlPath(info.path)) return true;
    const { loopback } = this.#dependencies;
    return loopback.isOwn(request) && !loopback.isController(user, request);
  }

  #isController({ request, user }: RequestContext): boolean {
    return this.#dependencies.loopback.isController(user, request);
  }

  #logOf(context: RequestContext): RequestLog {
    return this.#isController(context) ? this.#controllerLog : this.#log;
  }

  #watchTap(context: RequestContext): WatchTap {
    return (events, end) => {
      if (end.signal.aborted) return events;
      const { clock } = this.#dependencies;
      const id = ++this.#lastWatchId;
      const watch = new TrackedWatch({
        id,
        context,
        events,
        end,
        clock,
        log: this.#logOf(context),
      });
      this.#watches.add(watch);
      end.signal.addEventListener('abort', () => this.#watches.delete(watch), { once: true });
      if (!this.#isController(context)) this.#findings?.onWatch(context, end.signal);
      this.#faults.onWatchOpened(watch);
      return watch;
    };
  }
}
