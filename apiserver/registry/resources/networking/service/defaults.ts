/** Defaults of services (K88). k8s: SetDefaults_Service in pkg/apis/core/v1/defaults.go. */
import type { JsonObject } from '../../../../machinery/object';
import { listAt, textAt, withoutFields } from '../../fields';
import { absent, all, each, emptyText, ensured, inside, when } from '../../defaults/fill';

const port = all(emptyText({ protocol: 'TCP' }), (port) => {
  const target = port['targetPort'];
  const isUnset = target === undefined || target === 0 || target === '';
  return isUnset && port['port'] !== undefined ? { ...port, targetPort: port['port'] } : port;
});

const isOfType =
  (...types: readonly string[]) =>
  (spec: JsonObject): boolean =>
    types.includes(textAt(spec, 'type'));

/** Whether packets from outside the cluster reach the service. */
function isExternal(spec: JsonObject): boolean {
  if (isOfType('LoadBalancer', 'NodePort')(spec)) return true;
  return isOfType('ClusterIP')(spec) && listAt(spec, 'externalIPs').length > 0;
}

const affinity = all(
  emptyText({ sessionAffinity: 'None' }),
  when(
    (spec) => spec['sessionAffinity'] === 'None',
    (spec) => withoutFields(spec, 'sessionAffinityConfig'),
  ),
  when(
    (spec) => spec['sessionAffinity'] === 'ClientIP',
    ensured('sessionAffinityConfig', ensured('clientIP', absent({ timeoutSeconds: 10_800 }))),
  ),
);

const balancerAddress = when((ingress) => textAt(ingress, 'ip') !== '', absent({ ipMode: 'VIP' }));

export const serviceDefaults = all(
  ensured(
    'spec',
    affinity,
    emptyText({ type: 'ClusterIP' }),
    each('ports', port),
    when(isExternal, emptyText({ externalTrafficPolicy: 'Cluster' })),
    when(
      isOfType('ClusterIP', 'LoadBalancer', 'NodePort'),
      absent({ internalTrafficPolicy: 'Cluster' }),
    ),
    when(isOfType('LoadBalancer'), absent({ allocateLoadBalancerNodePorts: true })),
  ),
  inside('status', inside('loadBalancer', each('ingress', balancerAddress))),
);
