/** The `Available` condition of an APIService, with kube-aggregator's reasons and messages. */
import { objectsAt, textAt, valueAt } from '../machinery/fields';
import type { JsonObject, KubernetesObject } from '../machinery/object';
import { quoted } from '../machinery/status';
import type { ServiceReference } from '../webhook';
import { availableCondition } from './api-service';

/** The condition without its type and time. */
export interface Availability {
  readonly status: 'True' | 'False';
  readonly reason: string;
  readonly message: string;
}

/** The backend responded to the discovery check. */
export const PASSED: Availability = {
  status: 'True',
  reason: 'Passed',
  message: 'all checks passed',
};

/** The APIService has no backend. */
export const LOCAL: Availability = {
  status: 'True',
  reason: 'Local',
  message: 'Local APIServices are always available',
};

/** Why a Service cannot lead to a backend, given its EndpointSlices; undefined if it may. */
export function serviceProblem(
  { namespace, name, port }: ServiceReference,
  service: KubernetesObject | undefined,
  slices: readonly KubernetesObject[],
): Availability | undefined {
  const what = `service/${name} in ${quoted(namespace)}`;
  if (service === undefined) return unavailable('ServiceNotFound', `${what} is not present`);
  if (textAt(service, 'spec', 'type') !== 'ClusterIP') return undefined;
  const servicePort = objectsAt(service, 'spec', 'ports').find((each) => each['port'] === port);
  if (servicePort === undefined) {
    return unavailable('ServicePortError', `${what} is not listening on port ${port}`);
  }
  if (slices.length === 0) {
    return unavailable('EndpointsNotFound', `cannot find endpointslices for ${what}`);
  }
  const portName = textAt(servicePort, 'name');
  if (slices.some((slice) => isReadyOn(slice, portName))) return undefined;
  const message = `endpointslices for ${what} have no addresses with port name ${quoted(portName)}`;
  return unavailable('MissingEndpoints', message);
}

/** A false condition. */
export function unavailable(reason: string, message: string): Availability {
  return { status: 'False', reason, message };
}

/** The APIService with this condition; undefined if it has it already. */
export function withAvailability(
  apiService: KubernetesObject,
  availability: Availability,
  now: string,
): KubernetesObject | undefined {
  const stored = availableCondition(apiService);
  if (Object.entries(availability).every(([name, value]) => stored[name] === value)) {
    return undefined;
  }
  const isTransition = stored['status'] !== availability.status;
  const lastTransitionTime = isTransition ? now : stored['lastTransitionTime'];
  const others = objectsAt(apiService, 'status', 'conditions').filter((each) => each !== stored);
  const condition = { type: 'Available', lastTransitionTime, ...availability };
  return { ...apiService, status: { conditions: [...others, condition] } };
}

function isReadyOn(slice: JsonObject, portName: string): boolean {
  return (
    objectsAt(slice, 'endpoints').some((each) => valueAt(each, 'conditions', 'ready') !== false) &&
    objectsAt(slice, 'ports').some((each) => textAt(each, 'name') === portName && 'port' in each)
  );
}
