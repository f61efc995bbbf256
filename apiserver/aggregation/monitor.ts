/**
 * Follows the APIServices and checks their backends in the background, so that neither discovery
 * nor readiness ever waits for one. As in Kubernetes, every API server does this and writes the
 * `Available` condition, whichever controllers are enabled.
 */
import { childSignal } from '../../base/async/child-signal';
import type { Scheduler } from '../../base/async/scheduler';
import { backoff } from '../../base/backoff';
import type { Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import { WorkQueue } from '../controllers';
import type { Loopback } from '../loopback';
import { sameJson } from '../machinery/json';
import type { GroupResource, KubernetesObject } from '../machinery/object';
import { formatTime } from '../machinery/time';
import { SIMULATED_REASON } from '../registry';
import { followObjects, type ObjectSink } from '../storage';
import { availableCondition, backendOf, type Backend } from './api-service';
import { LOCAL, withAvailability } from './availability';
import type { BackendClient } from './backend-client';
import {
  ENDPOINT_SLICES,
  probe,
  serviceNameOf,
  SERVICES,
  type ProbeOptions,
  type ProbeResult,
} from './probe';

export interface MonitorOptions extends ProbeOptions {
  readonly loopback: Loopback;
  readonly scheduler: Scheduler;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** An APIService. The entry is replaced when its spec changes. */
export interface MonitoredService {
  object: KubernetesObject;
  /** Undefined if it is served locally. */
  readonly backend: Backend | undefined;
  /** The result of this server's last check of the service. */
  result: ProbeResult | undefined;
  failedProbes: number;
}

interface Owner {
  readonly client: BackendClient;
  /** Names of the APIServices that are always local. */
  readonly builtin: ReadonlySet<string>;
  readonly onChange: () => void;
}

const API_SERVICES = { group: 'apiregistration.k8s.io', resource: 'apiservices' };
const RECHECK_MS = 30_000;
const RETRY_MS = { first: 50, max: 5_000 };
/** Limits how fast two servers that disagree about a backend overwrite each other. */
const DISAGREEMENT_MS = 1_000;
const CHECKS_IN_FLIGHT_MAX = 32;

/** The APIServices as one API server sees them. */
export class ApiServiceMonitor {
  /** By name. */
  readonly services = new Map<string, MonitoredService>();
  /** The few services that are not local. Each group version of a CRD has a local one. */
  readonly withBackend = new Map<string, MonitoredService>();
  readonly #options: MonitorOptions;
  readonly #owner: Owner;
  readonly #queue: WorkQueue;

  constructor(options: MonitorOptions, owner: Owner) {
    this.#options = options;
    this.#owner = owner;
    this.#queue = new WorkQueue({
      flow: options.scheduler.background('aggregation'),
      clock: options.clock,
      logger: options.logger,
      workers: CHECKS_IN_FLIGHT_MAX,
      work: (name, signal) => this.#check(name, signal),
    });
  }

  /** Runs until the signal aborts. Calls `onListed` once all stored APIServices are known. */
  async run(parent: AbortSignal, onListed: () => void): Promise<void> {
    const { signal } = childSignal(parent);
    const follow = (
      resource: GroupResource,
      sink: ObjectSink,
      filled = (): void => undefined,
    ): Promise<void> =>
      followObjects(
        this.#options,
        { storage: this.#options.storageOf(resource), sink, filled },
        signal,
      );
    let followingEndpoints: Promise<unknown> | undefined;
    const onApiService: ObjectSink = (name, object) => {
      if (signal.aborted) return;
      this.#update(name, object);
      if (this.services.get(name)?.backend === undefined) return;
      // A cluster without backends does not pay for these two watches.
      followingEndpoints ??= Promise.all([
        follow(SERVICES, (path) => this.#recheck(...path.split('/'))),
        follow(ENDPOINT_SLICES, (path, slice) =>
          this.#recheck(path.split('/')[0], slice && serviceNameOf(slice)),
        ),
      ]);
    };
    await Promise.all([follow(API_SERVICES, onApiService, onListed), this.#queue.run(signal)]);
    await followingEndpoints;
  }

  #update(name: string, object: KubernetesObject | undefined): void {
    const known = this.services.get(name);
    if (object === undefined) {
      this.services.delete(name);
      this.withBackend.delete(name);
    } else if (known !== undefined && sameJson(known.object['spec'], object['spec'])) {
      known.object = object;
      const isAgreed = availableCondition(object)['status'] === known.result?.availability.status;
      if (known.backend !== undefined && !isAgreed) this.#queue.addAfter(name, DISAGREEMENT_MS);
      if (known.backend === undefined && !isMarkedLocal(object)) this.#queue.add(name);
    } else {
      const backend = this.#owner.builtin.has(name) ? undefined : backendOf(object);
      const entry = { object, backend, result: known?.result, failedProbes: 0 };
      this.services.set(name, entry);
      if (backend === undefined) this.withBackend.delete(name);
      else this.withBackend.set(name, entry);
      if (backend !== undefined || !isMarkedLocal(object)) this.#queue.add(name);
    }
    this.#owner.onChange();
  }

  /** Checks the backends of a Service, or without a name those of the whole namespace. */
  #recheck(namespace?: string, serviceName?: string): void {
    for (const [name, { backend }] of this.withBackend) {
      if (backend === undefined || backend.service.namespace !== namespace) continue;
      if (serviceName === undefined || serviceName === backend.service.name) this.#queue.add(name);
    }
  }

  async #check(name: string, signal: AbortSignal): Promise<void> {
    const { loopback, clock } = this.#options;
    const entry = this.services.get(name);
    if (entry === undefined) return;
    const result: ProbeResult =
      entry.backend === undefined
        ? { availability: LOCAL }
        : await probe(this.#options, this.#owner.client, entry.backend, signal);
    if (signal.aborted || this.services.get(name) !== entry) return;
    // Discovery changes first: a client that waited for the condition reads it next.
    entry.result = result;
    this.#owner.onChange();
    if (entry.backend !== undefined) {
      const isSettled =
        result.resources !== undefined || result.availability.reason === SIMULATED_REASON;
      this.#queue.addAfter(name, isSettled ? RECHECK_MS : backoff(RETRY_MS, entry.failedProbes));
      entry.failedProbes = isSettled ? 0 : entry.failedProbes + 1;
    }
    const body = withAvailability(entry.object, result.availability, formatTime(clock.wallMs()));
    const path = `/apis/${API_SERVICES.group}/v1/apiservices/${name}/status`;
    const flow = this.#options.scheduler.background('aggregation');
    if (body !== undefined) await loopback.send({ method: 'PUT', path, body, flow, signal });
  }
}

function isMarkedLocal(apiService: KubernetesObject): boolean {
  return availableCondition(apiService)['reason'] === LOCAL.reason;
}
