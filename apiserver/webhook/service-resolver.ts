/**
 * Finds the address behind a Service. In order of precedence: `--service-address`, an ExternalName,
 * a ready endpoint. A cluster with simulated workloads has no network, so there neither a cluster
 * IP nor the address of a Pod, Node or load balancer is ever dialed. A Pod with a local process is
 * reached through its kubelet.
 */
import type { Random } from '../../base/ports/random';
import { numberAt, objectsAt, textAt, textsAt, valueAt } from '../machinery/fields';
import type { Freshness } from '../machinery/list-options';
import type { GroupResource, JsonObject, KubernetesObject } from '../machinery/object';
import { ApiError, quoted, serviceUnavailable } from '../machinery/status';
import { decodableList, type Storage } from '../storage';
import { podEndpoint, selectsProcesses, type ProcessPods } from './process-pods';
import type { Endpoint } from './service-addresses';
import { canonicalAddress, SIMULATED_LABEL, simulatedHolder } from './simulated-addresses';

/** A port of a Service. */
export interface ServiceReference {
  readonly namespace: string;
  readonly name: string;
  readonly port: number;
}

/** The name that a Service's certificate must be valid for, at whichever address it is reached. */
export function serviceHostName({ namespace, name }: ServiceReference): string {
  return `${name}.${namespace}.svc`;
}

/** Why there is nothing to connect to. */
interface Problem {
  readonly problem: string;
  /** Whether there are addresses, but only simulated ones. */
  readonly isSimulated?: boolean;
}

/** The 503 for a Service or address without a process behind it. Nothing was dialed. */
export class NoProcessError extends ApiError {
  readonly isSimulated: boolean;

  constructor({ problem, isSimulated = false }: Problem) {
    super({ code: 503, reason: 'ServiceUnavailable', message: problem });
    this.isSimulated = isSimulated;
  }
}

interface Dependencies {
  /** By `namespace/name`. Each stands for all ports of its Service, which need not exist. */
  readonly addresses: ReadonlyMap<string, Endpoint>;
  readonly storageOf: (resource: GroupResource) => Pick<Storage, 'get' | 'list'>;
  readonly random: Random;
  readonly hasWorkloads: boolean;
  readonly podCidrs?: readonly string[] | undefined;
  readonly pods?: ProcessPods | undefined;
}

const NODES = { group: '', resource: 'nodes' };
const SERVICES = { group: '', resource: 'services' };
const SLICES = { group: 'discovery.k8s.io', resource: 'endpointslices' };
const IP_ADDRESSES = { group: 'networking.k8s.io', resource: 'ipaddresses' };
const SERVICE_LABEL = 'kubernetes.io/service-name';

/** Resolves the Services of webhooks and APIServices. */
export class ServiceResolver {
  readonly #dependencies: Dependencies;

  constructor(dependencies: Dependencies) {
    this.#dependencies = dependencies;
  }

  /** The address from `--service-address`, if there is one. */
  configuredAddress({ namespace, name }: ServiceReference): Endpoint | undefined {
    return this.#dependencies.addresses.get(`${namespace}/${name}`);
  }

  /** Whether the Service's Pods are local processes, although none may be running or Ready. */
  async leadsToProcesses(
    { namespace, name }: ServiceReference,
    signal?: AbortSignal,
  ): Promise<boolean> {
    const { pods, storageOf } = this.#dependencies;
    if (pods === undefined) return false;
    const freshness = { kind: 'consistent' } as const;
    const service = await storageOf(SERVICES).get(`${namespace}/${name}`, freshness, signal);
    return selectsProcesses(pods, service?.object, (resource) =>
      this.#list(resource, namespace, freshness, signal),
    );
  }

  /**
   * Rejects at once with a 503 if there is no address. Unless the Service leads to processes, it is
   * a {@link NoProcessError} that names the flag.
   */
  async resolve(service: ServiceReference, signal?: AbortSignal): Promise<Endpoint> {
    let found =
      this.configuredAddress(service) ?? (await this.#find(service, { kind: 'any' }, signal));
    // The cache may lag behind a write that was just acknowledged.
    if ('problem' in found) found = await this.#find(service, { kind: 'consistent' }, signal);
    if (!('problem' in found)) return found;
    if (await this.leadsToProcesses(service, signal)) {
      throw serviceUnavailable(found.isSimulated ? noEndpoints(service.name) : found.problem);
    }
    const flag = `--service-address ${service.namespace}/${service.name}=HOST:PORT`;
    const image = found.isSimulated === true ? '; to run its Pods, with --image' : '';
    const problem = `${found.problem} (to say where it runs, start keelson with ${flag}${image})`;
    throw new NoProcessError({ ...found, problem });
  }

  /** Returns the address of a URL, or rejects with a {@link NoProcessError} if it is simulated. */
  async verify(endpoint: Endpoint, signal?: AbortSignal): Promise<Endpoint> {
    const holder = await this.#simulatedHolder(endpoint.host, signal);
    if (holder === undefined || !(await this.#isSimulatedCluster(signal))) return endpoint;
    const problem = `${endpoint.host} is the address of a simulated ${holder}, which runs no process`;
    throw new NoProcessError({ problem, isSimulated: true });
  }

  /** A cluster that never ran the simulation may have a real network with these addresses. */
  async #isSimulatedCluster(signal: AbortSignal | undefined): Promise<boolean> {
    if (this.#dependencies.hasWorkloads) return true;
    const nodes = await this.#list(NODES, undefined, { kind: 'consistent' }, signal);
    return nodes.some((node) => textAt(node.metadata, 'labels', SIMULATED_LABEL) === 'true');
  }

  async #list(
    resource: GroupResource,
    namespace: string | undefined,
    freshness: Freshness,
    signal: AbortSignal | undefined,
  ): Promise<readonly KubernetesObject[]> {
    const request = { ...decodableList(freshness, namespace), ...(signal && { signal }) };
    const { items } = await this.#dependencies.storageOf(resource).list(request);
    return items.map(({ object }) => object);
  }

  async #simulatedHolder(host: string, signal?: AbortSignal): Promise<string | undefined> {
    const address = canonicalAddress(host);
    if (address === undefined || isLoopback(address)) return undefined;
    const holder = simulatedHolder(address, this.#dependencies.podCidrs);
    if (holder !== undefined) return holder;
    // The range of Services may overlap a real network, so only allocated addresses count.
    const allocations = this.#dependencies.storageOf(IP_ADDRESSES);
    const allocation = await allocations.get(address, { kind: 'consistent' }, signal);
    const parent = textAt(allocation?.object, 'spec', 'parentRef', 'resource');
    return parent === 'services' ? 'Service' : undefined;
  }

  /** Picks one of the endpoints that may have a process. */
  async #pickReal(
    name: string,
    endpoints: readonly Endpoint[],
    signal: AbortSignal | undefined,
  ): Promise<Endpoint | Problem> {
    const candidates = endpoints.filter(({ host }) => simulatedHolder(host) === undefined);
    while (candidates.length > 0) {
      const picked = this.#dependencies.random.pick(candidates);
      if ((await this.#simulatedHolder(picked.host, signal)) === undefined) return picked;
      candidates.splice(candidates.indexOf(picked), 1);
    }
    if (!(await this.#isSimulatedCluster(signal))) return this.#dependencies.random.pick(endpoints);
    const problem = `service ${quoted(name)} has only simulated endpoints, which run no process`;
    return { problem, isSimulated: true };
  }

  async #find(
    { namespace, name, port }: ServiceReference,
    freshness: Freshness,
    signal: AbortSignal | undefined,
  ): Promise<Endpoint | Problem> {
    const { storageOf, pods, random } = this.#dependencies;
    const stored = await storageOf(SERVICES).get(`${namespace}/${name}`, freshness, signal);
    if (stored === undefined) return { problem: `service ${quoted(name)} not found` };
    const { spec } = stored.object;
    if (textAt(spec, 'type') === 'ExternalName') {
      return this.#pickReal(name, [{ host: textAt(spec, 'externalName'), port }], signal);
    }
    const servicePort = objectsAt(spec, 'ports').find((each) => each['port'] === port);
    if (servicePort === undefined) {
      return { problem: `no service port ${port} found for service ${quoted(name)}` };
    }
    const slices = (await this.#list(SLICES, namespace, freshness, signal)).filter(
      (slice) => textAt(slice.metadata, 'labels', SERVICE_LABEL) === name,
    );
    const [family] = textsAt(spec, 'ipFamilies');
    const preferred = slices.filter((slice) => slice['addressType'] === family);
    let found: Endpoint | Problem = { problem: noEndpoints(name) };
    for (const candidates of [preferred, slices]) {
      const ready = candidates.flatMap((each) => readyEndpoints(each, textAt(servicePort, 'name')));
      const running = ready.filter(({ host }) => pods?.hasProcess(host));
      if (pods && running.length > 0) return podEndpoint(pods, random.pick(running));
      if (ready.length > 0) found = await this.#pickReal(name, ready, signal);
      if (!('problem' in found)) break;
    }
    return found;
  }
}

function noEndpoints(name: string): string {
  return `no endpoints available for service ${quoted(name)}`;
}

function isLoopback(address: string): boolean {
  return address.startsWith('127.') || address === '::1';
}

function readyEndpoints(slice: JsonObject, portName: string): Endpoint[] {
  const named = objectsAt(slice, 'ports').find((each) => textAt(each, 'name') === portName);
  const port = numberAt(named, 'port');
  if (port === undefined) return [];
  return objectsAt(slice, 'endpoints')
    .filter((endpoint) => valueAt(endpoint, 'conditions', 'ready') !== false)
    .flatMap((endpoint) => textsAt(endpoint, 'addresses').slice(0, 1))
    .map((host) => ({ host, port }));
}
