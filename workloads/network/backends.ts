/** The Pods behind a Service, as both Endpoints and EndpointSlices list them. */
import {
  conditionOf,
  isPodTerminal,
  keyOf,
  labelsIndex,
  PODS,
  selectorsIndex,
  SERVICES,
  watch,
  type ControllerContext,
  type ObjectReference,
  type Pod,
  type Service,
  type ServicePort,
  type Watch,
} from '../../apiserver/controllers';
import { isIpv6 } from '../../apiserver/machinery/addresses';

/** Marks the Endpoints and EndpointSlices of a Service without a cluster IP. */
export const HEADLESS_LABEL = 'service.kubernetes.io/headless';
/** When the change happened that caused the last write. */
export const TRIGGER_TIME = 'endpoints.kubernetes.io/last-change-trigger-time';

/** A port on which a Pod serves. */
export interface BackendPort {
  readonly name: string;
  readonly port: number;
  readonly protocol: ServicePort['protocol'];
  readonly appProtocol: string | undefined;
}

/** A Pod as a Service sees it. */
export interface Backend {
  readonly pod: Pod;
  readonly address: string;
  readonly ports: readonly BackendPort[];
  readonly hostname: string | undefined;
  readonly targetRef: ObjectReference;
}

/** Finds the Pods of a Service, and the Services of a Pod. */
export interface Selection {
  /** Queues the Services of a changed Pod. */
  readonly watch: Watch;
  readonly servicesOf: (pod: Pod) => string[];
  /** The Service's Pods that have an address and have not ended. */
  readonly podsOf: (service: Service) => Pod[];
}

/** Whether the endpoints of a Service come from its selector. */
export function selectsPods({ spec }: Service): boolean {
  return spec.type !== 'ExternalName' && Object.keys(spec.selector ?? {}).length > 0;
}

/** Call it while creating a controller. */
export function selectionOf(context: ControllerContext): Selection {
  const labelled = labelsIndex(context.lister(PODS));
  const selecting = selectorsIndex(context.lister(SERVICES), ({ spec: { selector = {} } }) =>
    Object.keys(selector).length === 0 ? undefined : { matchLabels: selector },
  );
  const servicesOf = (pod: Pod): string[] => selecting(pod).map(keyOf);
  return {
    watch: watch(PODS, (pod) => (isReachable(pod) ? servicesOf(pod) : [])),
    servicesOf,
    podsOf: ({ metadata, spec }) => labelled(metadata.namespace, spec.selector).filter(isReachable),
  };
}

/** The Pods that have an address of the family, in the order of these addresses. */
export function backendsOf(service: Service, pods: readonly Pod[], family: string): Backend[] {
  const backends = pods.flatMap((pod) => {
    const { namespace, name, uid } = pod.metadata;
    const address = pod.status.podIPs?.find(({ ip }) => isIpv6(ip) === (family === 'IPv6'))?.ip;
    if (address === undefined) return [];
    return {
      pod,
      address,
      ports: (service.spec.ports ?? []).flatMap((port) => resolvePort(port, pod) ?? []),
      hostname: pod.spec.subdomain === service.metadata.name ? pod.spec.hostname : undefined,
      targetRef: { kind: 'Pod', namespace, name, uid },
    };
  });
  const order = ({ address, pod }: Backend): string => `${address} ${pod.metadata.uid}`;
  return backends.sort((a, b) => (order(a) < order(b) ? -1 : 1));
}

/** The Service's labels, with the mark of a headless one. */
export function inheritedLabels({ metadata, spec }: Service): Record<string, string> {
  const labels = Object.entries(metadata.labels ?? {}).filter(([key]) => key !== HEADLESS_LABEL);
  return {
    ...Object.fromEntries(labels),
    ...(spec.clusterIP === 'None' && { [HEADLESS_LABEL]: '' }),
  };
}

/** The value of {@link TRIGGER_TIME}: the last change of readiness, or the Service's creation. */
export function triggerTime(service: Service, pods: readonly Pod[]): string {
  return pods.reduce((latest, pod) => {
    const time = conditionOf(pod, 'Ready')?.lastTransitionTime ?? '';
    return time > latest ? time : latest;
  }, service.metadata.creationTimestamp);
}

function isReachable(pod: Pod): boolean {
  return pod.status.podIP !== undefined && !isPodTerminal(pod);
}

/** Undefined if the target is a name that no container or sidecar of the Pod has. */
function resolvePort(servicePort: ServicePort, { spec }: Pod): BackendPort | undefined {
  const { name = '', protocol, appProtocol, targetPort } = servicePort;
  const declared = (): number | undefined =>
    [...spec.containers, ...(spec.initContainers ?? []).filter((c) => c.restartPolicy === 'Always')]
      .flatMap(({ ports = [] }) => ports)
      .find((port) => port.name === targetPort && port.protocol === protocol)?.containerPort;
  const port = typeof targetPort === 'number' ? targetPort : declared();
  return port === undefined ? undefined : { name, port, protocol, appProtocol };
}
