/** Keeps the Endpoints object of each Service that has a selector. */
import {
  ENDPOINTS,
  isNamespaceTerminating,
  keyOf,
  sameStatus,
  SERVICES,
  watch,
  type Controller,
  type Draft,
  type Endpoints,
  type Pod,
  type Service,
} from '../../apiserver/controllers';
import { sameJson } from '../../apiserver/machinery/json';
import type { SimulationContext } from '../context';
import { inheritedLabels, selectionOf, selectsPods, TRIGGER_TIME, triggerTime } from './backends';
import { subsetsOf } from './subsets';

const MANAGED_BY = 'endpoints.kubernetes.io/managed-by';
const OVER_CAPACITY = 'endpoints.kubernetes.io/over-capacity';
const COMPONENT = 'endpoint-controller';

export function endpointsController(context: SimulationContext): Controller {
  const { client } = context;
  const services = context.lister(SERVICES);
  const allEndpoints = context.lister(ENDPOINTS);
  const selection = selectionOf(context);
  const hasLabel = context.gates.isEnabled('EndpointsManagedByLabel');
  const ownLabels: Record<string, string> = hasLabel ? { [MANAGED_BY]: COMPONENT } : {};
  const isOurs = ({ metadata: { labels, annotations } }: Endpoints): boolean =>
    hasLabel ? labels?.[MANAGED_BY] === COMPONENT : annotations?.[TRIGGER_TIME] !== undefined;
  return {
    for: SERVICES,
    watches: [selection.watch, watch(ENDPOINTS, (endpoints) => [keyOf(endpoints)])],
    async reconcile(key) {
      const service = services.get(key);
      const stored = allEndpoints.get(key);
      if (service === undefined) {
        if (stored === undefined || !isOurs(stored)) return undefined;
        // The lister also lacks a Service that is undecodable, and then this read fails.
        if (!(await client.get(SERVICES, key))) await client.delete(ENDPOINTS, stored);
        return undefined;
      }
      const draft =
        selectsPods(service) && changed(stored, service, selection.podsOf(service), ownLabels);
      try {
        if (draft) await client[stored === undefined ? 'create' : 'update'](ENDPOINTS, draft);
      } catch (error) {
        if (!isNamespaceTerminating(error)) throw error;
      }
      return undefined;
    },
  };
}

/** Returns what to write, or undefined if the stored object is up to date. */
function changed(
  stored: Endpoints | undefined,
  service: Service,
  pods: readonly Pod[],
  ownLabels: Readonly<Record<string, string>>,
): Draft<Endpoints> | undefined {
  const { subsets, isTruncated } = subsetsOf(service, pods);
  const labels = { ...inheritedLabels(service), ...ownLabels };
  const { [OVER_CAPACITY]: mark, ...others } = stored?.metadata.annotations ?? {};
  const isCurrent =
    stored !== undefined &&
    sameJson(labels, stored.metadata.labels ?? {}) &&
    sameStatus(subsets, stored.subsets) &&
    isTruncated === (mark !== undefined);
  if (isCurrent) return undefined;
  const annotations = {
    ...others,
    [TRIGGER_TIME]: triggerTime(service, pods),
    ...(isTruncated && { [OVER_CAPACITY]: 'truncated' }),
  };
  const { name, namespace } = service.metadata;
  return { metadata: { ...stored?.metadata, name, namespace, labels, annotations }, subsets };
}
