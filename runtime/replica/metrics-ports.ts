/** A member's ports for health and metrics. During a slow start they open before its replica. */
import type { FaultLogger } from '../../base/http/contain-faults';
import type { WebPages } from '../../base/pages/pages';
import { startHttpListener, type ConnectionLimit, type HttpListener } from '../../base/node';
import type { MemberNetwork, StartListener } from './member-network';
import { startingPage } from './slow-start';

/** Where the pages are served. */
export interface MetricsPortsOptions {
  /** An address beside those of `ports`, without TLS. */
  readonly plain: string | undefined;
  readonly ports: MemberNetwork;
  /** Opens the port of a machine's bundle. */
  readonly ofMachine?: ((start: StartListener) => Promise<void>) | undefined;
  readonly connections: ConnectionLimit;
  readonly logger?: FaultLogger;
}

/** The listeners of one member. */
export class MetricsPorts {
  /** What the ports show. */
  pages: WebPages = (path, query) => Promise.resolve(startingPage(path, query));
  readonly #options: MetricsPortsOptions;
  readonly #listeners: HttpListener[] = [];
  #listening: Promise<string | undefined> | undefined;

  constructor(options: MetricsPortsOptions) {
    this.#options = options;
  }

  /** Opens the ports, unless they are open. Resolves with the first address. */
  listen(): Promise<string | undefined> {
    const listen = (): Promise<string | undefined> => this.#listen();
    return (this.#listening =
      this.#listening?.catch(() => this.#closeAll().then(listen)) ?? listen());
  }

  /** May be called twice. */
  async close(): Promise<void> {
    await Promise.allSettled([this.#listening]);
    await this.#closeAll();
  }

  async #closeAll(): Promise<void> {
    for (const listener of this.#listeners.splice(0)) await listener.close();
  }

  async #listen(): Promise<string | undefined> {
    const { plain, ports, connections: limit, logger } = this.#options;
    const pages: WebPages = (...request) => this.pages(...request);
    const start: StartListener = async (address, tls, origins) => {
      const listener = await startHttpListener(address, pages, { tls, limit, origins, logger });
      this.#listeners.push(listener);
      return listener;
    };
    const own = plain === undefined ? undefined : await start(plain);
    const [first] = (await ports.serveMetrics?.(start)) ?? [];
    await this.#options.ofMachine?.(start);
    return own?.address ?? first;
  }
}

/** Throws if the ports cannot be opened, and leaves them closed. */
export async function tryMetricsPorts(options: MetricsPortsOptions): Promise<void> {
  const ports = new MetricsPorts(options);
  await ports.listen().finally(() => ports.close());
}
