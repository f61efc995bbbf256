/** One check of a backend: whether it is available, and what it serves. */
import { HttpsError } from '../../base/ports/https-client';
import { aggregatedContentType } from '../http';
import { textAt, valueAt } from '../machinery/fields';
import type { GroupResource, Json, JsonObject, KubernetesObject } from '../machinery/object';
import { isApiError } from '../machinery/status';
import { SIMULATED_REASON } from '../registry';
import { decodableList, type Storage } from '../storage';
import { NoProcessError, type ServiceReference, type ServiceResolver } from '../webhook';
import type { Backend } from './api-service';
import { PASSED, serviceProblem, unavailable, type Availability } from './availability';
import { authorityOf, type BackendClient, type Target } from './backend-client';
import { fromAggregated, fromLegacy } from './remote-discovery';

export interface ProbeOptions {
  readonly services: ServiceResolver;
  readonly storageOf: (resource: GroupResource) => Storage;
}

/** The outcome of a check. */
export interface ProbeResult {
  readonly availability: Availability;
  /** The backend's resources, for aggregated discovery; undefined if they could not be read. */
  readonly resources?: readonly JsonObject[] | undefined;
  readonly hasOpenapi?: boolean;
}

export const SERVICES = { group: '', resource: 'services' };
export const ENDPOINT_SLICES = { group: 'discovery.k8s.io', resource: 'endpointslices' };

/** Attempts per check. Each resolves the Service again, so one dead endpoint rarely fails it. */
const ATTEMPTS = 5;

/** The name of the Service that an EndpointSlice belongs to. */
export function serviceNameOf(slice: KubernetesObject): string {
  return textAt(slice.metadata, 'labels', 'kubernetes.io/service-name');
}

/** Takes at most 5 s per endpoint, and 5 s more for the documents. */
export async function probe(
  options: ProbeOptions,
  client: BackendClient,
  backend: Backend,
  signal: AbortSignal,
): Promise<ProbeResult> {
  const problem = await checkService(options, backend.service, signal);
  if (problem !== undefined) return { availability: problem };
  const failures = new Map<string, string>();
  try {
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
      const endpoint = await options.services.resolve(backend.service, signal);
      if (failures.has(authorityOf(endpoint))) continue;
      const result = await probeEndpoint(client, { ...backend, endpoint }, signal);
      if (typeof result !== 'string') return result;
      failures.set(authorityOf(endpoint), result);
    }
  } catch (error) {
    if (error instanceof NoProcessError && error.isSimulated) {
      return { availability: unavailable(SIMULATED_REASON, error.message) };
    }
    if (!isApiError(error, 'ServiceUnavailable')) throw error;
    failures.set('', error.message);
  }
  // Sorted, so that the stored condition does not change with each check.
  const [message = ''] = [...failures.values()].sort();
  return { availability: unavailable('FailedDiscoveryCheck', message) };
}

async function checkService(
  { services, storageOf }: ProbeOptions,
  reference: ServiceReference,
  signal: AbortSignal,
): Promise<Availability | undefined> {
  if (services.configuredAddress(reference) !== undefined) return undefined;
  const { namespace, name } = reference;
  const service = await storageOf(SERVICES).get(`${namespace}/${name}`, { kind: 'any' }, signal);
  const request = { ...decodableList({ kind: 'any' }, namespace), signal };
  const { items } = await storageOf(ENDPOINT_SLICES).list(request);
  const slices = items.map(({ object }) => object).filter((each) => serviceNameOf(each) === name);
  const problem = serviceProblem(reference, service?.object, slices);
  if (problem === undefined || (await services.leadsToProcesses(reference, signal))) return problem;
  const flag = `--service-address ${namespace}/${name}=HOST:PORT`;
  const message = `${problem.message} (to say where it runs, start keelson with ${flag})`;
  return { ...problem, message };
}

/** Returns a message if the endpoint fails the check. */
async function probeEndpoint(
  client: BackendClient,
  target: Target,
  signal: AbortSignal,
): Promise<ProbeResult | string> {
  const path = `/apis/${target.group}/${target.version}`;
  const url = `https://${authorityOf(target.endpoint)}${path}`;
  const failing = `failing or missing response from ${url}`;
  const legacy = await client.get(target, { path }, signal).catch(asValue);
  if (legacy instanceof HttpsError) return `${failing}: Get "${url}": ${legacy.message}`;
  if (legacy.status >= 300) return `${failing}: bad status from ${url}: ${legacy.status}`;
  const optional = async (request: {
    path: string;
    accept?: string;
  }): Promise<Json | undefined> => {
    const response = await client.get(target, request, signal).catch(asValue);
    return response instanceof HttpsError || response.status !== 200 ? undefined : response.json;
  };
  const [aggregated, openapi] = await Promise.all([
    optional({ path: '/apis', accept: aggregatedContentType('v2') }),
    optional({ path: '/openapi/v3' }),
  ]);
  return {
    availability: PASSED,
    resources: fromAggregated(aggregated, target) ?? fromLegacy(legacy.json),
    hasOpenapi: valueAt(openapi, 'paths', path.slice(1)) !== undefined,
  };
}

function asValue(error: unknown): HttpsError {
  if (error instanceof HttpsError) return error;
  throw error;
}
