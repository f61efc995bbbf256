/**
 * The stage of API Priority and Fairness (K71).
 *
 *   classify → a seat of its level → a seat for reads or writes, if limited → its turn → execute
 *
 * The queue that matters is the event loop's, so the level and the flow decide whose turn is next,
 * for exempt requests too. A request keeps its seat while it waits for its turn. A flood therefore
 * fills its seats and then its queue, however cheap each request is.
 *
 * Under overload, renewals of Leases go first. A request waits while it can still finish in time,
 * up to its queue's limit, and one whose deadline has passed is dropped at its next turn.
 *
 * Some requests take no seat, and so are never rejected: long-running ones, which would hold it
 * indefinitely (T30), and probes, whose failure would get a busy server restarted. A watch with
 * initial events is a list too, so it holds a seat until it has sent those.
 */
import type { Eventual } from '../../../base/async/eventual';
import type { Flow, Scheduler } from '../../../base/async/scheduler';
import type { ApiServerLimits } from '../../limits';
import type { ApiResponse } from '../../machinery/api-handler';
import { hasInitialEvents } from '../../machinery/list-options';
import type { SlowCalls } from '../../webhook';
import { textResponse } from '../encoding/respond';
import { isProbe } from '../endpoints/health';
import { targetLabels } from '../filters/request-labels';
import type { ApiMetrics } from '../filters/metrics';
import type { Handler, KeptSeat, OpenContext, RequestContext } from '../request-context';
import { isLongRunning } from '../request-info';
import { requestedTimeoutMs } from '../requested-timeout';
import { Classifier, type ClassifierParts } from './classifier';
import { fixedLevel, type FlowConfiguration, type FlowSchema } from './configuration';
import { FlowMetrics, type Counts, type RequestKind, type SchemaMeter } from './flow-metrics';
import { Seats, type LevelLimits, type Seating } from './seats';
import { WatchFlow } from './watch-flow';

/** Read-only verbs, and the read-only methods of non-resource paths. */
const READS = new Set(['get', 'list', 'head', 'options']);
const COLLECTION_VERBS = new Set(['list', 'deletecollection']);

/** A caller who sets one of these gets the separate limits of reads and writes too. */
const KIND_LIMITS: readonly (keyof ApiServerLimits)[] = [
  'readRequestsInFlightMax',
  'writeRequestsInFlightMax',
  'requestsQueuedPerUserMax',
  'requestsQueuedMax',
  'requestQueueWaitMsMax',
];

/**
 * The reads of a level that may wait beyond its default queues. The thread serves as many cached
 * reads in a few seconds. Writes get no such room, because each holds a body.
 */
const EXCESS_READS_MAX = 20_000;

/**
 * The time that a queued request keeps for executing: `share` of its timeout, at most `msMax`. It
 * waits for a seat until only that is left, since a rejection costs half a write, and is retried.
 */
const FINISH = { msMax: 1_500, share: 0.3 } as const;

const NO_SEAT: Seating = { kind: 'seated', release: () => undefined };

export interface FlowControlParts extends ClassifierParts {
  readonly scheduler: Scheduler;
  readonly metrics: ApiMetrics;
  readonly slowCalls: SlowCalls;
  readonly isKnown: (info: RequestContext['info']) => boolean;
  /** If false, stored objects have no effect, and priority levels no limits. */
  readonly hasPriorityAndFairness: boolean;
  /** If true, only limits that were given, and levels that were created or changed, apply. */
  readonly withoutDefaultLimits: boolean;
  readonly givenLimits: Partial<ApiServerLimits>;
}

/** A classified request. */
interface Ticket {
  readonly context: OpenContext;
  readonly schema: FlowSchema;
  readonly flowName: string;
  /** Undefined for a watch, which the limits of reads and writes do not count. */
  readonly kind: RequestKind | undefined;
  readonly isLimited: boolean;
}

export class FlowControl {
  readonly #parts: FlowControlParts;
  readonly #classifier: Classifier;
  readonly #metrics: FlowMetrics;
  readonly #levelSeats: Seats;
  readonly #kindSeats: Seats;
  /** Empty if reads and writes have no limits of their own. */
  readonly #kindLevels: readonly LevelLimits[];
  /** The meters of the current configuration's schemas that have had a request. */
  readonly #meters = new Map<FlowSchema, SchemaMeter>();

  constructor(parts: FlowControlParts) {
    this.#parts = parts;
    this.#levelSeats = new Seats(parts.clock);
    this.#kindSeats = new Seats(parts.clock);
    this.#kindLevels = kindLevelsOf(parts);
    this.#kindSeats.configure(this.#kindLevels);
    this.#classifier = new Classifier({ ...parts, limits: levelLimitsOf(parts) }, (configuration) =>
      this.#configure(configuration),
    );
    if (parts.hasPriorityAndFairness) this.#classifier.follow();
    this.#metrics = new FlowMetrics(parts.metrics, () =>
      this.#classifier.configuration.levels.map(
        (level) => [level, this.#levelSeats.limitOf(level.name)] as const,
      ),
    );
  }

  /** Runs `next` in the request's turn, or responds with 429. */
  serve(context: OpenContext, next: Handler): Promise<ApiResponse> {
    const { info, request } = context;
    const schema = this.#classifier.classify(context);
    const flowName = `${schema.name}/${distinguisherOf(schema, context)}`;
    const isWatch = info.verb === 'watch';
    const isListing = isWatch ? hasInitialEvents(request.query) : COLLECTION_VERBS.has(info.verb);
    context.flow = request.flow ?? this.#flowOf(schema, flowName, isWatch, isListing);
    if (isLongRunning(info) && !isWatch) {
      return context.flow.turn(context.signal)?.then(() => next(context)) ?? next(context);
    }
    context.flowHeaders = schema.headers;
    const isLimited = !schema.level.isExempt && (isListing || !isWatch) && !isProbe(info.path);
    const kind = isWatch ? undefined : READS.has(info.verb) ? 'readOnly' : 'mutating';
    return this.#serve({ context, schema, flowName, kind, isLimited }, next);
  }

  async #serve(ticket: Ticket, next: Handler): Promise<ApiResponse> {
    const { clock, slowCalls } = this.#parts;
    const { context, schema, flowName, kind, isLimited } = ticket;
    const meter = this.#meterOf(schema);
    const ofKind = isLimited && kind !== undefined ? this.#metrics.kinds[kind] : undefined;
    const count = (state: keyof Counts, change: number): void => {
      meter[state] += change;
      if (ofKind !== undefined) ofKind[state] += change;
    };
    const arrivedMs = clock.monotonicMs();
    let startedMs: number | undefined;
    count('waiting', 1);
    const taken = isLimited ? this.#take(ticket) : NO_SEAT;
    const seating = taken instanceof Promise ? await taken : taken;
    if (seating.kind === 'rejected') {
      count('waiting', -1);
      meter.rejected(seating.reason, clock.monotonicMs() - arrivedMs);
      return this.#rejection(context, seating.retryAfterSeconds);
    }
    // The seats of an administrator's level limit its calls of webhooks too.
    const release = kind === undefined ? () => leave() : seating.release;
    const forWebhook = schema.level.isDefault ? release : seating.releaseShared;
    const forget =
      isLimited && forWebhook ? slowCalls.hold(context.signal, flowName, forWebhook) : undefined;
    const seat = { isKept: false, isLeft: false };
    const leave = (): void => {
      if (seat.isLeft) return;
      seat.isLeft = true;
      count(startedMs === undefined ? 'waiting' : 'executing', -1);
      if (startedMs !== undefined) {
        const ms = clock.monotonicMs() - startedMs;
        meter.executed(ms, context.info.verb === 'watch');
      }
      forget?.();
      seating.release();
    };
    context.keepSeat = () => {
      seat.isKept = isLimited;
      return this.#keep(ticket, leave);
    };
    try {
      const turn = context.flow.turn(context.signal);
      if (turn !== undefined) await turn;
      startedMs = turn === undefined && seating === taken ? arrivedMs : clock.monotonicMs();
      count('waiting', -1);
      count('executing', 1);
      meter.dispatched(startedMs - arrivedMs);
      return await next(context);
    } finally {
      if (!seat.isKept) leave();
    }
  }

  #keep({ context, isLimited }: Ticket, leave: () => void): KeptSeat {
    const { clock, limits, slowCalls } = this.#parts;
    const { flow, signal } = context;
    // A client that reads slowly must not hold its seat for longer than other requests can.
    const cancel = isLimited ? clock.after(limits.requestTimeoutMs, leave) : undefined;
    return {
      beginCall: (webhook) => slowCalls.begin(webhook, signal),
      leave: () => {
        if (flow instanceof WatchFlow) flow.endInitialEvents();
        cancel?.();
        leave();
      },
    };
  }

  #rejection(context: RequestContext, retryAfterSeconds: number): ApiResponse {
    const { metrics, isKnown } = this.#parts;
    metrics.terminations.increment([...targetLabels(context, isKnown(context.info)), '429']);
    const headers = { 'retry-after': String(retryAfterSeconds) };
    return textResponse(429, 'Too many requests, please try again later.', headers);
  }

  /** A client's lists, watch events and other requests take turns, so none delays the others. */
  #flowOf({ level }: FlowSchema, flowName: string, isWatch: boolean, isListing: boolean): Flow {
    const { scheduler } = this.#parts;
    if (!isWatch && !isListing) return scheduler.flow(level.share, flowName);
    const flowOf = (prefix: string): Flow =>
      scheduler.flow(level.collectionShare, `${prefix}/${flowName}`);
    if (!isListing) return flowOf('%events');
    return isWatch ? new WatchFlow(flowOf('%lists'), flowOf('%events')) : flowOf('%lists');
  }

  #take({ context, schema: { level }, flowName, kind }: Ticket): Eventual<Seating> {
    const { clock, hasPriorityAndFairness, withoutDefaultLimits, givenLimits } = this.#parts;
    const { signal, user } = context;
    const hasLimit = hasPriorityAndFairness && !(withoutDefaultLimits && level.isDefault);
    const givenLength = givenLimits.requestsQueuedPerUserMax ?? givenLimits.requestsQueuedMax;
    const excessMax = kind !== 'mutating' && givenLength === undefined ? EXCESS_READS_MAX : 0;
    const timeoutMs = (kind === undefined ? undefined : requestedTimeoutMs(context)) ?? Infinity;
    const waitMsMax = timeoutMs - Math.min(FINISH.share * timeoutMs, FINISH.msMax);
    const ofLevel = hasLimit
      ? this.#levelSeats.take(level.name, flowName, signal, {
          waitMsMax,
          excessMax: level.isDefault ? excessMax : 0,
        })
      : NO_SEAT;
    if (kind === undefined || this.#kindLevels.length === 0) return ofLevel;
    const endMs = clock.monotonicMs() + waitMsMax;
    return both(ofLevel, () => {
      const patience = { waitMsMax: endMs - clock.monotonicMs(), excessMax };
      return this.#kindSeats.take(kind, user.name, signal, patience);
    });
  }

  #meterOf(schema: FlowSchema): SchemaMeter {
    let meter = this.#meters.get(schema);
    if (meter === undefined) {
      meter = this.#metrics.meter(schema.level.name, schema.name);
      this.#meters.set(schema, meter);
    }
    return meter;
  }

  #configure({ levels, schemas }: FlowConfiguration): void {
    this.#levelSeats.configure(levels);
    this.#meters.clear();
    const names = new Set([
      ...levels.map(({ name }) => `${name}/`),
      ...schemas.map(({ name, level }) => `${level.name}/${name}`),
    ]);
    this.#metrics.retain((level, schema = '') => names.has(`${level}/${schema}`));
  }
}

/**
 * A default level has one queue for reads and writes, and only part of the seats. Its queues are
 * longer, so that it accepts every burst that the separate limits of reads and writes accept.
 */
function levelLimitsOf({ limits, givenLimits }: FlowControlParts): ApiServerLimits {
  const { requestsQueuedPerUserMax = 900, requestsQueuedMax = 6_400 } = givenLimits;
  return { ...limits, requestsQueuedPerUserMax, requestsQueuedMax };
}

function kindLevelsOf(parts: FlowControlParts): readonly LevelLimits[] {
  const { limits, givenLimits, hasPriorityAndFairness, withoutDefaultLimits } = parts;
  const isGiven = KIND_LIMITS.some((name) => givenLimits[name] !== undefined);
  if (!isGiven && (hasPriorityAndFairness || withoutDefaultLimits)) return [];
  return [
    fixedLevel('readOnly', limits.readRequestsInFlightMax, limits),
    fixedLevel('mutating', limits.writeRequestsInFlightMax, limits),
  ];
}

function distinguisherOf({ distinguisher }: FlowSchema, { user, info }: RequestContext): string {
  if (distinguisher === 'ByUser') return user.name;
  return distinguisher === 'ByNamespace' && info.kind === 'resource' ? info.namespace : '';
}

/** Takes a second seat once the first is held. If that fails, the first is released. */
async function both(taken: Eventual<Seating>, take: () => Eventual<Seating>): Promise<Seating> {
  const first = await taken;
  if (first.kind === 'rejected') return first;
  const second = await take();
  if (second.kind === 'rejected') {
    first.release();
    return second;
  }
  const release = (): void => {
    second.release();
    first.release();
  };
  return { kind: 'seated', release, releaseShared: second.release };
}
