/** Shows the state of the supervisor's backups: in a replica's metrics, and on its port. */
import { MetricsRegistry } from '../../base/metrics';
import type { WebHandler } from '../../base/node';
import { BACKUP_STATUS_PATH, type BackupStatus } from '../../backup/schedule/status';

type Row = readonly [name: string, help: string, read: (status: BackupStatus) => number];

const GAUGES: readonly Row[] = [
  [
    'keelson_backup_last_success_timestamp_seconds',
    'When the newest verified backup was started; 0 if there is none.',
    ({ latest }) => (latest === null ? 0 : Date.parse(latest.time) / 1000),
  ],
  [
    'keelson_backup_last_size_bytes',
    'Size of the newest verified backup.',
    ({ latest }) => latest?.bytes ?? 0,
  ],
  [
    'keelson_backup_is_failing',
    '1 if the last backup attempt failed.',
    ({ failure }) => Number(failure !== null),
  ],
  [
    'keelson_backup_interval_seconds',
    'Configured time between backups.',
    ({ intervalSeconds }) => intervalSeconds,
  ],
];

/** What a replica last heard from its supervisor. Without scheduled backups it shows nothing. */
export class BackupReport {
  readonly #isMetricsOnly: boolean;
  #status: BackupStatus | undefined;

  /** The route has no login, so `isMetricsOnly` keeps paths and errors off etcd's client ports. */
  constructor({ isMetricsOnly = false } = {}) {
    this.#isMetricsOnly = isMetricsOnly;
  }

  readonly update = (status: BackupStatus): void => {
    this.#status = status;
  };

  /** Adds the backup metrics to a scrape. */
  extendScrape(scrape: () => Promise<string>): () => Promise<string> {
    return async () => (await scrape()) + this.#metrics();
  }

  /** Adds the status route to the store's port. */
  extendWeb(web: WebHandler): WebHandler {
    return {
      onHttp2: web.onHttp2?.bind(web),
      onRequest: (request, response) => {
        if (request.method !== 'GET' || request.url !== BACKUP_STATUS_PATH) {
          web.onRequest(request, response);
          return;
        }
        response.writeHead(200, { 'content-type': 'application/json' });
        response.end(JSON.stringify(this.#isMetricsOnly ? null : (this.#status ?? null)));
      },
    };
  }

  #metrics(): string {
    const status = this.#status;
    if (status === undefined) return '';
    const registry = new MetricsRegistry();
    for (const [name, help, read] of GAUGES) registry.gauge({ name, help }).set([], read(status));
    const help = 'Failed backup attempts since the supervisor started.';
    registry.counter({ name: 'keelson_backup_failures_total', help }).set([], status.failuresTotal);
    return registry.expose();
  }
}
