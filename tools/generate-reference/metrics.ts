/** The page of all metrics, from what a running replica and API server declare. */
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { mock } from 'node:test';
import { DynamicMetrics } from '../../apiserver/admission/dynamic/metrics';
import { MetricsRegistry, type MetricOptions } from '../../base/metrics';
import { RealClock, systemRandom } from '../../base/node';
import { nullLogger } from '../../base/ports/logger';
import { startApiServer } from '../../runtime/apiserver/start-apiserver';
import { LOCAL_DEFAULTS } from '../../setup/settings/cluster-options';
import { prepareCluster } from '../../supervisor/start-cluster';
import { startReplica } from '../../runtime/replica/start-replica';
import { code, page, table } from './markdown';

const TYPES = ['counter', 'gauge', 'histogram'] as const;

/** One call of a registry. */
export interface DeclaredMetric extends MetricOptions {
  readonly type: (typeof TYPES)[number];
  /** The stack trace of the call. */
  readonly stack: string;
}

/** The metrics of each kind of process. */
export type DeclaredMetrics = Readonly<Record<'replica' | 'apiServer', readonly DeclaredMetric[]>>;

/** Starts both in this process. A scrape would not show the labels of a metric without samples. */
export async function declaredMetrics(): Promise<DeclaredMetrics> {
  await using stack = new AsyncDisposableStack();
  const dataDir = stack.use(mkdtempDisposableSync(join(tmpdir(), 'keelson-metrics-'))).path;
  const options = { ...LOCAL_DEFAULTS, dataDir, replicas: 1 };
  await (await prepareCluster(options)).close();
  const context = { clock: new RealClock(), random: systemRandom().random, logger: nullLogger };
  const listen = '127.0.0.1:0';
  const replica = await declaredDuring(async () => {
    const own = { dataDir, name: 'replica-1', profile: 'fast', metricsListen: listen } as const;
    const service = await startReplica(own, context);
    stack.defer(() => service.close());
    const schedule = { directory: dataDir, intervalSeconds: 1, keep: 1 };
    service.reportBackups?.({ ...schedule, latest: null, failure: null, failuresTotal: 0 });
    await (await fetch(`http://${service.metrics}/metrics`)).text();
  });
  const apiServer = await declaredDuring(async () => {
    const own = { name: 'api', listen, serviceAccountIssuer: 'https://test', cache: true };
    const service = await startApiServer({ ...options, ...own }, context);
    stack.defer(() => service.close());
    // A server declares these with its first webhook or policy.
    new DynamicMetrics(new MetricsRegistry());
  });
  return { replica, apiServer };
}

async function declaredDuring(run: () => Promise<void>): Promise<readonly DeclaredMetric[]> {
  const spies = TYPES.map((type) => ({ type, spy: mock.method(MetricsRegistry.prototype, type) }));
  try {
    await run();
    return spies.flatMap(({ type, spy }) =>
      spy.mock.calls.map((call) => ({ ...call.arguments[0], type, stack: call.stack.stack ?? '' })),
    );
  } finally {
    mock.reset();
  }
}

/** The text of `metrics.md`. */
export function metricsPage({ replica, apiServer }: DeclaredMetrics): string {
  return page('Metrics', [
    'These are all the metrics at `/metrics`. [Monitoring](../store/monitoring.md) shows how to ' +
      'scrape them. A series with labels appears with its first use. A histogram has series that ' +
      'end in `_bucket`, `_sum` and `_count`.',
    '## Replicas',
    'The metrics `keelson_backup_*` exist only with scheduled backups.',
    tableOf(replica),
    '## API servers',
    tableOf(apiServer),
  ]);
}

function tableOf(metrics: readonly DeclaredMetric[]): string {
  const byName = new Map(metrics.map((metric) => [metric.name, metric]));
  const rows = [...byName.values()]
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .map(({ name, type, labelNames = [], help }) => [
      code(name),
      type,
      labelNames.map(code).join(', '),
      help,
    ]);
  return table(['name', 'type', 'labels', 'meaning'], rows);
}
