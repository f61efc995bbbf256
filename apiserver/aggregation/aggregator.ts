/** Routes requests to aggregated API servers, and publishes what they serve. */
import {
  textResponse,
  type DiscoveryEndpoint,
  type Handler,
  type OpenapiEndpoint,
  type Registration,
} from '../http';
import { serviceUnavailable } from '../machinery/status';
import { apiServiceName, SIMULATED_REASON, type ResourceDefinition } from '../registry';
import { availableCondition, registrationOf } from './api-service';
import { BackendClient, type BackendClientOptions } from './backend-client';
import { ApiServiceMonitor, type MonitoredService, type MonitorOptions } from './monitor';
import { BackendProxy, type BackendProxyOptions } from './proxy';

interface AggregatorOptions extends BackendClientOptions, BackendProxyOptions, MonitorOptions {
  /** The built-in resources. Their group versions are never proxied. */
  readonly definitions: readonly ResourceDefinition[];
  readonly discovery: DiscoveryEndpoint;
  readonly openapi: OpenapiEndpoint;
}

const PROXIED_PATH = /^(?:\/openapi\/v3)?\/apis\/([^/]+)\/([^/.]+)(?:\/|$)/;

/** The aggregation layer of one API server. */
export class Aggregator {
  readonly #options: AggregatorOptions;
  readonly #builtin: ReadonlySet<string>;
  readonly #monitor: ApiServiceMonitor;
  readonly #proxy: BackendProxy;
  #isListed = false;
  #hasBackends = false;

  constructor(options: AggregatorOptions) {
    const client = new BackendClient(options);
    this.#options = options;
    this.#builtin = new Set(options.definitions.map(apiServiceName));
    this.#proxy = new BackendProxy(client, options);
    this.#monitor = new ApiServiceMonitor(options, {
      client,
      builtin: this.#builtin,
      onChange: () => this.#publish(),
    });
  }

  /** Runs until the signal aborts. */
  run(signal: AbortSignal): Promise<void> {
    return this.#monitor.run(signal, () => (this.#isListed = true));
  }

  /** Returns a handler that proxies what an APIService claims and passes the rest to `local`. */
  before(local: Handler): Handler {
    return (context) => {
      if (this.#isListed && !this.#hasBackends) return local(context);
      if (this.#options.loopback.isLocal(context.request)) return local(context);
      const [, group, version = ''] = PROXIED_PATH.exec(context.info.path) ?? [];
      if (group === undefined) return local(context);
      const name = apiServiceName({ group, version });
      const entry = this.#monitor.services.get(name);
      if (entry?.backend === undefined) {
        // While starting, a 404 would tell a controller that an aggregated object is gone.
        if (this.#isListed || this.#builtin.has(name)) return local(context);
      } else if (availableCondition(entry.object)['status'] === 'True') {
        return this.#proxy.serve(entry.backend, context);
      }
      const why = entry?.result?.availability.message ?? 'it has not been checked yet';
      context.record.error = serviceUnavailable(`APIService ${name} is unavailable: ${why}`);
      const detail = entry?.backend !== undefined && isSimulated(entry) ? `: ${why}` : '';
      return Promise.resolve(textResponse(503, `service unavailable${detail}\n`));
    };
  }

  #publish(): void {
    const { services, withBackend } = this.#monitor;
    const hadBackends = this.#hasBackends;
    this.#hasBackends = withBackend.size > 0;
    if (!hadBackends && !this.#hasBackends) return;
    // A stale version would make every kubectl command warn, for as long as the chart is installed.
    const listed = (): readonly MonitoredService[] =>
      this.#hasBackends ? [...services.values()].filter((entry) => !isSimulated(entry)) : [];
    this.#options.discovery.replaceRegistrations(() => listed().map(registered));
    this.#options.openapi.replaceProxied(
      [...withBackend.values()].flatMap(({ backend, result }) =>
        backend !== undefined && result?.hasOpenapi === true
          ? [`apis/${backend.group}/${backend.version}`]
          : [],
      ),
    );
  }
}

function isSimulated({ result }: MonitoredService): boolean {
  return result?.availability.reason === SIMULATED_REASON;
}

function registered({ object, backend, result }: MonitoredService): Registration {
  const registration = registrationOf(object);
  if (backend === undefined) return registration;
  return { ...registration, remote: result?.resources ?? 'stale' };
}
