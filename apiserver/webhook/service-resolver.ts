/**
 * Finds the address behind a Service. There is no cluster network, so a cluster IP is never
 * dialed. In order of precedence: `--service-address`, an ExternalName, a ready endpoint.
 */
import type { Random } from '../../base/ports/random';
import { numberAt, objectsAt, textAt, textsAt, valueAt } from '../machinery/fields';
import type { Freshness } from '../machinery/list-options';
import type { GroupResource, JsonObject } from '../machinery/object';
import { quoted, serviceUnavailable } from '../machinery/status';
import { everything, type Storage } from '../storage';
import type { Endpoint } from './service-addresses';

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

interface Dependencies {
  /** By `namespace/name`. Each stands for all ports of its Service, which need not exist. */
  readonly addresses: ReadonlyMap<string, Endpoint>;
  readonly storageOf: (resource: GroupResource) => Pick<Storage, 'get' | 'list'>;
  readonly random: Random;
}

const SERVICES = { group: '', resource: 'services' };
const SLICES = { group: 'discovery.k8s.io', resource: 'endpointslices' };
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

  /** Rejects at once with a 503 `ApiError` that names the flag if the Service has no address. */
  async resolve(service: ServiceReference, signal?: AbortSignal): Promise<Endpoint> {
    let found =
      this.configuredAddress(service) ?? (await this.#find(service, { kind: 'any' }, signal));
    // The cache may lag behind a write that was just acknowledged.
    if ('problem' in found) found = await this.#find(service, { kind: 'consistent' }, signal);
    if (!('problem' in found)) return found;
    const flag = `--service-address ${service.namespace}/${service.name}=HOST:PORT`;
    throw serviceUnavailable(`${found.problem} (to say where it runs, start keelson with ${flag})`);
  }

  async #find(
    { namespace, name, port }: ServiceReference,
    freshness: Freshness,
    signal: AbortSignal | undefined,
  ): Promise<Endpoint | { readonly problem: string }> {
    const { storageOf, random } = this.#dependencies;
    const stored = await storageOf(SERVICES).get(`${namespace}/${name}`, freshness, signal);
    if (stored === undefined) return { problem: `service ${quoted(name)} not found` };
    const { spec } = stored.object;
    if (textAt(spec, 'type') === 'ExternalName')
      return { host: textAt(spec, 'externalName'), port };
    const servicePort = objectsAt(spec, 'ports').find((each) => each['port'] === port);
    if (servicePort === undefined) {
      return { problem: `no service port ${port} found for service ${quoted(name)}` };
    }
    const { items } = await storageOf(SLICES).list({
      scope: { namespace, name: undefined },
      freshness,
      predicate: everything,
      limit: 0,
      continueToken: undefined,
      ...(signal === undefined ? {} : { signal }),
    });
    const slices = items
      .map(({ object }) => object)
      .filter((slice) => textAt(slice.metadata, 'labels', SERVICE_LABEL) === name);
    const [family] = textsAt(spec, 'ipFamilies');
    const preferred = slices.filter((slice) => slice['addressType'] === family);
    for (const candidates of [preferred, slices]) {
      const ready = candidates.flatMap((each) => readyEndpoints(each, textAt(servicePort, 'name')));
      if (ready.length > 0) return random.pick(ready);
    }
    return { problem: `no endpoints available for service ${quoted(name)}` };
  }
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
