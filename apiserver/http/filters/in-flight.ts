/**
 * The stage that limits concurrent requests, separately for reads and writes, each with a fair
 * queue (K71). It exempts long-running requests, which would hold their seats indefinitely;
 * `system:masters`, so that administrators can repair an overloaded cluster; and probes, whose
 * failure would get a busy server restarted.
 */
import type { Clock } from '../../../base/ports/clock';
import type { Gauge } from '../../../base/metrics';
import { WELL_KNOWN } from '../../auth';
import type { ApiServerLimits } from '../../limits';
import type { ApiResponse } from '../../machinery/api-handler';
import type { SlowCalls } from '../../webhook';
import { FairSeats } from './fair-seats';
import { flowLabels, flowMetrics, type FlowMetrics } from './flow-metrics';
import { isProbe } from '../endpoints/health';
import type { ApiMetrics } from './metrics';
import type { Handler, RequestContext } from '../request-context';
import { isLongRunning } from '../request-info';
import { textResponse } from '../encoding/respond';

const KINDS = ['readOnly', 'mutating'] as const;

/** Read-only verbs, and the read-only methods of non-resource paths. */
const READS = new Set(['get', 'list', 'watch', 'head', 'options']);

/** Dependencies of the flow control stage. */
export interface InFlightParts {
  readonly clock: Clock;
  readonly limits: ApiServerLimits;
  readonly metrics: ApiMetrics;
  readonly slowCalls?: SlowCalls;
}

/** The requests in flight of one API server. */
export class InFlight {
  readonly #clock: Clock;
  readonly #metrics: FlowMetrics;
  readonly #slowCalls: SlowCalls | undefined;
  readonly #seats: Readonly<Record<(typeof KINDS)[number], FairSeats>>;

  constructor({ clock, limits, metrics, slowCalls }: InFlightParts) {
    this.#clock = clock;
    this.#slowCalls = slowCalls;
    this.#metrics = flowMetrics(metrics.registry);
    const queues = {
      clock,
      waitingPerFlowMax: limits.requestsQueuedPerUserMax,
      waitingMax: limits.requestsQueuedMax,
      waitMsMax: limits.requestQueueWaitMsMax,
    };
    this.#seats = {
      readOnly: new FairSeats({ ...queues, seatsMax: limits.readRequestsInFlightMax }),
      mutating: new FairSeats({ ...queues, seatsMax: limits.writeRequestsInFlightMax }),
    };
    this.#metrics.limits.set(['readOnly'], limits.readRequestsInFlightMax);
    this.#metrics.limits.set(['mutating'], limits.writeRequestsInFlightMax);
    const show = (gauge: Gauge, labels: typeof flowLabels, what: 'taken' | 'waiting'): void =>
      gauge.onExpose(() => {
        for (const kind of KINDS) gauge.set(labels(kind), this.#seats[kind][what]);
      });
    show(metrics.inFlight, (kind) => [kind], 'taken');
    show(metrics.inQueue, (kind) => [kind], 'waiting');
    show(this.#metrics.executing, flowLabels, 'taken');
    show(this.#metrics.waiting, flowLabels, 'waiting');
  }

  /**
   * Runs `next` once a seat is free. Responds with 429 if the queue is full or the wait times out.
   */
  serve(context: RequestContext, next: Handler): Promise<ApiResponse> {
    return isExempt(context) ? next(context) : this.#serveSeated(context, next);
  }

  async #serveSeated(context: RequestContext, next: Handler): Promise<ApiResponse> {
    const { info, user, signal } = context;
    const kind = READS.has(info.verb) ? 'readOnly' : 'mutating';
    const startMs = this.#clock.monotonicMs();
    const taken = this.#seats[kind].take(user.name, signal);
    const seating = taken instanceof Promise ? await taken : taken;
    const seatedMs = this.#clock.monotonicMs();
    const labels = flowLabels(kind);
    const isSeated = seating.kind === 'seated';
    this.#metrics.waits.observe([...labels, String(isSeated)], (seatedMs - startMs) / 1000);
    if (seating.kind === 'refused') {
      this.#metrics.refusals.increment([...labels, seating.reason]);
      const text = 'Too many requests, please try again later.';
      return textResponse(429, text, { 'retry-after': '1' });
    }
    this.#metrics.dispatched.increment(labels);
    let isHeld = true;
    const release = (): void => {
      if (isHeld) seating.release();
      isHeld = false;
    };
    const forget = this.#slowCalls?.hold(signal, release);
    try {
      return await next(context);
    } finally {
      this.#metrics.executions.observe(labels, (this.#clock.monotonicMs() - seatedMs) / 1000);
      forget?.();
      release();
    }
  }
}

function isExempt({ info, user }: RequestContext): boolean {
  return isLongRunning(info) || isProbe(info.path) || user.groups.includes(WELL_KNOWN.mastersGroup);
}
