/** Flow control metrics, under Kubernetes' names (K65, K71). */
import type { Gauge, MetricOptions } from '../../../base/metrics';
import type { ApiMetrics } from '../filters/metrics';
import type { LevelLimits } from './seats';

const PREFIX = 'apiserver_flowcontrol_';
const SECONDS = [0, 0.005, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10, 15, 30];

/** The value of the label `request_kind`. */
export type RequestKind = 'readOnly' | 'mutating';

/** Requests that wait, for a seat or for their turn, and requests that execute. */
export interface Counts {
  waiting: number;
  executing: number;
}

/** The counts and series of one FlowSchema. Requests change the counts directly. */
export interface SchemaMeter extends Counts {
  readonly labels: readonly [level: string, schema: string];
  /** Records the start of a request's execution. */
  dispatched(waitedMs: number): void;
  executed(ms: number, isWatch: boolean): void;
  rejected(reason: string, waitedMs: number): void;
}

/** The flow control metrics of one API server. */
export class FlowMetrics {
  /** The requests that count against a limit, by kind. Requests change the counts directly. */
  readonly kinds: Readonly<Record<RequestKind, Counts>> = {
    readOnly: { waiting: 0, executing: 0 },
    mutating: { waiting: 0, executing: 0 },
  };
  readonly #registry: ApiMetrics['registry'];
  readonly #instruments: ReturnType<typeof instrumentsOf>;
  readonly #meters = new Map<string, SchemaMeter>();

  /** `levels` gives each level with its current limit. */
  constructor(metrics: ApiMetrics, levels: () => readonly (readonly [LevelLimits, number])[]) {
    const { registry } = metrics;
    this.#registry = registry;
    this.#instruments = instrumentsOf(registry);
    const byKind = (gauge: Gauge, count: keyof Counts): void =>
      gauge.onExpose(() => {
        for (const [kind, counts] of Object.entries(this.kinds)) gauge.set([kind], counts[count]);
      });
    const bySchema = (name: string, help: string, count: keyof Counts): void =>
      registry.gauge(described(name, help)).onExpose((gauge) => {
        for (const meter of this.#meters.values()) gauge.set(meter.labels, meter[count]);
      });
    const byLevel = (name: string, help: string, field?: keyof LevelLimits): void =>
      registry
        .gauge({ name: `${PREFIX}${name}_limit_seats`, help, labelNames: ['priority_level'] })
        .onExpose((gauge) => {
          for (const [level, current] of levels())
            gauge.set([level.name], field === undefined ? current : Number(level[field]));
        });
    byKind(metrics.inFlight, 'executing');
    byKind(metrics.inQueue, 'waiting');
    bySchema('current_inqueue_requests', 'Requests that wait for a seat or turn.', 'waiting');
    bySchema('current_executing_requests', 'Requests executing.', 'executing');
    bySchema('current_executing_seats', 'Seats of the requests executing.', 'executing');
    byLevel('nominal', 'Seats of a priority level by its shares.', 'nominalSeats');
    byLevel('lower', 'Seats that a priority level does not lend.', 'reservedSeats');
    byLevel('upper', 'Seats of a priority level with all that it may borrow.', 'seatsMax');
    byLevel('current', 'Seats that a priority level could hold now.');
  }

  /** The meter of a schema, whose series are exposed from now on. */
  meter(level: string, schema: string): SchemaMeter {
    const key = `${level}/${schema}`;
    return this.#meters.getOrInsertComputed(key, () => this.#newMeter([level, schema]));
  }

  #newMeter(labels: SchemaMeter['labels']): SchemaMeter {
    const { waits, executions, dispatched, rejected } = this.#instruments;
    const starts = dispatched.series(labels);
    const served = waits.series([...labels, 'true']);
    const durations = executions.series([...labels, 'regular']);
    return {
      labels,
      waiting: 0,
      executing: 0,
      dispatched: (waitedMs) => {
        starts.increment();
        served.observe(waitedMs / 1000);
      },
      executed: (ms, isWatch) => {
        if (isWatch) executions.observe([...labels, 'watch'], ms / 1000);
        else durations.observe(ms / 1000);
      },
      rejected: (reason, waitedMs) => {
        rejected.increment([...labels, reason]);
        waits.observe([...labels, 'false'], waitedMs / 1000);
      },
    };
  }

  /** Removes the series of deleted objects. Those of a level alone have no schema. */
  retain(exists: (level: string, schema: string | undefined) => boolean): void {
    for (const [key, { labels }] of this.#meters) if (!exists(...labels)) this.#meters.delete(key);
    this.#registry.removeSeries(
      (name, { labels: { priority_level: level = '', flow_schema: schema } }) =>
        name.startsWith(PREFIX) && !exists(level, schema),
    );
  }
}

function described(name: string, help: string, ...more: string[]): MetricOptions {
  return { name: PREFIX + name, help, labelNames: ['priority_level', 'flow_schema', ...more] };
}

function instrumentsOf(registry: ApiMetrics['registry']) {
  const histogram = (name: string, help: string, label: string) =>
    registry.histogram({ ...described(name, help, label), buckets: SECONDS });
  return {
    waits: histogram('request_wait_duration_seconds', 'Time in the queue.', 'execute'),
    executions: histogram('request_execution_seconds', 'Time after the queue.', 'type'),
    dispatched: registry.counter(described('dispatched_requests_total', 'Requests dispatched.')),
    rejected: registry.counter(
      described('rejected_requests_total', 'Requests rejected, by reason.', 'reason'),
    ),
  };
}
